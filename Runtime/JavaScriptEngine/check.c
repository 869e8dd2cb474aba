/* Calls the `check` handler for each message of a batch, and encodes its verdicts.
 *
 * This is the hot path, so it is written in C. Docs/reference/abi.md specifies the bytes.
 */
#include <math.h>

#include "engine.h"

enum { HAS_ADDRESSES = 1, HAS_NAMES = 2 };
enum { HAS_TENANT = 4, HAS_TAG = 8, HAS_ATTRIBUTES = 16, HAS_VARIABLES = 32 };
enum { ALLOW = 1, DENY = 2, NOT_BEFORE = 3, LARGEST_CAP = 64, DENY_WITH_REASON = 68 };
enum {
    STREAM, TOPIC, CLASS, RECIPIENT, ADDRESS, LOCAL, DOMAIN, NOW, LATER, CAP, REASON, TENANT, TAG,
    ATTRIBUTES, ENV, KEY_COUNT
};

static JSAtom keys[KEY_COUNT];
static JSValue handlers, handler, prototype, marketing, transactional, allow, deny;

/* An object with the properties `first`, `first + 1`, ... Takes over the values. */
static JSValue object(JSContext *context, JSValue empty, int first, int count, JSValue *values) {
    bool failed = JS_IsException(empty);
    for (int at = 0; at < count; at++) {
        if (failed || JS_IsException(values[at])) {
            failed = true;
            JS_FreeValue(context, values[at]);
        } else {
            JSAtom key = keys[first + at];
            failed = JS_DefinePropertyValue(context, empty, key, values[at], JS_PROP_C_W_E) < 0;
        }
    }
    if (!failed) return empty;
    JS_FreeValue(context, empty);
    return JS_EXCEPTION;
}

void prepare_checks(JSContext *context, JSValueConst exported, JSValueConst message_prototype) {
    static const char *const names[KEY_COUNT] = {
        "stream", "topic", "class", "recipient", "address", "local", "domain", "now", "notBefore",
        "atMost", "deny", "tenant", "tag", "attributes", "env"};
    for (int at = 0; at < KEY_COUNT; at++) keys[at] = JS_NewAtom(context, names[at]);
    handlers = exported;
    handler = JS_GetPropertyStr(context, exported, "check");
    prototype = message_prototype;
    marketing = JS_NewAtomString(context, "marketing");
    transactional = JS_NewAtomString(context, "transactional");
    allow = JS_NewAtomString(context, "allow");
    deny = JS_NewAtomString(context, "deny");
    /* These objects are never freed. They keep their shapes alive, so that a call finds each
     * shape and does not have to build it. */
    JSValue nulls[] = {JS_NULL, JS_NULL, JS_NULL, JS_NULL, JS_NULL};
    for (int count = 0; count <= 5; count++) {
        object(context, JS_NewObjectProto(context, prototype), STREAM, count, nulls);
    }
    object(context, JS_NewObject(context), LOCAL, 1, nulls);
    object(context, JS_NewObject(context), LOCAL, 2, nulls);
    object(context, JS_NewObject(context), NOW, 1, nulls);
}

static JSValue text(JSContext *context, const uint8_t *bytes, size_t count) {
    return JS_NewStringLen(context, (const char *)bytes, count);
}

static JSValue recipient(JSContext *context, const uint8_t *item) {
    uint8_t digits[32];
    for (int at = 0; at < 16; at++) {
        uint8_t byte = item[8 + (at ^ 7)];
        digits[2 * at] = "0123456789abcdef"[byte >> 4];
        digits[2 * at + 1] = "0123456789abcdef"[byte & 15];
    }
    return text(context, digits, sizeof digits);
}

/* The stream and topic of the previous message; most batches have only one of each. */
typedef struct {
    const uint8_t *bytes;
    JSValue stream, topic;
} Names;

static void free_names(JSContext *context, Names *names) {
    JS_FreeValue(context, names->stream);
    JS_FreeValue(context, names->topic);
}

