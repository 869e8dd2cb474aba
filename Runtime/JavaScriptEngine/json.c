/* The parser of `request.json()`, for strict JSON in valid UTF-8.
 *
 * It is faster than JSON.parse because it reads the body's bytes without making a string of them,
 * and remembers the names of properties. It leaves escapes and fractions to QuickJS. On any doubt
 * it declines the whole text, so that JSON.parse decides what is an error and words the message.
 * Within this file JS_EXCEPTION means "declined", often without a pending exception.
 */
#include "engine.h"

enum { MOST_DEPTH = 64, NAME_COUNT = 64, SHAPE_COUNT = 32 };
/* Shapes are kept from this object of one depth on. They need less memory than the string that
 * JSON.parse would need for such a body. */
enum { REPEATS_FOR_SHAPES = 16, BODY_BYTES_FOR_SHAPES = 32768 };
/* A whole number with this many digits is exact as a double. */
enum { EXACT_DIGITS = 15 };

/* A property's name as the body spells it, with its quotes. */
typedef struct {
    const uint8_t *bytes;
    uint32_t length;
    JSAtom atom;
} Name;

typedef struct {
    JSContext *context;
    /* The body has no closing zero. */
    const uint8_t *at, *end;
    /* Recent names, by their depth and position. The next object mostly has the same. */
    Name names[NAME_COUNT];
    bool keeps_shapes;
    JSValue shapes[SHAPE_COUNT];
    int shape_count, objects_at_depth[MOST_DEPTH];
} Parser;

/* Skips white space; returns the next byte, or -1 at the end. */
static inline int peek(Parser *parser) {
    for (; parser->at < parser->end; parser->at++) {
        int c = *parser->at;
        if (c > ' ' || (c != ' ' && c != '\n' && c != '\r' && c != '\t')) return c;
    }
    return -1;
}

/* Finds the first quote, backslash or control character, eight bytes at a time. */
static inline const uint8_t *next_special(const uint8_t *at, const uint8_t *end) {
    const uint64_t ones = 0x0101010101010101;
    for (; end - at >= 8; at += 8) {
        uint64_t word = little_endian(at, 8);
        uint64_t quote = (word ^ '"' * ones) - ones, backslash = (word ^ '\\' * ones) - ones;
        uint64_t found = ((word - ' ' * ones) | quote | backslash) & ~word & 0x80 * ones;
        if (found) return at + __builtin_ctzll(found) / 8;
    }
    while (at < end && *at >= ' ' && *at != '"' && *at != '\\') at++;
    return at;
}

/* Has QuickJS read the string or number that has just been passed. QuickJS needs a closing zero,
 * which replaces the next byte meanwhile: a copy of a long string would double its memory. */
static JSValue delegated(Parser *parser, const uint8_t *start) {
    if (parser->at == parser->end) return JS_EXCEPTION;
    uint8_t *next = (uint8_t *)parser->at, kept = *next;
    *next = 0;
    JSValue value = JS_ParseJSON(parser->context, (const char *)start, next - start, "");
    *next = kept;
    return value;
}

static JSValue string(Parser *parser) {
    const uint8_t *quote = parser->at, *end = parser->end, *at = next_special(quote + 1, end);
    bool has_escapes = false;
    for (; end - at >= 2 && *at == '\\'; at = next_special(at + 2, end)) has_escapes = true;
    if (at == end || *at != '"') return JS_EXCEPTION;
    parser->at = at + 1;
    if (has_escapes) return delegated(parser, quote);
    return new_text(parser->context, quote + 1, at - quote - 1);
}

static JSValue number(Parser *parser) {
    const uint8_t *start = parser->at, *end = parser->end;
    const uint8_t *first = start + (*start == '-'), *at = first;
    uint64_t whole = 0;
    while (at < end && is_digit(*at)) whole = whole * 10 + *at++ - '0';
    if (at == first || (*first == '0' && at > first + 1)) return JS_EXCEPTION;
    const uint8_t *whole_end = at;
    while (at < end && (is_digit(*at) || memchr(".eE+-", *at, 5))) at++;
    parser->at = at;
    bool is_negative = first > start;
    if (at > whole_end || at - first > EXACT_DIGITS || (is_negative && whole == 0)) {
        return delegated(parser, start);
    }
    return JS_NewInt64(parser->context, is_negative ? -(int64_t)whole : (int64_t)whole);
}

static inline Name *remembered(Parser *parser, int depth, int position) {
    return &parser->names[(depth * 23 + position) % NAME_COUNT];
}

