/* The system's llhttp. Debian 12 ships 8.1 as sources (node-llhttp), which this target compiles in
 * strict mode: the flag changes the parser's state numbers, so header and sources must agree
 * (DESIGN 11). Other systems ship 9 or later as a library, which is always strict. */
#ifndef QUELL_LLHTTP_H
#define QUELL_LLHTTP_H
#if __has_include("/usr/share/llhttp/llhttp.c")
#define QUELL_LLHTTP_SOURCES 1
#define LLHTTP_STRICT_MODE 1
#include "/usr/share/include/llhttp/llhttp.h"
#else
#include_next <llhttp.h>
#endif
#endif
