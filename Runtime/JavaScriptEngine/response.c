/* Makes the usual `Response`: text or no body, a status, and headers in an object literal.
 * library/http.ts and library/fields.ts define the behaviour, and take whatever is declined here.
 */
#include "engine.h"

enum { MOST_HEADERS = 16, MOST_NAME_BYTES = 64, MOST_VALUE_BYTES = 1024 };

/* A name of letters, digits and hyphens in lower case; undefined for any other. */
static JSValue header_name(JSContext *context, JSValueConst value) {
    TEXT name = short_text(context, value, MOST_NAME_BYTES);
    uint8_t lowered[MOST_NAME_BYTES];
    for (size_t at = 0; at < name.length; at++) {
        uint8_t c = name.bytes[at];
        if (!is_letter(c) && !is_digit(c) && c != '-') return JS_UNDEFINED;
        lowered[at] = is_letter(c) ? c | 32 : c;
    }
    if (name.length == 0) return JS_UNDEFINED;
    bool is_same = memcmp(lowered, name.bytes, name.length) == 0;
    return is_same ? JS_DupValue(context, value) : new_text(context, lowered, name.length);
}

/* plainHeaderName(name) */
NATIVE(plain_header_name) { return header_name(context, arguments[0]); }

/* Whether a value is printable ASCII that needs no trimming. */
static bool is_plain_value(JSContext *context, JSValueConst value) {
    TEXT text = short_text(context, value, MOST_VALUE_BYTES);
    for (size_t at = 0; at < text.length; at++) {
        uint8_t lowest = at == 0 || at == text.length - 1 ? '!' : ' ';
        if (text.bytes[at] < lowest || text.bytes[at] > '~') return false;
    }
    return text.bytes != NULL;
}

/* The pairs of an object literal or of undefined, with `type` unless that is undefined or they have
 * a content type. Undefined if it declines. */
static JSValue header_pairs(JSContext *context, JSValueConst given, JSValueConst type) {
    Entry headers[MOST_HEADERS];
    int count = JS_IsUndefined(given) ? 0 : -1;
    if (is_a(context, given, LITERAL)) count = entries(context, given, headers, MOST_HEADERS);
    if (count < 0) return JS_UNDEFINED;
    JSValue pairs = JS_NewArray(context);
    for (int at = 0; at < count; at++) {
        JSValue key = JS_AtomToValue(context, headers[at].name), name = header_name(context, key);
        JS_FreeValue(context, key);
        TEXT text = short_text(context, name, MOST_NAME_BYTES);
        if (is_word(text.bytes, text.length, "content-type")) type = JS_UNDEFINED;
        JSValue pair = new_pair(context, name, JS_DupValue(context, headers[at].value));
        pairs = with_element(context, pairs, at, pair);
        if (!text.bytes || !is_plain_value(context, headers[at].value)) {
            JS_FreeValue(context, pairs);
            return JS_UNDEFINED;
        }
    }
    if (JS_IsUndefined(type)) return pairs;
    JSValue name = JS_NewString(context, "content-type");
    return with_element(context, pairs, count, new_pair(context, name, JS_DupValue(context, type)));
}

/* plainResponse(text, init, type): the Response, or undefined. `type` is what the text implies. */
NATIVE(plain_response) {
    JSValueConst body = arguments[0], status = JS_NewInt32(context, 200), headers = JS_UNDEFINED;
    bool has_body = JS_IsString(body);
    if (!has_body && !JS_IsNull(body) && !JS_IsUndefined(body)) return JS_UNDEFINED;
    Entry options[2];
    if (!is_a(context, arguments[1], LITERAL)) return JS_UNDEFINED;
    int total = entries(context, arguments[1], options, 2);
    for (int at = 0; at < total; at++) {
        if (options[at].name == names.status) status = options[at].value;
        else if (options[at].name == names.headers) headers = options[at].value;
        else return JS_UNDEFINED;
    }
    int code = JS_VALUE_GET_TAG(status) == JS_TAG_INT ? JS_VALUE_GET_INT(status) : 0;
    if (total < 0 || code < 200 || code > 599) return JS_UNDEFINED;
    if (has_body && (code == 204 || code == 205 || code == 304)) return JS_UNDEFINED;
    JSValue pairs = header_pairs(context, headers, has_body ? arguments[2] : JS_UNDEFINED);
    if (JS_IsUndefined(pairs)) return JS_UNDEFINED;
    return NEW(
        RESPONSE, {names.headers, NEW(HEADERS, {names._pairs, pairs})}, {names.status, status},
        {names.body, has_body ? utf8_of(context, body) : JS_NULL});
}
