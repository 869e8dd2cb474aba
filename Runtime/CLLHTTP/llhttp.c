/* Compiles the package's own source; nothing of it is copied into this tree. */
#include "llhttp.h"
#ifdef QUELL_LLHTTP_SOURCES
#include "/usr/share/llhttp/llhttp.c"
#endif
