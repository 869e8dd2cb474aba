/* The few functions that the library in library/ cannot write in JavaScript, or not fast enough:
 * UTF-8, HTML escaping, the log, time zone rules, random numbers, hashes and the bounce classifier.
 */
#include <stdlib.h>

#include "engine.h"

#define IMPORT(name) __attribute__((import_module("quell1"), import_name(#name))) int host_##name
IMPORT(log)(int, const char *, int);
IMPORT(digest)(int, const uint8_t *, int, uint8_t *);
IMPORT(hmac)(int, const uint8_t *, int, const uint8_t *, int, uint8_t *);
IMPORT(canonical_address)(const uint8_t *, int, uint8_t *, int);
IMPORT(classify_bounce)(const uint8_t *, int, const uint8_t *, int, const uint8_t *, int);

/* The three texts of Sources/FunctionKit/ZoneTable.swift, which explains them. */
static const char zone_areas[] = {
#embed "zones0"
    , 0};
static const char zone_rules[] = {
#embed "zones1"
    , 0};
static const char zone_places[] = {
#embed "zones2"
    , 0};

#define NATIVE(name) \
    static JSValue name(JSContext *context, JSValueConst self, int count, JSValueConst *arguments)

/* Length of the valid UTF-8 sequence at `bytes`, or minus the length of the invalid one. */
static int sequence(const uint8_t *bytes, size_t left) {
    uint8_t first = bytes[0];
    if (first < 0x80) return 1;
    if (first < 0xc2 || first > 0xf4) return -1;
    int length = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
    uint8_t low = first == 0xe0 ? 0xa0 : first == 0xf0 ? 0x90 : 0x80;
    uint8_t high = first == 0xed ? 0x9f : first == 0xf4 ? 0x8f : 0xbf;
    for (int at = 1; at < length; at++, low = 0x80, high = 0xbf) {
        if ((size_t)at >= left || bytes[at] < low || bytes[at] > high) return -at;
    }
    return length;
}

/* The bytes of a typed array; NULL after an exception. */
static const uint8_t *view(JSContext *context, JSValueConst array, size_t *length) {
    size_t offset, total;
    JSValue buffer = JS_GetTypedArrayBuffer(context, array, &offset, length, NULL);
    if (JS_IsException(buffer)) return NULL;
    const uint8_t *bytes = JS_GetArrayBuffer(context, &total, buffer);
    JS_FreeValue(context, buffer);
    return bytes ? bytes + offset : NULL;
}

/* decode(bytes, fatal): invalid sequences become U+FFFD, or throw. */
NATIVE(decode) {
    size_t length;
    const uint8_t *bytes = view(context, arguments[0], &length);
    if (!bytes) return JS_EXCEPTION;
    size_t invalid = 0;
    for (size_t at = 0; at < length;) {
        int step = sequence(bytes + at, length - at);
        invalid += step < 0;
        at += abs(step);
    }
    if (invalid == 0) return JS_NewStringLen(context, (const char *)bytes, length);
    if (JS_ToBool(context, arguments[1])) return JS_ThrowTypeError(context, "invalid UTF-8");
    char *repaired = js_malloc(context, length + 2 * invalid), *end = repaired;
    if (!repaired) return JS_EXCEPTION;
    for (size_t at = 0; at < length;) {
        int step = sequence(bytes + at, length - at);
        memcpy(end, step < 0 ? (const void *)"\xef\xbf\xbd" : bytes + at, step < 0 ? 3 : step);
        end += step < 0 ? 3 : step;
        at += abs(step);
    }
    JSValue text = JS_NewStringLen(context, repaired, end - repaired);
    js_free(context, repaired);
    return text;
}

/* encode(text): an ArrayBuffer of UTF-8, with U+FFFD for each unpaired surrogate. */
NATIVE(encode) {
    size_t length;
    const char *text = JS_ToCStringLen(context, &length, arguments[0]);
    if (!text) return JS_EXCEPTION;
    JSValue buffer = JS_NewArrayBufferCopy(context, (const uint8_t *)text, length);
    JS_FreeCString(context, text);
    if (JS_IsException(buffer)) return buffer;
    uint8_t *bytes = JS_GetArrayBuffer(context, &length, buffer);
    for (size_t at = 0; at + 2 < length; at++) {
        if (bytes[at] == 0xed && bytes[at + 1] >= 0xa0) memcpy(bytes + at, "\xef\xbf\xbd", 3);
    }
    return buffer;
}

/* escapeHTML(text). A regular expression would spend a call's whole deadline on one image. */
NATIVE(escape_html) {
    static const char *const entities[256] = {
        ['&'] = "&amp;", ['<'] = "&lt;", ['>'] = "&gt;", ['"'] = "&quot;", ['\''] = "&#39;"};
    size_t length, added = 0;
    const uint8_t *text = (const uint8_t *)JS_ToCStringLen(context, &length, arguments[0]);
    if (!text) return JS_EXCEPTION;
    for (size_t at = 0; at < length; at++) {
        if (entities[text[at]]) added += strlen(entities[text[at]]) - 1;
    }
    char *escaped = added ? js_malloc(context, length + added + 1) : NULL, *end = escaped;
    for (size_t at = 0; escaped && at < length; at++) {
        if (entities[text[at]]) end = stpcpy(end, entities[text[at]]);
        else *end++ = text[at];
    }
    JS_FreeCString(context, (const char *)text);
    if (!escaped) return added ? JS_EXCEPTION : JS_DupValue(context, arguments[0]);
    JSValue result = JS_NewStringLen(context, escaped, end - escaped);
    js_free(context, escaped);
    return result;
}