static JSValue message(JSContext *context, const uint8_t *item, Names *last) {
    uint8_t flags = call.request[48];
    JSValue values[] = {
        JS_NULL, JS_NULL, JS_DupValue(context, item[24] == 2 ? transactional : marketing),
        recipient(context, item), JS_NULL};
    if (flags & HAS_NAMES) {
        const uint8_t *names = call.request + little_endian(item + 30, 2);
        if (names != last->bytes) {
            free_names(context, last);
            last->bytes = names;
            last->stream = names[0] ? text(context, names + 2, names[0]) : JS_NULL;
            last->topic = names[1] ? text(context, names + 2 + names[0], names[1]) : JS_NULL;
        }
        values[STREAM] = JS_DupValue(context, last->stream);
        values[TOPIC] = JS_DupValue(context, last->topic);
    }
    if (flags & HAS_ADDRESSES) {
        const uint8_t *address = call.request + little_endian(item + 28, 2);
        JSValue parts[] = {
            text(context, address, item[25]), text(context, address + item[25] + 1, item[26])};
        values[ADDRESS] = object(context, JS_NewObject(context), LOCAL, 2, parts);
    }
    int count = flags & HAS_ADDRESSES ? 5 : 4;
    return object(context, JS_NewObjectProto(context, prototype), STREAM, count, values);
}

/* An object without a prototype, so that no attribute seems present that is not. */
static JSValue attributes(JSContext *context, const uint8_t *next, const uint8_t *end) {
    JSValue all = JS_NewObjectProto(context, JS_NULL);
    for (; next < end && !JS_IsException(all); next += 2 + next[0] + next[1]) {
        JSValue value = text(context, next + 2 + next[0], next[1]);
        JSAtom key = JS_NewAtomLen(context, (const char *)next + 2, next[0]);
        if (JS_IsException(value) || key == JS_ATOM_NULL) return JS_EXCEPTION;
        if (JS_DefinePropertyValue(context, all, key, value, JS_PROP_C_W_E) < 0) {
            return JS_EXCEPTION;
        }
        JS_FreeAtom(context, key);
    }
    return all;
}

/* Adds the tenant, the tag and the attributes that the function sees. Takes over the message. */
static JSValue with_context(JSContext *context, JSValue message, const uint8_t *offset) {
    uint8_t flags = call.request[48];
    const uint8_t *lengths = call.request + little_endian(offset, 2);
    const uint8_t *tenant = lengths + 4, *tag = tenant + lengths[0], *first = tag + lengths[1];
    if (flags & HAS_TENANT) {
        JSValue value = text(context, tenant, lengths[0]);
        message = object(context, message, TENANT, 1, &value);
    }
    if (flags & HAS_TAG) {
        JSValue value = lengths[1] ? text(context, tag, lengths[1]) : JS_NULL;
        message = object(context, message, TAG, 1, &value);
    }
    if (flags & HAS_ATTRIBUTES) {
        JSValue value = attributes(context, first, first + little_endian(lengths + 2, 2));
        message = object(context, message, ATTRIBUTES, 1, &value);
    }
    return message;
}

/* Reads the code of `deny`, which is FNV-1a of its text. Returns as `number` does. */
static int reason(JSContext *context, JSValueConst verdict, uint32_t *code) {
    JSValue value = JS_GetProperty(context, verdict, keys[REASON]);
    if (JS_IsException(value)) return -1;
    if (!JS_IsString(value)) {
        if (!JS_ToBool(context, value)) return 0;
        JS_ThrowTypeError(context, "deny must be the name of a reason");
        return -1;
    }
    size_t count;
    const char *name = JS_ToCStringLen(context, &count, value);
    if (!name) return -1;
    *code = 2166136261u;
    for (size_t at = 0; at < count; at++) *code = (*code ^ (uint8_t)name[at]) * 16777619u;
    JS_FreeCString(context, name);
    JS_FreeValue(context, value);
    return 1;
}

/* Reads a number, or a Date, from a property. Returns 1, 0 if it is absent, or -1 if that threw. */
static int number(JSContext *context, JSValueConst verdict, int key, double *result) {
    JSValue value = JS_GetProperty(context, verdict, keys[key]);
    if (JS_IsUndefined(value)) return 0;
    *result = NAN;
    bool failed = JS_IsException(value);
    if (JS_IsNumber(value) || JS_IsObject(value)) failed = JS_ToFloat64(context, result, value) < 0;
    JS_FreeValue(context, value);
    return failed ? -1 : 1;
}

