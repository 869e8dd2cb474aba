/* Reads the fields of the call's request, and makes a handler's arguments from them.
 * Docs/reference/abi.md specifies the bytes.
 */
#include "engine.h"

enum {
    METHOD = 1, PATH = 2, BODY = 3, CONTENT_TYPE = 4, LANGUAGE = 5, QUERY = 11, HEADER_PAIRS = 13,
    VARIABLES = 14, ROUTE = 15
};

typedef struct {
    const uint8_t *bytes;
    size_t length;
} Field;

/* An empty field counts as missing. */
static Field field(int tag) {
    Field found = {call.request, 0};
    for (uint32_t at = HEADER_BYTES, length; call.request_bytes - at >= 8; at += 8 + length) {
        length = little_endian(call.request + at + 4, 4);
        if (length > call.request_bytes - at - 8) break;
        if (length > 0 && little_endian(call.request + at, 2) == tag) {
            found = (Field){call.request + at + 8, length};
        }
    }
    return found;
}

static JSValue field_text(JSContext *context, Field field) {
    return from_utf8(context, field.bytes, field.length);
}

static JSValue field_bytes(JSContext *context, Field field) {
    return field.length > 0 ? new_bytes(context, field.bytes, field.length) : JS_NULL;
}

/* Takes the first name and value from a list; false at its end. */
static bool take_pair(Field *list, Field *name, Field *value) {
    if (list->length < 3) return false;
    size_t name_bytes = list->bytes[0], value_bytes = little_endian(list->bytes + 1, 2);
    size_t total = 3 + name_bytes + value_bytes;
    if (total > list->length) return false;
    *name = (Field){list->bytes + 3, name_bytes};
    *value = (Field){name->bytes + name_bytes, value_bytes};
    *list = (Field){list->bytes + total, list->length - total};
    return true;
}

/* The manifest's headers, and then the two that every function gets. */
static JSValue new_headers(JSContext *context) {
    const char *usual[] = {"content-type", "accept-language"};
    JSValue pairs = JS_NewArray(context);
    int total = 0;
    for (Field list = field(HEADER_PAIRS), name, value; take_pair(&list, &name, &value);) {
        for (int at = 0; at < 2; at++) {
            if (usual[at] && is_word(name.bytes, name.length, usual[at])) usual[at] = NULL;
        }
        JSValue pair = new_pair(context, field_text(context, name), field_text(context, value));
        pairs = with_element(context, pairs, total++, pair);
    }
    for (int at = 0; at < 2; at++) {
        Field value = field(at == 0 ? CONTENT_TYPE : LANGUAGE);
        if (!usual[at] || value.length == 0) continue;
        JSValue name = JS_NewString(context, usual[at]);
        JSValue pair = new_pair(context, name, field_text(context, value));
        pairs = with_element(context, pairs, total++, pair);
    }
    return NEW(HEADERS, {names._pairs, pairs});
}

static JSValue new_url(JSContext *context, bool has_query) {
    /* The same as ORIGIN in library/http.ts. */
    static const char origin[] = "https://quell.invalid";
    Field route = field(ROUTE), path = field(PATH), query = has_query ? field(QUERY) : (Field){};
    uint8_t *url = js_malloc(context, sizeof origin + route.length + path.length + query.length);
    if (!url) return JS_EXCEPTION;
    uint8_t *end = mempcpy(url, origin, sizeof origin - 1);
    end = mempcpy(mempcpy(end, route.bytes, route.length), path.bytes, path.length);
    if (query.length > 0) end = mempcpy(mempcpy(end, "?", 1), query.bytes, query.length);
    JSValue made = from_utf8(context, url, end - url);
    js_free(context, url);
    return made;
}

/* request(isLink): the Request. For a link, field 11 is not a query. */
NATIVE(new_request) {
    static const char *const methods[] = {"", "GET", "HEAD", "POST", "OPTIONS", "OTHER"};
    Field method = field(METHOD);
    size_t number = method.length > 0 ? method.bytes[0] : 0;
    bool is_known = number < sizeof methods / sizeof *methods;
    return NEW(
        REQUEST, {names.headers, new_headers(context)},
        {names.method, is_known ? JS_NewString(context, methods[number]) : JS_UNDEFINED},
        {names.url, new_url(context, !JS_ToBool(context, arguments[0]))},
        {names.body, field_bytes(context, field(BODY))});
}

JSValue environment_of(JSContext *context, const uint8_t *bytes, size_t length) {
    JSValue made = JS_NewObject(context);
    for (Field list = {bytes, length}, name, value; take_pair(&list, &name, &value);) {
        JSValue text = field_text(context, name);
        JSAtom atom = JS_IsException(text) ? JS_ATOM_NULL : JS_ValueToAtom(context, text);
        made = with(context, made, atom, atom ? field_text(context, value) : JS_EXCEPTION);
        JS_FreeAtom(context, atom);
        JS_FreeValue(context, text);
    }
    return made;
}

/* environment(): the variables and secrets. */
NATIVE(new_environment) {
    Field list = field(VARIABLES);
    return environment_of(context, list.bytes, list.length);
}

/* context(link): `ctx`. Each call has its own list of suppressions, since `warm` keeps globals. */
NATIVE(new_context) {
    Field path = JS_IsUndefined(arguments[0]) ? field(PATH) : (Field){call.request, 0};
    return NEW(
        CONTEXT, {names.now, JS_NewInt64(context, call.now_millis)},
        {names.path, field_text(context, path)}, {names._link, JS_DupValue(context, arguments[0])},
        {names._staged, JS_NewArray(context)});
}

/* field(tag): a copy of its bytes, or null. */
NATIVE(request_field) { return field_bytes(context, field(JS_VALUE_GET_INT(arguments[0]))); }

/* fieldText(tag) */
NATIVE(request_text) { return field_text(context, field(JS_VALUE_GET_INT(arguments[0]))); }

/* requestWord(offset): four bytes of the request's header, as a number. */
NATIVE(request_word) {
    return JS_NewUint32(context, little_endian(call.request + JS_VALUE_GET_INT(arguments[0]), 4));
}
