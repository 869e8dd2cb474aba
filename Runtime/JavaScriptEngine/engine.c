/* The exports of the JavaScript engine: ABI version 1, and the calls that load a script.
 *
 *     quell_prepare(request, response, n)   allocates the buffers; returns room for n source bytes
 *     quell_load(kind, log, bytes, crypto)  evaluates the top level; the host then copies memory
 *     quell_report()                        the address of the last exception's description
 *
 * Runtime/FunctionHost/Script.swift is the other side.
 */
#include "engine.h"

#include <stdio.h>
#include <stdlib.h>

#define EXPORT(name) __attribute__((export_name(#name))) name

/* Stack that stays free for C code between two of QuickJS's checks. The linker's is STACK_BYTES. */
enum { STACK_RESERVE_BYTES = 16384 };

/* Writable: a source becomes part of the heap as soon as it is compiled or known to be unused.
 * `quell_load` relies on this order. */
static struct {
    char globals[GLOBALS_BYTES + 1], testing[TESTING_BYTES + 1];
    char public_keys[PUBLIC_KEYS_BYTES + 1], crypto[CRYPTO_BYTES + 1];
    char warm_up[WARM_UP_BYTES + 1], library[LIBRARY_BYTES + 1];
} sources = {{
#embed "globals.js"
}, {
#embed "testing.js"
}, {
#embed "public_keys.js"
}, {
#embed "crypto.js"
}, {
#embed "warm_up.js"
}, {
#embed "library.js"
}};

extern uint8_t __heap_base;
Call call;
static JSRuntime *runtime;
static JSContext *context;
static JSValue dispatch;
static char *source;
static uint32_t source_bytes;
static size_t collection_threshold;
static bool may_log;
/* Rejected promises that have no handler. The count includes any that the list had no room for. */
typedef struct Rejection {
    JSValue promise;
    struct Rejection *next;
} Rejection;
static Rejection *unhandled;
static int unhandled_count;
/* The exception's name, its message on one line, and its stack. */
char report[1024];
static struct {
    uint8_t *request;
    uint32_t request_capacity;
    uint8_t *response;
    uint32_t response_capacity;
    uintptr_t heap_start, heap_end, heap_peak, zero;
} buffers;

int EXPORT(quell_abi)(void) { return 1 << 16; }

void *EXPORT(quell_io)(void) {
    buffers.heap_peak = heap_peak;
    return &buffers;
}

char *EXPORT(quell_report)(void) { return report; }

char *EXPORT(quell_prepare)(uint32_t request, uint32_t response, uint32_t count) {
    buffers.request = malloc(buffers.request_capacity = request);
    buffers.response = malloc(buffers.response_capacity = response);
    source = malloc((source_bytes = count) + 1);
    return buffers.request && buffers.response ? source : NULL;
}

/* QuickJS calls this when a promise without a handler is rejected, and if it gets one later. */
static void track_rejection(
    JSContext *context, JSValueConst promise, JSValueConst reason, JS_BOOL is_handled, void *unused
) {
    unhandled_count += is_handled ? -1 : 1;
    if (!is_handled) {
        Rejection *added = js_malloc_rt(runtime, sizeof *added);
        if (!added) return;
        *added = (Rejection){JS_DupValue(context, promise), unhandled};
        unhandled = added;
        return;
    }
    for (Rejection **link = &unhandled; *link; link = &(*link)->next) {
        Rejection *found = *link;
        if (!JS_StrictEq(context, found->promise, promise)) continue;
        *link = found->next;
        JS_FreeValue(context, found->promise);
        js_free_rt(runtime, found);
        return;
    }
}

JSValue settled(JSContext *context, JSValue value) {
    if (JS_IsException(value)) return value;
    for (JSContext *owner; JS_IsJobPending(runtime);) {
        if (JS_ExecutePendingJob(runtime, &owner) < 0) return JS_EXCEPTION;
    }
    int state = JS_IsObject(value) ? (int)JS_PromiseState(context, value) : -1;
    if (unhandled_count > 0 && state != JS_PROMISE_REJECTED) {
        if (!unhandled) return JS_ThrowOutOfMemory(context);
        return JS_Throw(context, JS_PromiseResult(context, unhandled->promise));
    }
    if (state < 0) return value;
    JSValue result = JS_PromiseResult(context, value);
    JS_FreeValue(context, value);
    if (state == JS_PROMISE_FULFILLED) return result;
    if (state == JS_PROMISE_REJECTED) return JS_Throw(context, result);
    return JS_ThrowTypeError(context, "an awaited promise never settles");
}