/* The byte for a verdict, or THREW. Anything unclear is an error, never an allow.
 * `detail` receives the time in seconds, or the code of the reason. */
static int encoded(JSContext *context, JSValueConst verdict, uint32_t *detail) {
    if (JS_IsString(verdict)) {
        if (JS_StrictEq(context, verdict, allow)) return ALLOW;
        if (JS_StrictEq(context, verdict, deny)) return DENY;
    } else if (JS_IsObject(verdict)) {
        /* First, so that a denial wins over a cap or a time in the same object. */
        int has_reason = reason(context, verdict, detail);
        if (has_reason) return has_reason < 0 ? THREW : DENY_WITH_REASON;
        double millis, cap;
        int has_time = number(context, verdict, LATER, &millis);
        int has_cap = has_time < 0 ? -1 : number(context, verdict, CAP, &cap);
        if (has_cap < 0) return THREW;
        if (has_time && !has_cap) {
            /* Unix seconds would be read as a day in January 1970, and retried at once. */
            if (millis >= 1e11 && millis <= UINT32_MAX * 1e3) {
                *detail = (uint32_t)ceil(millis / 1e3);
                return NOT_BEFORE;
            }
            JS_ThrowRangeError(context, "notBefore must be a Date or Unix milliseconds");
            return THREW;
        }
        if (has_cap && !has_time) {
            if (cap == 0) return DENY;
            if (cap >= 1 && cap <= LARGEST_CAP && cap == floor(cap)) return NOT_BEFORE + (int)cap;
            JS_ThrowRangeError(context, "atMost must be an integer from 0 to %d", LARGEST_CAP);
            return THREW;
        }
    }
    JS_ThrowTypeError(
        context, "check must return \"allow\", \"deny\", {deny}, {notBefore} or {atMost}");
    return THREW;
}

int answer_checks(JSContext *context, uint8_t *response, uint32_t capacity) {
    uint32_t count = little_endian(call.request + 44, 4), length = count;
    if (count > (call.request_bytes - HEADER_BYTES) / ITEM_BYTES) return UNREADABLE;
    if (count > capacity) return TOO_LARGE;
    bool has_context = call.request[48] & (HAS_TENANT | HAS_TAG | HAS_ATTRIBUTES);
    const uint8_t *offsets = call.request + HEADER_BYTES + count * ITEM_BYTES;
    JSValue now = JS_NewFloat64(context, call.now_millis);
    JSValue arguments[] = {JS_NULL, object(context, JS_NewObject(context), NOW, 1, &now)};
    if (call.request[48] & HAS_VARIABLES) {
        const uint8_t *place = call.request + 56;
        JSValue env = environment_of(
            context, call.request + little_endian(place, 2), little_endian(place + 2, 2));
        arguments[1] = object(context, arguments[1], ENV, 1, &env);
    }
    if (JS_IsException(arguments[1])) return THREW;
    Names names = {NULL, JS_NULL, JS_NULL};
    /* The host discards the instance after a failure, so the early returns free nothing. */
    for (uint32_t at = 0; at < count; at++) {
        call.item = call.request + HEADER_BYTES + at * ITEM_BYTES;
        if (call.seed) call.random = 0;
        arguments[0] = message(context, call.item, &names);
        if (has_context) arguments[0] = with_context(context, arguments[0], offsets + 2 * at);
        if (JS_IsException(arguments[0])) return THREW;
        JSValue verdict = settled(context, JS_Call(context, handler, handlers, 2, arguments));
        if (JS_IsException(verdict)) return THREW;
        uint32_t detail;
        int byte = encoded(context, verdict, &detail);
        if (byte == THREW) return THREW;
        JS_FreeValue(context, verdict);
        JS_FreeValue(context, arguments[0]);
        response[at] = byte;
        if (byte != NOT_BEFORE && byte != DENY_WITH_REASON) continue;
        if (capacity - length < sizeof detail) return TOO_LARGE;
        memcpy(response + length, &detail, sizeof detail);
        length += sizeof detail;
    }
    JS_FreeValue(context, arguments[1]);
    free_names(context, &names);
    return length;
}
