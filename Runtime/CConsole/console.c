#include "CConsole.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

static const unsigned char page[] = {
#embed "page/console.html"
};
static const unsigned char style[] = {
#embed "page/console.css"
};
static const unsigned char script[] = {
#embed "page/console.js"
};
/* Chart.js, from the package libjs-chart.js (Docs/decisions/0001-libraries.md). */
static const unsigned char chart[] = {
#embed "/usr/share/javascript/chart.js/chart.min.js"
};

static const struct { const unsigned char *bytes; size_t size; } files[] = {
    [QUELL_CONSOLE_PAGE] = {page, sizeof page},
    [QUELL_CONSOLE_STYLE] = {style, sizeof style},
    [QUELL_CONSOLE_SCRIPT] = {script, sizeof script},
    [QUELL_CONSOLE_CHART] = {chart, sizeof chart},
};

size_t quell_console_size(int file) { return files[file].size; }

unsigned char quell_console_byte(int file, size_t at) { return files[file].bytes[at]; }