/* Appends at most `most` bytes of a value, and a line end, to the report. */
static void add_to_report(JSValue value, int most) {
    const char *text = JS_IsException(value) ? NULL : JS_ToCString(context, value);
    char *end = report + strlen(report);
    snprintf(end, report + sizeof report - end, "%.*s\n", most, text ? text : "");
    for (; end[0] && end[1]; end++) {
        if (*end == '\n') *end = ' ';
    }
}

/* Appends each position of a stack once, so that a package's frames leave room for its caller's. */
void add_frames(JSValueConst stack) {
    static const char file[] = "<bundle>:";
    TEXT text = JS_IsException(stack) ? (Text){context} : text_of(context, stack);
    const char *at = (const char *)text.bytes;
    char *frames = report + strlen(report), frame[32];
    while (at && (at = strstr(at, file))) {
        at += sizeof file - 1;
        snprintf(frame, sizeof frame, "at %s%.*s\n", file, (int)strspn(at, "0123456789:"), at);
        if (strlen(report) + strlen(frame) >= sizeof report) return;
        if (!strstr(frames, frame)) strcat(frames, frame);
    }
}

/* Describes the pending exception. */
static int threw(void) {
    JSValue error = JS_GetException(context);
    bool is_error = JS_IsError(context, error);
    report[0] = 0;
    /* With a full heap, QuickJS may throw null or fail to describe the error. */
    if (call.ran_out_of_memory) {
        strcpy(report, "InternalError\nout of memory\n");
    } else {
        JSValue name = is_error ? JS_GetPropertyStr(context, error, "name") : JS_EXCEPTION;
        add_to_report(name, 40);
        add_to_report(is_error ? JS_GetPropertyStr(context, error, "message") : error, 400);
    }
    if (is_error) add_frames(JS_GetPropertyStr(context, error, "stack"));
    return THREW;
}

static JSValue compile(const char *text, size_t count, const char *name, int strip) {
    JS_SetStripInfo(runtime, strip);
    return JS_Eval(context, text, count, name, JS_EVAL_TYPE_MODULE | JS_EVAL_FLAG_COMPILE_ONLY);
}

/* Evaluates a compiled module; returns its exports. */
static JSValue evaluate(JSValue module) {
    if (JS_IsException(module)) return module;
    JSModuleDef *definition = JS_VALUE_GET_PTR(module);
    if (JS_IsException(settled(context, JS_EvalFunction(context, module)))) return JS_EXCEPTION;
    return JS_GetModuleNamespace(context, definition);
}

/* Called for every import but "quell", which is loaded already. */
static JSModuleDef *refuse_import(JSContext *context, const char *name, void *unused) {
    JS_ThrowReferenceError(context, "cannot import \"%s\"; it is not part of the bundle", name);
    return NULL;
}

static bool mentions(const char *name) { return memmem(source, source_bytes, name, strlen(name)); }

/* Whether the script names a web class, the module "quell", or a way to look up a global. */
static bool needs_library(void) {
    static const char *const names[] = {
        "atob", "btoa", "FormData", "Headers", "Request", "Response", "TextDecoder", "TextEncoder",
        "URL", "quell", "globalThis", "eval", "Function"};
    for (size_t at = 0; at < sizeof names / sizeof *names; at++) {
        if (mentions(names[at])) return true;
    }
    return false;
}

static bool needs_public_keys(void) {
    return mentions("Ed25519") || mentions("ECDSA") || mentions("RSASSA-PKCS1");
}

/* For `quell:test`: the flags of the requests that the function under test would get. */
static int test_flags;
int EXPORT(quell_test_flags)(int flags) { return test_flags = flags; }

/* Evaluates a part of the library, which takes `natives` from a global and deletes that. */
static JSValue load_part(const char *text, const char *name, JSValueConst natives) {
    JSValue global = JS_GetGlobalObject(context);
    JS_SetPropertyStr(context, global, "quellNatives", JS_DupValue(context, natives));
    JS_FreeValue(context, global);
    return evaluate(compile(text, strlen(text), name, JS_STRIP_DEBUG));
}

/* Runs library/warm_up.ts as a script, because QuickJS never frees the code of a module. */
static JSValue warm_up(void) {
    const char *text = sources.warm_up;
    JSValue samples = JS_Eval(context, text, strlen(text), "quell", JS_EVAL_TYPE_GLOBAL);
    return settled(context, samples);
}

