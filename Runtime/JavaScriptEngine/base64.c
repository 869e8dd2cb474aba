/* Converts pieces of text for `btoa` and `atob`. library/encoding.ts cuts a text into pieces, so a
 * long one needs no second copy. Strings cross QuickJS's API as UTF-8, but base64 holds Latin-1.
 */
#include "engine.h"

enum { PIECE_DIGITS = 1024, PIECE_BYTES = PIECE_DIGITS / 4 * 3 };
static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/* toBase64(piece): with padding; undefined for a character beyond Latin-1. */
NATIVE(to_base64) {
    TEXT text = short_text(context, arguments[0], PIECE_BYTES);
    if (!text.bytes) return JS_UNDEFINED;
    uint8_t result[PIECE_DIGITS];
    uint32_t length = 0, bits = 0, held = 0;
    for (size_t at = 0; at < text.length; at++) {
        uint8_t byte = text.bytes[at];
        if (byte > 0xc3) return JS_UNDEFINED;
        if (byte >= 0x80) byte = (byte & 3) << 6 | (text.bytes[++at] & 63);
        bits = bits << 8 | byte;
        for (held += 8; held >= 6; held -= 6) result[length++] = digits[bits >> (held - 6) & 63];
    }
    if (held > 0) result[length++] = digits[bits << (6 - held) & 63];
    while (length % 4 != 0) result[length++] = '=';
    return new_text(context, result, length);
}

/* fromBase64(piece): undefined for anything but digits, which includes padding. */
NATIVE(from_base64) {
    TEXT text = short_text(context, arguments[0], PIECE_DIGITS);
    if (!text.bytes) return JS_UNDEFINED;
    uint8_t result[2 * PIECE_BYTES];
    uint32_t length = 0, bits = 0, held = 0;
    for (size_t at = 0; at < text.length; at++) {
        int c = text.bytes[at];
        int value = c >= 'a' ? c - 'a' + 26 : c >= 'A' ? c - 'A' : c >= '0' ? c - '0' + 52
                  : c == '+' ? 62 : 63;
        if (digits[value & 63] != c) return JS_UNDEFINED;
        bits = bits << 6 | value;
        if ((held += 6) < 8) continue;
        uint8_t byte = bits >> (held -= 8);
        if (byte >= 0x80) result[length++] = 0xc0 | byte >> 6;
        result[length++] = byte < 0x80 ? byte : byte & 0xbf;
    }
    return new_text(context, result, length);
}

/* Uint8Array.fromHex(text), as in ECMAScript 2026. Newer releases of QuickJS have their own. */
NATIVE(from_hex) {
    if (!JS_IsString(arguments[0])) return JS_ThrowTypeError(context, "expected a string");
    TEXT text = text_of(context, arguments[0]);
    uint8_t *bytes = text.bytes ? js_mallocz(context, text.length / 2 + 1) : NULL;
    if (!bytes) return JS_EXCEPTION;
    bool is_valid = text.length % 2 == 0;
    for (size_t at = 0; at < text.length; at++) {
        int c = text.bytes[at], value = is_digit(c) ? c - '0' : (c | 32) - 'a' + 10;
        is_valid &= is_digit(c) || (is_letter(c) && value < 16);
        bytes[at / 2] = bytes[at / 2] << 4 | value;
    }
    JSValue made = is_valid ? new_bytes(context, bytes, text.length / 2)
                            : JS_ThrowSyntaxError(context, "expected pairs of hexadecimal digits");
    js_free(context, bytes);
    return made;
}
