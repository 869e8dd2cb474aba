/* What the files of the JavaScript engine share. Scripts/javascript.sh links them with QuickJS into
 * one WebAssembly module, which runs only inside the function sandbox.
 */
#pragma once
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "quickjs.h"

/* Results of `quell_handle`. THREW is the engine's own; `quell_report` then has the details. */
enum { UNREADABLE = -1, TOO_LARGE = -4, THREW = -5 };
/* Kinds of request. TEST is the engine's own, for `quell fn test`. */
enum { LINK = 1, CHECK = 2, HTTP = 3, FORWARD = 4, TEST = 255 };
enum { HEADER_BYTES = 64 };

/* The call that is running. */
typedef struct {
    const uint8_t *request;
    uint32_t request_bytes;
    uint64_t now_millis;
    /* State of `Math.random`; 0 until the call uses it. */
    uint64_t random;
    bool may_log;
    bool ran_out_of_memory;
} Call;
extern Call call;

static inline uint64_t little_endian(const uint8_t *bytes, size_t count) {
    uint64_t value = 0;
    memcpy(&value, bytes, count);
    return value;
}

/* platform.c */
extern const JSMallocFunctions allocator;
extern bool wipes_freed_memory;
extern uintptr_t heap_peak;
size_t heap_used(void);

/* natives.c */
JSValue make_natives(JSContext *context);

/* tables.c */
JSCFunction table_method;

/* engine.c: runs pending jobs, and replaces a promise by its result. Takes over `value`.
 * Throws if any promise was rejected and has no handler. */
JSValue settled(JSContext *context, JSValue value);

/* check.c */
void prepare_checks(JSContext *context, JSValueConst handlers, JSValueConst prototype);
int answer_checks(JSContext *context, uint8_t *response, uint32_t capacity);
