/* Parses the URLs and queries that need no normalising. library/url.ts and library/fields.ts define
 * the behaviour, and take whatever a function here declines.
 */
#include "engine.h"

enum { MOST_CHARACTERS = 2048 };

static bool is_plain_host(uint8_t c) {
    return (c >= 'a' && c <= 'z') || is_digit(c) || c == '.' || c == '-';
}

/* Whether a path or a query keeps this character as it is. */
static bool is_kept(uint8_t c, bool is_query) {
    if (c < '!' || c > '~' || c == '"' || c == '#' || c == '<' || c == '>') return false;
    return is_query ? c != '\'' : c != '`' && c != '{' && c != '}' && c != '\\';
}

/* plainURL(url, text): fills in a new URL from `https://host/path?query`; false if it declines. */
NATIVE(plain_url) {
    static const char start[] = "https://";
    TEXT text = short_text(context, arguments[1], MOST_CHARACTERS);
    if (text.length < sizeof start || memcmp(text.bytes, start, sizeof start - 1)) return JS_FALSE;
    const uint8_t *host = text.bytes + sizeof start - 1, *end = text.bytes + text.length;
    const uint8_t *path = host, *query = end;
    while (is_plain_host(*path)) path++;
    if (path == host || *path != '/' || !is_a(context, arguments[0], URL)) return JS_FALSE;
    for (const uint8_t *at = path; at < end; at++) {
        if (*at == '?' && query == end) query = at;
        bool may_be_dot_segment = at < query && at[-1] == '/' && (*at == '.' || *at == '%');
        if (may_be_dot_segment || !is_kept(*at, at >= query)) return JS_FALSE;
    }
    JSValue url = JS_DupValue(context, arguments[0]);
    url = with(context, url, names._scheme, new_text(context, text.bytes, strlen("https:")));
    url = with(context, url, names._host, new_text(context, host, path - host));
    url = with(context, url, names._path, new_text(context, path, query - path));
    url = with(context, url, names._query, new_text(context, query, end - query));
    JS_FreeValue(context, url);
    return JS_IsException(url) ? JS_EXCEPTION : JS_TRUE;
}

/* Negative, also after it is combined with another digit, for anything but a hexadecimal digit. */
static int hex_value(uint8_t c) {
    return is_digit(c) ? c - '0' : (c | 32) >= 'a' && (c | 32) <= 'f' ? (c | 32) - 'a' + 10 : -256;
}

/* A name or value of a query; undefined if it has a bad escape or is not UTF-8. */
static JSValue unescaped(JSContext *context, const uint8_t *at, const uint8_t *end) {
    uint8_t bytes[MOST_CHARACTERS];
    size_t length = 0;
    for (; at < end; at++) {
        int byte = *at == '+' ? ' ' : *at;
        if (byte == '%') {
            byte = end - at < 3 ? -1 : hex_value(at[1]) * 16 + hex_value(at[2]);
            if (byte < 0) return JS_UNDEFINED;
            at += 2;
        }
        bytes[length++] = byte;
    }
    return invalid_sequences(bytes, length) > 0 ? JS_UNDEFINED : new_text(context, bytes, length);
}

/* plainQuery(text): the pairs of a query in ASCII, or undefined. */
NATIVE(plain_query) {
    TEXT text = short_text(context, arguments[0], MOST_CHARACTERS);
    if (!text.bytes || ascii_length(text.bytes, text.length) < text.length) return JS_UNDEFINED;
    JSValue pairs = JS_NewArray(context);
    int total = 0;
    for (const uint8_t *at = text.bytes, *end = at + text.length, *stop; at < end; at = stop + 1) {
        stop = memchr(at, '&', end - at) ?: end;
        if (stop == at) continue;
        const uint8_t *equals = memchr(at, '=', stop - at) ?: stop;
        JSValue name = unescaped(context, at, equals);
        JSValue value = unescaped(context, equals + 1, stop);
        pairs = with_element(context, pairs, total++, new_pair(context, name, value));
        if (JS_IsUndefined(name) || JS_IsUndefined(value)) {
            JS_FreeValue(context, pairs);
            return JS_UNDEFINED;
        }
    }
    return pairs;
}
