#include "CConsole.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

static const unsigned char page[] = {
#embed "page/console.html"
};
static const unsigned char style[] = {
#embed "page/console.css"
};
/* The scripts share one scope, and are served together as console.js. */
static const unsigned char script[] = {
#embed "page/elements.js" suffix(,)
#embed "page/requests.js" suffix(,)
#embed "page/session.js" suffix(,)
#embed "page/navigation.js" suffix(,)
#embed "page/patch.js" suffix(,)
#embed "page/health.js" suffix(,)
#embed "page/traffic.js" suffix(,)
#embed "page/records.js" suffix(,)
#embed "page/recipient.js" suffix(,)
#embed "page/addresses.js" suffix(,)
#embed "page/deliverability.js" suffix(,)
#embed "page/functions.js" suffix(,)
#embed "page/rates.js" suffix(,)
#embed "page/trials.js" suffix(,)
#embed "page/lists.js" suffix(,)
#embed "page/voters.js" suffix(,)
#embed "page/start.js"
};
/* Chart.js, from the package libjs-chart.js (Docs/decisions/0001). */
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
