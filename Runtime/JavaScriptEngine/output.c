/* Writes the call's response into the host's buffer, field by field. Docs/reference/abi.md
 * specifies the bytes. What exceeds the buffer is only counted, and the call then fails.
 */
#include "engine.h"

/* Returns where the bytes are now; NULL if they do not fit. */
uint8_t *put_bytes(const void *bytes, size_t length) {
    call.response_bytes += length;
    if (call.response_bytes > call.response_capacity) return NULL;
    return memcpy(call.response + call.response_bytes - length, bytes, length);
}

void begin_field(int tag, size_t length) {
    put_bytes((uint32_t[]){tag, length}, 8);
    call.response_fields++;
}

/* addField(tag, bytes or text): the number of bytes. */
NATIVE(add_field) {
    bool is_text = JS_IsString(arguments[1]);
    TEXT text = is_text ? text_of(context, arguments[1]) : (Text){context};
    size_t length = text.length;
    const uint8_t *bytes = is_text ? text.bytes : required_bytes(context, arguments[1], &length);
    if (!bytes) return JS_EXCEPTION;
    begin_field(JS_VALUE_GET_INT(arguments[0]), length);
    uint8_t *written = put_bytes(bytes, length);
    if (written && is_text) replace_surrogates(written, length);
    return JS_NewUint32(context, length);
}

/* endResponse(status, flags, bodyBytes, ignored, unrecognized): writes the header. */
NATIVE(end_response) {
    uint32_t numbers[5];
    for (int at = 0; at < 5; at++) {
        if (JS_ToUint32(context, &numbers[at], arguments[at]) < 0) return JS_EXCEPTION;
    }
    uint32_t header[RESPONSE_HEADER_BYTES / 4] = {
        (numbers[0] & 0xffff) | numbers[1] << 16, 0, 0, numbers[2], call.response_fields, 0,
        numbers[3], numbers[4]};
    if (call.response_capacity >= sizeof header) memcpy(call.response, header, sizeof header);
    return JS_UNDEFINED;
}

/* The name (0) or the value (1) of a pair in a list. */
static Text pair_part(JSContext *context, JSValueConst pairs, int at, int part) {
    JSValue pair = JS_GetPropertyUint32(context, pairs, at);
    JSValue value = JS_GetPropertyUint32(context, pair, part);
    Text text = JS_IsException(value) ? (Text){context} : text_of(context, value);
    JS_FreeValue(context, value);
    JS_FreeValue(context, pair);
    return text;
}

/* namedValues(pairs): a Uint8Array with each name and value behind their lengths. */
NATIVE(named_values) {
    uint8_t *bytes = NULL;
    size_t length = 0;
    int at = 0, total = list_length(context, arguments[0]);
    for (; at < total; at++) {
        TEXT name = pair_part(context, arguments[0], at, 0);
        TEXT value = pair_part(context, arguments[0], at, 1);
        if (!name.bytes || !value.bytes) break;
        if (name.length > UINT8_MAX || value.length > UINT16_MAX) {
            throw_out_of_range(context);
            break;
        }
        uint8_t *longer = js_realloc(context, bytes, length + 3 + name.length + value.length);
        if (!longer) break;
        bytes = longer;
        uint8_t lengths[] = {name.length, value.length, value.length >> 8};
        length = append_text(append_text(mempcpy(bytes + length, lengths, 3), name), value) - bytes;
    }
    JSValue made = at < total ? JS_EXCEPTION : new_bytes(context, bytes, length);
    js_free(context, bytes);
    return made;
}