/* Reads a property's name into `name`, unless it is there already. */
static inline bool read_name(Parser *parser, Name *name) {
    const uint8_t *start = parser->at;
    if (name->atom && parser->end - start > name->length &&
        memcmp(start, name->bytes, name->length) == 0) {
        parser->at += name->length;
        return true;
    }
    JSValue text = string(parser);
    JSAtom atom = JS_IsException(text) ? JS_ATOM_NULL : JS_ValueToAtom(parser->context, text);
    JS_FreeValue(parser->context, text);
    JS_FreeAtom(parser->context, name->atom);
    *name = (Name){start, parser->at - start, atom};
    return atom != JS_ATOM_NULL;
}

/* QuickJS shares a shape only while an object has it. This keeps an object for each step on the
 * way to one with `count` properties, so that the next such object builds no shape. */
static void hold_shapes(Parser *parser, int depth, int count) {
    for (int steps = 1; steps < count && parser->shape_count < SHAPE_COUNT; steps++) {
        JSValue kept = JS_NewObject(parser->context);
        for (int at = 0; at < steps; at++) {
            kept = with(parser->context, kept, remembered(parser, depth, at)->atom, JS_NULL);
        }
        parser->shapes[parser->shape_count++] = kept;
    }
}

static JSValue value(Parser *parser, int depth);

static JSValue object(Parser *parser, int depth) {
    JSContext *context = parser->context;
    JSValue made = JS_NewObject(context);
    int count = 0;
    for (int next = peek(parser) == '}' ? *parser->at++ : ','; next != '}'; count++) {
        Name *name = remembered(parser, depth, count);
        if (next != ',' || peek(parser) != '"' || !read_name(parser, name) || peek(parser) != ':') {
            JS_FreeValue(context, made);
            return JS_EXCEPTION;
        }
        parser->at++;
        /* A deeper object may replace the remembered name. */
        JSAtom atom = JS_DupAtom(context, name->atom);
        made = with(context, made, atom, value(parser, depth + 1));
        JS_FreeAtom(context, atom);
        next = JS_IsException(made) || peek(parser) < 0 ? -1 : *parser->at++;
    }
    if (parser->keeps_shapes && ++parser->objects_at_depth[depth] == REPEATS_FOR_SHAPES) {
        hold_shapes(parser, depth, count);
    }
    return made;
}

static JSValue array(Parser *parser, int depth) {
    JSValue made = JS_NewArray(parser->context);
    for (int count = 0, next = peek(parser) == ']' ? *parser->at++ : ','; next != ']'; count++) {
        made = with_element(
            parser->context, made, count, next == ',' ? value(parser, depth + 1) : JS_EXCEPTION);
        if (JS_IsException(made)) break;
        next = peek(parser) < 0 ? -1 : *parser->at++;
    }
    return made;
}

static JSValue value(Parser *parser, int depth) {
    int c = peek(parser);
    if (c == '"') return string(parser);
    if (c == '-' || is_digit(c)) return number(parser);
    if (c == '{' || c == '[') {
        if (depth == MOST_DEPTH) return JS_EXCEPTION;
        parser->at++;
        return c == '{' ? object(parser, depth) : array(parser, depth);
    }
    const char *word = c == 't' ? "true" : c == 'f' ? "false" : "null";
    int length = c == 'f' ? 5 : 4;
    if (parser->end - parser->at < length || memcmp(parser->at, word, length)) return JS_EXCEPTION;
    parser->at += length;
    return c == 'n' ? JS_NULL : JS_NewBool(parser->context, c == 't');
}

/* plainJSON(bytes): the value, or undefined. */
NATIVE(plain_json) {
    size_t length;
    const uint8_t *bytes = plain_bytes(context, arguments[0], &length);
    /* Checked first: a text that is declined late leaves a fragmented heap to JSON.parse. */
    if (!bytes || invalid_sequences(bytes, length) > 0) return JS_UNDEFINED;
    Parser parser = {
        context, bytes, bytes + length, .keeps_shapes = length >= BODY_BYTES_FOR_SHAPES};
    JSValue made = value(&parser, 0);
    for (int at = 0; at < NAME_COUNT; at++) {
        if (parser.names[at].atom) JS_FreeAtom(context, parser.names[at].atom);
    }
    for (int at = 0; at < parser.shape_count; at++) JS_FreeValue(context, parser.shapes[at]);
    if (!JS_IsException(made) && peek(&parser) < 0) return made;
    JS_FreeValue(context, JS_IsException(made) ? JS_GetException(context) : made);
    return JS_UNDEFINED;
}
