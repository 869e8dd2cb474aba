/* Encodes the suppressions of `ctx.suppress`, whose arguments library/fetch.ts has checked.
 *
 * Until the response is written, each is one ArrayBuffer: a `Staged`, its tag, and its entry of
 * field 4. The response has a field for each part, with that part of all suppressions.
 */
#include <stddef.h>

#include "engine.h"

enum { ENTRIES = 4, TIMES = 5, TAGS = 9, INFERRED = 10, BOUNCES = 11 };
enum { UNLESS_KNOWN = 1, HAS_TENANT = 2 };
/* The same as TAG_BYTES in library/arguments.ts. */
enum { MOST_TAG_BYTES = 64 };

typedef struct [[gnu::packed]] {
    int64_t time;
    uint16_t status;
    uint8_t is_inferred, tag_bytes;
} Staged;

/* statusNumber(text): 51010 for "5.1.10", 550 for "550", and otherwise 0. */
NATIVE(status_number) {
    TEXT text = short_text(context, arguments[0], strlen("5.1.100"));
    const uint8_t *bytes = text.bytes;
    if (text.length < 3 || (bytes[0] != '4' && bytes[0] != '5')) return JS_NewInt32(context, 0);
    bool is_enhanced =
        text.length > 4 && bytes[1] == '.' && bytes[2] >= '0' && bytes[2] <= '7' && bytes[3] == '.';
    int detail = 0;
    for (size_t at = is_enhanced ? 4 : 0; at < text.length; at++) {
        if (!is_digit(bytes[at])) return JS_NewInt32(context, 0);
        detail = detail * 10 + bytes[at] - '0';
    }
    if (!is_enhanced) return JS_NewInt32(context, text.length == 3 ? detail : 0);
    return JS_NewInt32(context, (bytes[0] - '0') * 10000 + (bytes[2] - '0') * 1000 + detail);
}

static void free_record(JSRuntime *runtime, void *unused, void *bytes) {
    js_free_rt(runtime, bytes);
}

/* suppression(address, stream, topic, tenant, time, reason, unlessKnown, inferred, status, tag) */
NATIVE(new_suppression) {
    TEXT stream = text_of(context, arguments[1]);
    if (!stream.bytes) return JS_EXCEPTION;
    TEXT topic = text_of(context, arguments[2]);
    if (!topic.bytes) return JS_EXCEPTION;
    TEXT address = text_of(context, arguments[0]);
    if (!address.bytes) return JS_EXCEPTION;
    if (stream.length > UINT8_MAX || topic.length > UINT8_MAX || address.length > UINT16_MAX) {
        return throw_out_of_range(context);
    }
    bool has_tenant = JS_IsString(arguments[3]);
    TEXT given_tenant = short_text(context, arguments[3], UINT8_MAX);
    /* A bad name fails only its own event, at the node. */
    Text tenant = given_tenant.bytes && given_tenant.length <= UINT8_MAX
        ? given_tenant : (Text){.bytes = (const uint8_t *)"?", .length = 1};
    TEXT tag = short_text(context, arguments[9], MOST_TAG_BYTES);
    int64_t time;
    int32_t status;
    if (JS_ToInt64(context, &time, arguments[4]) || JS_ToInt32(context, &status, arguments[8])) {
        return JS_EXCEPTION;
    }
    Staged staged = {
        time, status, JS_ToBool(context, arguments[7]),
        tag.length <= MOST_TAG_BYTES ? tag.length : 0};
    uint8_t head[] = {
        JS_VALUE_GET_INT(arguments[5]), stream.length, topic.length,
        (JS_ToBool(context, arguments[6]) ? UNLESS_KNOWN : 0) | (has_tenant ? HAS_TENANT : 0),
        address.length, address.length >> 8};

    size_t length = sizeof staged + staged.tag_bytes + sizeof head + stream.length + topic.length +
        address.length + (has_tenant ? 1 + tenant.length : 0);
    uint8_t *bytes = js_malloc(context, length);
    if (!bytes) return JS_EXCEPTION;
    uint8_t *end = mempcpy(bytes, &staged, sizeof staged);
    if (staged.tag_bytes > 0) end = append_text(end, tag);
    end = mempcpy(end, head, sizeof head);
    end = append_text(append_text(append_text(end, stream), topic), address);
    if (has_tenant) append_text(mempcpy(end, &(uint8_t){tenant.length}, 1), tenant);
    return JS_NewArrayBuffer(context, bytes, length, free_record, NULL, false);
}

/* Measures one field's parts of all suppressions, or writes them. Returns their length, or -1 after
 * an exception. `is_set` becomes true if any part is not zero. */
static int64_t visit(JSContext *context, JSValueConst list, int tag, bool writes, bool *is_set) {
    int64_t total = 0;
    for (int at = 0, count = list_length(context, list); at < count; at++) {
        size_t length;
        const uint8_t *bytes = plain_bytes(context, element(context, list, at), &length);
        bool is_whole = bytes && length >= sizeof(Staged);
        size_t entry = is_whole ? sizeof(Staged) + ((const Staged *)bytes)->tag_bytes : 0;
        if (!is_whole || entry >= length) {
            JS_ThrowTypeError(context, "not a suppression");
            return -1;
        }
        size_t from = entry, to = length;
        if (tag == TIMES) from = 0, to = offsetof(Staged, status);
        if (tag == BOUNCES) from = offsetof(Staged, status), to = offsetof(Staged, is_inferred);
        if (tag == INFERRED) from = offsetof(Staged, is_inferred), to = from + 1;
        if (tag == TAGS) from = offsetof(Staged, tag_bytes), to = entry;
        *is_set |= bytes[from] || bytes[to - 1];
        if (writes) put_bytes(bytes + from, to - from);
        total += to - from;
    }
    return total;
}

/* addSuppressions(list): adds the fields of one or more to the response, except the bounces. */
NATIVE(add_suppressions) {
    static const int tags[] = {ENTRIES, TIMES, TAGS, INFERRED};
    for (size_t at = 0; at < sizeof tags / sizeof *tags; at++) {
        bool is_needed = tags[at] == ENTRIES || tags[at] == TIMES;
        int64_t length = visit(context, arguments[0], tags[at], false, &is_needed);
        if (length < 0) return JS_EXCEPTION;
        if (!is_needed) continue;
        begin_field(tags[at], length);
        visit(context, arguments[0], tags[at], true, &is_needed);
    }
    return JS_UNDEFINED;
}

/* addBounces(list, hasRefused, refused). Call it last: the details of bounces must never cost a
 * batch its suppressions, so they are left out if they do not fit. */
NATIVE(add_bounces) {
    uint32_t refused;
    if (JS_ToUint32(context, &refused, arguments[2]) < 0) return JS_EXCEPTION;
    bool is_needed = JS_ToBool(context, arguments[1]);
    int64_t length = visit(context, arguments[0], BOUNCES, false, &is_needed);
    if (length < 0) return JS_EXCEPTION;
    if (is_needed && call.response_bytes + 8 + sizeof refused + length <= call.response_capacity) {
        begin_field(BOUNCES, sizeof refused + length);
        put_bytes(&refused, sizeof refused);
        visit(context, arguments[0], BOUNCES, true, &is_needed);
    }
    return JS_UNDEFINED;
}