/* Only for a script that names it, so that no other pays for it in each `reset`. */
static void add_from_hex(void) {
    JSValue global = JS_GetGlobalObject(context);
    JSValue holder = JS_GetPropertyStr(context, global, "Uint8Array");
    JSValue method = JS_NewCFunction(context, from_hex, "fromHex", 1);
    int flags = JS_PROP_WRITABLE | JS_PROP_CONFIGURABLE;
    JS_DefinePropertyValueStr(context, holder, "fromHex", method, flags);
    JS_FreeValue(context, holder);
    JS_FreeValue(context, global);
}

/* Evaluates the library, and then lends the sources from `start` to `end`. */
static JSValue load_library(int kind, bool has_library, bool has_crypto, char *start, char *end) {
    prepare_values(context);
    if (mentions("fromHex")) add_from_hex();
    /* The library adds its entry points to this object. */
    JSValue natives = make_natives(context, has_library);
    static const char marker[] = "\n//# strictMessage";
    bool is_strict = memmem(source, source_bytes, marker, sizeof marker - 1);
    JS_SetPropertyStr(context, natives, "strictMessage", JS_NewBool(context, is_strict));
    JSValue done = load_part(has_library ? sources.library : sources.globals, "quell", natives);
    /* Only on request: an older script may take any `crypto` for the complete standard. */
    if (has_crypto && !JS_IsException(done)) {
        done = load_part(sources.crypto, "quell:crypto", natives);
    }
    if (has_crypto && needs_public_keys() && !JS_IsException(done)) {
        JS_SetPropertyStr(context, natives, "verify", JS_NewCFunction(context, verify, "", 4));
        done = load_part(sources.public_keys, "quell:public_keys", natives);
    }
    if (kind == TEST && !JS_IsException(done)) {
        JS_SetPropertyStr(context, natives, "testFlags", JS_NewInt32(context, test_flags));
        done = load_part(sources.testing, "quell:test", natives);
    }
    if (JS_IsException(done)) return done;
    JSValue samples = kind == HTTP || kind == LINK ? warm_up() : JS_UNDEFINED;
    if (JS_IsException(samples)) return samples;
    lend_to_heap(start, end - start);
    for (int at = 0; at < list_length(context, samples); at++) {
        keep_shapes(context, element(context, samples, at));
    }
    if (!JS_IsUndefined(samples)) keep_model_shapes(context);
    JS_FreeValue(context, samples);
    make_methods(context, source, source_bytes);
    return natives;
}

static JSValue load_script(int kind, JSValueConst natives) {
    if (JS_IsException(natives)) return natives;
    source[source_bytes] = 0;
    JSValue module = compile(source, source_bytes, "<bundle>", JS_STRIP_SOURCE);
    explicit_bzero(source, source_bytes);
    free(source);
    JSValue exports = evaluate(module);
    if (JS_IsException(exports)) return exports;
    JSValue handlers = JS_GetPropertyStr(context, exports, "default");
    JSValue arguments[] = {handlers, JS_NewInt32(context, kind)};
    JSValue bind = JS_GetPropertyStr(context, natives, "bind");
    dispatch = JS_Call(context, bind, JS_UNDEFINED, 2, arguments);
    if (kind == CHECK && !JS_IsException(dispatch)) {
        prepare_checks(context, handlers, JS_GetPropertyStr(context, natives, "message"));
    }
    return dispatch;
}

