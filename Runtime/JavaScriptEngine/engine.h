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
enum { HEADER_BYTES = 64, RESPONSE_HEADER_BYTES = 32, ITEM_BYTES = 32 };

/* The call that is running. */
typedef struct {
    const uint8_t *request;
    uint32_t request_bytes;
    uint64_t now_millis;
    /* 0 for a fixture, a test and a forwarded change. */
    uint64_t seed;
    /* State of `Math.random`; 0 until the call, or with a seed the `item`, uses it. */
    uint64_t random;
    /* The message that a rule is deciding. */
    const uint8_t *item;
    bool may_log;
    bool ran_out_of_memory;
    uint8_t *response;
    uint32_t response_capacity, response_fields;
    /* May exceed the capacity. */
    uint64_t response_bytes;
} Call;
extern Call call;

static inline uint64_t little_endian(const uint8_t *bytes, size_t count) {
    uint64_t value = 0;
    memcpy(&value, bytes, count);
    return value;
}

static inline bool is_digit(int c) { return c >= '0' && c <= '9'; }
static inline bool is_letter(int c) { return (c | 32) >= 'a' && (c | 32) <= 'z'; }

static inline bool is_word(const uint8_t *bytes, size_t length, const char *word) {
    return length == strlen(word) && memcmp(bytes, word, length) == 0;
}

/* A function of the host. */
#define IMPORT(name) __attribute__((import_module("quell1"), import_name(#name))) int host_##name
/* A function that the library calls; library/natives.ts has its types. */
#define NATIVE(name) \
    JSValue name(JSContext *context, JSValueConst self, int count, JSValueConst *arguments)

/* platform.c */
extern const JSMallocFunctions allocator;
extern bool wipes_freed_memory;
extern uintptr_t heap_peak;
size_t heap_used(void);
/* Wipes a piece of static memory, and cuts small blocks from it instead of from the last piece.
 * Nothing between two pieces may come from `malloc`. */
void lend_to_heap(char *start, size_t bytes);

/* values.c. A JSValueConst that a function returns is borrowed. A JSValue that it takes is taken
 * over, and may be JS_EXCEPTION. */
typedef struct {
    JSAtom name;
    JSValue value;
} Entry;
/* UTF-8 with a closing zero, in which unpaired surrogates remain; no `bytes` after a failure. */
typedef struct {
    JSContext *context;
    const uint8_t *bytes;
    size_t length;
} Text;
static inline void free_text(Text *text) {
    if (text->bytes) JS_FreeCString(text->context, (const char *)text->bytes);
}
/* Declares a Text that is freed at the end of its scope. */
#define TEXT [[gnu::cleanup(free_text)]] Text
/* Converts any value, and so runs a script's code unless the value is a string. */
static inline Text text_of(JSContext *context, JSValueConst value) {
    Text text = {context};
    text.bytes = (const uint8_t *)JS_ToCStringLen(context, &text.length, value);
    return text;
}
static inline JSValue new_text(JSContext *context, const uint8_t *bytes, size_t length) {
    return JS_NewStringLen(context, (const char *)bytes, length);
}
static inline JSValue throw_out_of_range(JSContext *context) {
    return JS_ThrowRangeError(context, "a value is out of range");
}
void prepare_values(JSContext *context);
/* No `bytes` unless the value is a string of up to `most` UTF-16 code units. */
Text short_text(JSContext *context, JSValueConst value, int most);
/* An own data property, or JS_UNINITIALIZED. The object must not be a proxy. */
JSValueConst own(JSContext *context, JSValueConst object, JSAtom name);
/* -1 for anything but an array. */
int list_length(JSContext *context, JSValueConst list);
JSValueConst element(JSContext *context, JSValueConst list, int at);
/* Whether this is an object, and not an array, a function, a proxy or another built-in kind. */
bool is_ordinary(JSValueConst value);
bool has_prototype(JSContext *context, JSValueConst value, JSValueConst prototype);
/* Borrows the properties of an ordinary object, and returns their number; -1 if there are too many,
 * or one is not enumerable data. */