/* log(level, text). The host traps a guest that goes on after a refusal, so this stops at one. */
NATIVE(write_log) {
    if (!call.may_log) return JS_UNDEFINED;
    size_t length;
    const char *text = JS_ToCStringLen(context, &length, arguments[1]);
    if (!text) return JS_EXCEPTION;
    /* The host keeps this much of a line, and reads only memory that an instance starts with. */
    static char line[256];
    if (length > sizeof line) {
        for (length = sizeof line; (text[length] & 0xc0) == 0x80;) length--;
    }
    memcpy(line, text, length);
    if (host_log(JS_VALUE_GET_INT(arguments[0]), line, length) != 0) call.may_log = false;
    JS_FreeCString(context, text);
    return JS_UNDEFINED;
}

/* Finds a name by binary search; returns its rule, or NULL. */
static const char *find_zone(const char *name, size_t length) {
    int mark = '0';
    for (const char *area = zone_areas; *area; mark++) {
        size_t width = strcspn(area, " \n");
        if (width <= length && memcmp(area, name, width) == 0) {
            name += width;
            length -= width;
            break;
        }
        area += width + 1;
    }
    for (const char *low = zone_places, *high = low + sizeof zone_places - 1; low < high;) {
        const char *place = low + (high - low) / 2;
        while (place > low && place[-1] > ' ') place--;
        size_t width = strcspn(place, " \n") - 3;
        int order = mark - place[0];
        if (!order) order = memcmp(name, place + 1, length < width ? length : width);
        if (!order) order = (length > width) - (length < width);
        if (!order) return zone_rules + (place[width + 1] - '0') * 26 + place[width + 2] - 'A';
        if (order < 0) high = place;
        else low = place + width + 4;
    }
    return NULL;
}

/* zoneRule(name): the numbers of the zone's rule as text, or undefined. */
NATIVE(zone_rule) {
    size_t length;
    const char *name = JS_ToCStringLen(context, &length, arguments[0]);
    if (!name) return JS_EXCEPTION;
    const char *found = find_zone(name, length);
    JSValue rule = found ? JS_NewStringLen(context, found, strcspn(found, " \n")) : JS_UNDEFINED;
    JS_FreeCString(context, name);
    return rule;
}

/* Math.random: SplitMix64, seeded with an FNV-1a hash of the request. A generator that was seeded
 * in the image would return the same numbers in every call. */
NATIVE(next_random) {
    if (call.random == 0) {
        call.random = 0xcbf29ce484222325;
        for (uint32_t at = 0; at < call.request_bytes; at++) {
            call.random = (call.random ^ call.request[at]) * 0x100000001b3;
        }
    }
    uint64_t bits = call.random += 0x9e3779b97f4a7c15;
    bits = (bits ^ bits >> 30) * 0xbf58476d1ce4e5b9;
    bits = (bits ^ bits >> 27) * 0x94d049bb133111eb;
    return JS_NewFloat64(context, ((bits ^ bits >> 31) >> 11) * 0x1p-53);
}

/* hash(algorithm, bytes, key): an ArrayBuffer with the HMAC, or without a key with the digest. */
NATIVE(hash) {
    size_t length, key_length = 0;
    bool has_key = !JS_IsUndefined(arguments[2]);
    const uint8_t *bytes = view(context, arguments[1], &length);
    const uint8_t *key = bytes && has_key ? view(context, arguments[2], &key_length) : NULL;
    if (!bytes || (has_key && !key)) return JS_EXCEPTION;
    uint8_t result[64];
    int algorithm = JS_VALUE_GET_INT(arguments[0]);
    int written = has_key ? host_hmac(algorithm, key, key_length, bytes, length, result)
                          : host_digest(algorithm, bytes, length, result);
    if (written < 0) return JS_ThrowTypeError(context, "unknown hash algorithm");
    return JS_NewArrayBufferCopy(context, result, written);
}

/* classifyBounce(status, diagnostic, address): the number of the class. Each is UTF-8. */
NATIVE(classify_bounce) {
    const uint8_t *texts[3];
    size_t lengths[3];
    for (int at = 0; at < 3; at++) {
        if (!(texts[at] = view(context, arguments[at], &lengths[at]))) return JS_EXCEPTION;
    }
    return JS_NewInt32(context, host_classify_bounce(
        texts[0], lengths[0], texts[1], lengths[1], texts[2], lengths[2]));
}

/* canonicalAddress(bytes): the address as a node passes it to a rule, or undefined. */
NATIVE(canonical_address) {
    size_t length;
    const uint8_t *bytes = view(context, arguments[0], &length);
    if (!bytes) return JS_EXCEPTION;
    uint8_t result[512];
    int written = host_canonical_address(bytes, length, result, sizeof result);
    return written < 0 ? JS_UNDEFINED : JS_NewStringLen(context, (const char *)result, written);
}

JSValue make_natives(JSContext *context) {
    static const struct {
        const char *name;
        JSCFunction *function;
    } all[] = {{"decode", decode}, {"encode", encode}, {"log", write_log},
               {"canonicalAddress", canonical_address},
               {"zoneRule", zone_rule}, {"random", next_random}, {"hash", hash},
               {"classifyBounce", classify_bounce}, {"escapeHTML", escape_html},
               {"tableMethod", table_method}};
    JSValue natives = JS_NewObject(context);
    for (size_t at = 0; at < sizeof all / sizeof all[0]; at++) {
        JSValue function = JS_NewCFunction(context, all[at].function, all[at].name, 3);
        JS_SetPropertyStr(context, natives, all[at].name, function);
    }
    return natives;
}