int EXPORT(quell_load)(int kind, int logs, size_t memory_bytes, int has_crypto) {
    wipes_freed_memory = true;
    /* Unused sources are at one end, and are lent at once. The others remain from start to end. */
    bool has_library = kind != CHECK || needs_library();
    char *first = (char *)&sources, *last = first + sizeof sources, *start = first, *end = last;
    if (has_library) {
        start = kind == TEST ? sources.testing : !has_crypto ? sources.warm_up
              : needs_public_keys() ? sources.public_keys : sources.crypto;
        lend_to_heap(first, start - first);
    } else {
        end = has_crypto ? sources.warm_up : sources.testing;
        lend_to_heap(end, last - end);
    }
    runtime = JS_NewRuntime2(&allocator, NULL);
    if (runtime) {
        JS_SetMaxStackSize(runtime, STACK_BYTES - STACK_RESERVE_BYTES);
        JS_SetModuleLoaderFunc(runtime, NULL, refuse_import, NULL);
        JS_SetHostPromiseRejectionTracker(runtime, track_rejection, NULL);
        context = JS_NewContext(runtime);
    }
    if (!context || call.ran_out_of_memory) {
        strcpy(report, "InternalError\nout of memory\n");
        return THREW;
    }
    JSValue natives = load_library(kind, has_library, has_crypto, start, end);
    if (JS_IsException(load_script(kind, natives)) || call.ran_out_of_memory) return threw();
    JS_RunGC(runtime);
    wipes_freed_memory = false;
    may_log = logs;
    /* Collect cycles when half of the free heap is used. */
    size_t reserved = (size_t)&__heap_base + buffers.request_capacity + buffers.response_capacity;
    collection_threshold = (heap_used() + memory_bytes - reserved + sizeof sources) / 2;
    /* The stack comes first in memory and grows down; wipe what lies below this frame. */
    volatile char *frame = __builtin_frame_address(0);
    for (volatile char *byte = (char *)16; byte < frame - 256; byte++) *byte = 0;
    return 0;
}

/* Lets `check` replace the pending exception, if the handler itself has returned a value. */
static void check_result(JSValueConst promise, JSValueConst check) {
    if (!JS_IsObject(check) || JS_PromiseState(context, promise) != JS_PROMISE_FULFILLED) return;
    JSValue error = JS_GetException(context), value = JS_PromiseResult(context, promise);
    if (JS_IsException(JS_Call(context, check, JS_UNDEFINED, 1, &value))) return;
    JS_Throw(context, error);
}

/* Replaces each UNDO_TOKEN of library/fetch.ts in the response with `Response.undoPlace`. */
static void place_undo_tokens(void) {
    static const char given[] = "quell0undo0token0placeholder";
    static const char wanted[] = "<undo-token-of-this-answer/>";
    static_assert(sizeof given == sizeof wanted);
    uint8_t *at = call.response, *end = at + call.response_bytes;
    while ((at = memmem(at, end - at, given, sizeof given - 1))) {
        at = mempcpy(at, wanted, sizeof wanted - 1);
    }
}

/* A failure frees nothing, because the host then discards the instance. */
static int answer_request(void) {
    JSValue begun = JS_Call(context, dispatch, JS_UNDEFINED, 0, NULL);
    if (JS_IsException(begun)) {
        /* The jobs that the handler has started still run, and may log. */
        JSValue error = JS_GetException(context);
        settled(context, JS_UNDEFINED);
        JS_Throw(context, error);
        return THREW;
    }
    JSValue value = settled(context, JS_DupValue(context, element(context, begun, 0)));
    if (JS_IsException(value)) {
        check_result(element(context, begun, 0), element(context, begun, 2));
        return THREW;
    }
    /* Only now have all jobs run, including those that the handler did not await. */
    call.response_bytes = RESPONSE_HEADER_BYTES;
    JSValueConst write = element(context, begun, 1);
    JSValue result = settled(context, JS_Call(context, write, JS_UNDEFINED, 1, &value));
    JS_FreeValue(context, value);
    JS_FreeValue(context, begun);
    if (JS_IsException(result)) return THREW;
    /* A test returns all of its bytes instead. */
    size_t count;
    const uint8_t *bytes = plain_bytes(context, result, &count);
    if (bytes) {
        call.response_bytes = 0;
        put_bytes(bytes, count);
    }
    JS_FreeValue(context, result);
    return call.response_bytes > call.response_capacity ? TOO_LARGE : call.response_bytes;
}

int EXPORT(quell_handle)(int kind, uint32_t length) {
    if (length < HEADER_BYTES || length > buffers.request_capacity) return UNREADABLE;
    call = (Call){
        buffers.request, length, little_endian(buffers.request + 8, 8),
        little_endian(buffers.request + 32, 8), .may_log = may_log,
        .response = buffers.response, .response_capacity = buffers.response_capacity};
    /* After a collection QuickJS raises the threshold, possibly beyond `memory_pages`. */
    JS_SetGCThreshold(runtime, collection_threshold);
    int result = kind == CHECK ? answer_checks(context, buffers.response, buffers.response_capacity)
                               : answer_request();
    if (kind == LINK && result > 0) place_undo_tokens();
    /* A script can catch "out of memory", and would then report success for work that it lost. */
    return result == THREW || call.ran_out_of_memory ? threw() : result;
}