int entries(JSContext *context, JSValueConst object, Entry *into, int most);
/* The bytes of any typed array; NULL after an exception. */
const uint8_t *viewed_bytes(JSContext *context, JSValueConst value, size_t *length);
/* The bytes of a Uint8Array or an ArrayBuffer, or NULL. Only the second function then throws. */
const uint8_t *plain_bytes(JSContext *context, JSValueConst value, size_t *length);
const uint8_t *required_bytes(JSContext *context, JSValueConst value, size_t *length);
/* A Uint8Array with a copy. */
JSValue new_bytes(JSContext *context, const uint8_t *bytes, size_t length);
/* Returns the object with this property. */
JSValue with(JSContext *context, JSValue object, JSAtom name, JSValue value);
JSValue with_element(JSContext *context, JSValue list, int at, JSValue value);
JSValue new_pair(JSContext *context, JSValue name, JSValue value);

/* utf8.c */
JSCFunction decode, encode;
/* The number of bytes before the first that is not ASCII. */
size_t ascii_length(const uint8_t *bytes, size_t length);
size_t invalid_sequences(const uint8_t *bytes, size_t length);
JSValue from_utf8(JSContext *context, const uint8_t *bytes, size_t length);
JSValue utf8_of(JSContext *context, JSValueConst value);
void replace_surrogates(uint8_t *bytes, size_t length);
/* Writes valid UTF-8 of the same length; returns the new end. */
uint8_t *append_text(uint8_t *end, Text text);

/* models.c. LITERAL is the class of `{}`. */
typedef enum { LITERAL, HEADERS, REQUEST, RESPONSE, CONTEXT, URL, MODEL_COUNT } Model;
#define EACH_PROPERTY_NAME(DO) \
    DO(body) DO(headers) DO(method) DO(url) DO(status) DO(now) DO(path) DO(_link) DO(_staged) \
    DO(_pairs) DO(_scheme) DO(_host) DO(_path) DO(_query)
#define DECLARE_ATOM(name) JSAtom name;
typedef struct { EACH_PROPERTY_NAME(DECLARE_ATOM) } PropertyNames;
extern PropertyNames names;
JSCFunction set_models;
void keep_model_shapes(JSContext *context);
/* False for an object of a subclass, and for all until the models are set. */
bool is_a(JSContext *context, JSValueConst value, Model model);
/* A copy of the model, which takes over these values for some of its properties. */
JSValue new_like(JSContext *context, Model model, const Entry *given);
#define NEW(model, ...) new_like(context, model, (Entry[]){__VA_ARGS__, {}})

/* output.c */
JSCFunction add_field, named_values, end_response;
void begin_field(int tag, size_t length);
uint8_t *put_bytes(const void *bytes, size_t length);

/* base64.c, json.c, log.c, request.c, response.c, suppressions.c and url.c */
JSCFunction to_base64, from_base64, from_hex;
JSCFunction plain_json;
JSCFunction write_log;
JSCFunction new_request, new_environment, new_context, request_field, request_text, request_word;
JSCFunction plain_response, plain_header_name;
JSCFunction new_suppression, status_number, add_suppressions, add_bounces;
JSCFunction plain_url, plain_query;

/* request.c: `env`, from encoded names and values. */
JSValue environment_of(JSContext *context, const uint8_t *bytes, size_t length);

/* warm_up.c */
void keep_shapes(JSContext *context, JSValueConst sample);
/* Makes the built-in methods that this source seems to call. */
void make_methods(JSContext *context, const char *source, size_t length);

/* natives.c */
JSCFunction verify;
JSValue make_natives(JSContext *context, bool has_library);

/* tables.c */
JSCFunction table_method;

/* engine.c: runs pending jobs, and replaces a promise by its result. Takes over `value`.
 * Throws if any promise was rejected and has no handler. */
JSValue settled(JSContext *context, JSValue value);

/* engine.c: what `quell_report` returns; empty until an exception is described. */
extern char report[];
/* Appends the bundle's positions in a stack to the report. */
void add_frames(JSValueConst stack);

/* check.c */
void prepare_checks(JSContext *context, JSValueConst handlers, JSValueConst prototype);
int answer_checks(JSContext *context, uint8_t *response, uint32_t capacity);
