/* The list of all functions that C gives to the library in library/, and the small ones among them:
 * HTML escaping, time zone rules, random numbers, hashes and the bounce classifier.
 */
#include "engine.h"

IMPORT(digest)(int, const uint8_t *, int, uint8_t *);
IMPORT(hmac)(int, const uint8_t *, int, const uint8_t *, int, uint8_t *);
IMPORT(verify)(int, const uint8_t *, int, const uint8_t *, int, const uint8_t *, int);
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

/* Not a table of all bytes, which would take 1 KiB of every script's memory. */
static const char *entity_for(uint8_t byte) {
    switch (byte) {
    case '&': return "&amp;";
    case '<': return "&lt;";
    case '>': return "&gt;";
    case '"': return "&quot;";
    case '\'': return "&#39;";
    default: return NULL;
    }
}

/* escapeHTML(text). A regular expression would spend a call's whole deadline on one image. */
static NATIVE(escape_html) {
    size_t length, added = 0;
    const uint8_t *text = (const uint8_t *)JS_ToCStringLen(context, &length, arguments[0]);
    if (!text) return JS_EXCEPTION;
    for (size_t at = 0; at < length; at++) {
        if (entity_for(text[at])) added += strlen(entity_for(text[at])) - 1;
    }
    char *escaped = added ? js_malloc(context, length + added + 1) : NULL, *end = escaped;
    for (size_t at = 0; escaped && at < length; at++) {
        if (entity_for(text[at])) end = stpcpy(end, entity_for(text[at]));
        else *end++ = text[at];
    }
    JS_FreeCString(context, (const char *)text);
    if (!escaped) return added ? JS_EXCEPTION : JS_DupValue(context, arguments[0]);
    JSValue result = JS_NewStringLen(context, escaped, end - escaped);
    js_free(context, escaped);
    return result;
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
static NATIVE(zone_rule) {
    size_t length;
    const char *name = JS_ToCStringLen(context, &length, arguments[0]);
    if (!name) return JS_EXCEPTION;
    const char *found = find_zone(name, length);
    JSValue rule = found ? JS_NewStringLen(context, found, strcspn(found, " \n")) : JS_UNDEFINED;
    JS_FreeCString(context, name);
    return rule;
}

static uint64_t fnv_1a(uint64_t hash, const uint8_t *bytes, size_t length) {
    for (size_t at = 0; at < length; at++) hash = (hash ^ bytes[at]) * 0x100000001b3;
    return hash;
}

/* The state with which `Math.random` starts a call, or one message of a rule's call.
 *
 * A shadow gets only some recipients of a batch, so a message's position must not matter. Only the
 * same message earlier in the batch does. */
static uint64_t first_random(void) {
    enum { SCOPE_AND_RECIPIENT_BYTES = 24 };
    if (!call.seed) return fnv_1a(0xcbf29ce484222325, call.request, call.request_bytes);
    if (!call.item) return call.seed;
    uint64_t repeats = 0;
    for (const uint8_t *item = call.request + HEADER_BYTES; item <= call.item; item += ITEM_BYTES) {
        bool is_same = true;
        for (int at = SCOPE_AND_RECIPIENT_BYTES - 8; is_same && at >= 0; at -= 8) {
            is_same = little_endian(item + at, 8) == little_endian(call.item + at, 8);
        }
        repeats += is_same;
    }
    return fnv_1a(call.seed, call.item, SCOPE_AND_RECIPIENT_BYTES) + repeats;
}

/* Math.random: SplitMix64. A generator that was seeded in the image would return the same numbers
 * in every call. */
static NATIVE(next_random) {
    if (call.random == 0) call.random = first_random();
    uint64_t bits = call.random += 0x9e3779b97f4a7c15;
    bits = (bits ^ bits >> 30) * 0xbf58476d1ce4e5b9;
    bits = (bits ^ bits >> 27) * 0x94d049bb133111eb;
    return JS_NewFloat64(context, ((bits ^ bits >> 31) >> 11) * 0x1p-53);
}

/* hash(algorithm, bytes, key): an ArrayBuffer with the HMAC, or without a key with the digest. */
static NATIVE(hash) {
    size_t length, key_length = 0;
    bool has_key = !JS_IsUndefined(arguments[2]);
    const uint8_t *bytes = required_bytes(context, arguments[1], &length);
    const uint8_t *key = has_key ? required_bytes(context, arguments[2], &key_length) : NULL;
    if (!bytes || (has_key && !key)) return JS_EXCEPTION;
    uint8_t result[64];
    int algorithm = JS_VALUE_GET_INT(arguments[0]);
    int written = has_key ? host_hmac(algorithm, key, key_length, bytes, length, result)
                          : host_digest(algorithm, bytes, length, result);
    if (written < 0) return JS_ThrowTypeError(context, "unknown hash algorithm");
    return JS_NewArrayBufferCopy(context, result, written);
}

/* verify(algorithm, key, signature, message): whether a public key has signed the message. */
NATIVE(verify) {
    const uint8_t *parts[3];
    size_t lengths[3];
    for (int at = 0; at < 3; at++) {
        parts[at] = required_bytes(context, arguments[at + 1], &lengths[at]);
        if (!parts[at]) return JS_EXCEPTION;
    }
    return JS_NewBool(context, 1 == host_verify(JS_VALUE_GET_INT(arguments[0]),
        parts[0], lengths[0], parts[1], lengths[1], parts[2], lengths[2]));
}

/* areEqual(bytes, bytes). No early exit: the time must not tell how many bytes match. */
static NATIVE(are_equal) {
    size_t length, other_length;
    const uint8_t *one = required_bytes(context, arguments[0], &length);
    const uint8_t *other = required_bytes(context, arguments[1], &other_length);
    if (!one || !other) return JS_EXCEPTION;
    if (length != other_length) return JS_FALSE;
    volatile uint8_t difference = 0;
    for (size_t at = 0; at < length; at++) difference |= one[at] ^ other[at];
    return JS_NewBool(context, difference == 0);
}

/* copy(bytes): a new Uint8Array; undefined for any other kind of view. */
static NATIVE(copy) {
    size_t length;
    const uint8_t *bytes = plain_bytes(context, arguments[0], &length);
    return bytes ? new_bytes(context, bytes, length) : JS_UNDEFINED;
}

/* classifyBounce(status, diagnostic, address): the number of the class. Each is UTF-8. */
static NATIVE(classify_bounce) {
    const uint8_t *texts[3];
    size_t lengths[3];
    for (int at = 0; at < 3; at++) {
        texts[at] = required_bytes(context, arguments[at], &lengths[at]);
        if (!texts[at]) return JS_EXCEPTION;
    }
    return JS_NewInt32(context, host_classify_bounce(
        texts[0], lengths[0], texts[1], lengths[1], texts[2], lengths[2]));
}

/* canonicalAddress(bytes): the address as a node passes it to a rule, or undefined. */
static NATIVE(canonical_address) {
    size_t length;
    const uint8_t *bytes = required_bytes(context, arguments[0], &length);
    if (!bytes) return JS_EXCEPTION;
    uint8_t result[512];
    int written = host_canonical_address(bytes, length, result, sizeof result);
    return written < 0 ? JS_UNDEFINED : JS_NewStringLen(context, (const char *)result, written);
}

JSValue make_natives(JSContext *context, bool has_library) {
    /* QuickJS fills up missing arguments to `count` with undefined. */
    static const struct {
        const char *name;
        JSCFunction *function;
        int count;
    } all[] = {
        {"log", write_log, 3}, {"random", next_random, 3}, {"tableMethod", table_method, 2},
        {"decode", decode, 2}, {"encode", encode, 1}, {"copy", copy, 1}, {"hash", hash, 3},
        {"areEqual", are_equal, 2}, {"toBase64", to_base64, 1}, {"fromBase64", from_base64, 1},
        /* globals.ts and crypto.ts use none from here on. */
        {NULL},
        {"canonicalAddress", canonical_address, 1}, {"zoneRule", zone_rule, 1},
        {"classifyBounce", classify_bounce, 3}, {"escapeHTML", escape_html, 1},
        {"plainJSON", plain_json, 1}, {"plainURL", plain_url, 2}, {"plainQuery", plain_query, 1},
        {"setModels", set_models, 1}, {"plainResponse", plain_response, 3},
        {"plainHeaderName", plain_header_name, 1}, {"requestWord", request_word, 1},
        {"field", request_field, 1}, {"fieldText", request_text, 1}, {"request", new_request, 1},
        {"environment", new_environment, 0}, {"context", new_context, 1},
        {"addField", add_field, 2}, {"namedValues", named_values, 1},
        {"endResponse", end_response, 5}, {"suppression", new_suppression, 10},
        {"statusNumber", status_number, 1}, {"addSuppressions", add_suppressions, 1},
        {"addBounces", add_bounces, 3}};
    JSValue natives = JS_NewObject(context);
    for (size_t at = 0; at < sizeof all / sizeof all[0] && (all[at].name || has_library); at++) {
        if (!all[at].name) continue;
        JSValue function = JS_NewCFunction(context, all[at].function, all[at].name, all[at].count);
        JS_SetPropertyStr(context, natives, all[at].name, function);
    }
    return natives;
}
