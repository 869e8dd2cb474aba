/* Converts between strings and UTF-8 as the Encoding standard does: U+FFFD replaces each invalid
 * sequence and each unpaired surrogate.
 */
#include <stdlib.h>

#include "engine.h"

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

size_t ascii_length(const uint8_t *bytes, size_t length) {
    size_t at = 0;
    while (at + 8 <= length && !(little_endian(bytes + at, 8) & 0x8080808080808080)) at += 8;
    while (at < length && bytes[at] < 0x80) at++;
    return at;
}

size_t invalid_sequences(const uint8_t *bytes, size_t length) {
    size_t invalid = 0;
    for (size_t at = 0; at < length;) {
        int step = bytes[at] < 0x80 ? (int)ascii_length(bytes + at, length - at)
                                    : sequence(bytes + at, length - at);
        invalid += step < 0;
        at += abs(step);
    }
    return invalid;
}

JSValue from_utf8(JSContext *context, const uint8_t *bytes, size_t length) {
    size_t invalid = invalid_sequences(bytes, length);
    if (invalid == 0) return new_text(context, bytes, length);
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

void replace_surrogates(uint8_t *bytes, size_t length) {
    for (size_t at = ascii_length(bytes, length); at + 2 < length; at++) {
        if (bytes[at] == 0xed && bytes[at + 1] >= 0xa0) memcpy(bytes + at, "\xef\xbf\xbd", 3);
    }
}

uint8_t *append_text(uint8_t *end, Text text) {
    memcpy(end, text.bytes, text.length);
    replace_surrogates(end, text.length);
    return end + text.length;
}

JSValue utf8_of(JSContext *context, JSValueConst value) {
    TEXT text = text_of(context, value);
    if (!text.bytes) return JS_EXCEPTION;
    JSValue made = new_bytes(context, text.bytes, text.length);
    size_t length;
    uint8_t *bytes = (uint8_t *)plain_bytes(context, made, &length);
    if (bytes) replace_surrogates(bytes, length);
    return made;
}

/* decode(bytes, fatal): with `fatal`, an invalid sequence throws. */
NATIVE(decode) {
    size_t length;
    const uint8_t *bytes = viewed_bytes(context, arguments[0], &length);
    if (!bytes) return JS_EXCEPTION;
    if (JS_ToBool(context, arguments[1]) && invalid_sequences(bytes, length) > 0) {
        return JS_ThrowTypeError(context, "invalid UTF-8");
    }
    return from_utf8(context, bytes, length);
}

/* encode(text): a Uint8Array. */
NATIVE(encode) { return utf8_of(context, arguments[0]); }
