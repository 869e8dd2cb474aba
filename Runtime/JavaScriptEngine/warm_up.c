/* Makes, before the image is taken, what QuickJS otherwise makes on first use. Each `reset` would
 * undo that work, and each call repeat it. Each `reset` also copies whatever is added here.
 */
#include "engine.h"

/* QuickJS shares a shape only while an object has it. This leaves one object behind for each step
 * on the way to the sample's shape. */
void keep_shapes(JSContext *context, JSValueConst sample) {
    JSPropertyEnum *all;
    uint32_t count;
    if (!JS_IsObject(sample)) return;
    if (JS_GetOwnPropertyNames(context, &all, &count, sample, JS_GPN_STRING_MASK) < 0) return;
    JSValue prototype = JS_GetPrototype(context, sample);
    /* Elements come first, and are no part of the shape. */
    int elements = list_length(context, sample);
    for (uint32_t first = elements > 0 ? elements : 0, end = first; end <= count; end++) {
        JSValue kept = JS_NewObjectProto(context, prototype);
        for (uint32_t at = first; at < end && !JS_IsException(kept); at++) {
            JSPropertyDescriptor found;
            if (JS_GetOwnProperty(context, &found, sample, all[at].atom) != 1) break;
            JS_FreeValue(context, found.value);
            int flags = found.flags & JS_PROP_C_W_E;
            JS_DefinePropertyValue(context, kept, all[at].atom, JS_NULL, flags);
        }
    }
    for (uint32_t at = 0; at < count; at++) JS_FreeAtom(context, all[at].atom);
    js_free(context, all);
    JS_FreeValue(context, prototype);
}

void make_methods(JSContext *context, const char *source, size_t length) {
    /* Bounds the memory that a large script spends on methods that it may never call. */
    enum { MOST_NAMES = 48, LONGEST_NAME = 20 };
    static const char code[] = "[Object,Array,JSON,Math,Promise,"
                               "...[String,Array,RegExp,Set,Map,Promise].map(c=>c.prototype)]";
    JSValue holders = JS_Eval(context, code, sizeof code - 1, "quell", JS_EVAL_TYPE_GLOBAL);
    JSAtom made[MOST_NAMES];
    int made_count = 0, holder_count = list_length(context, holders);
    /* From the end, because a bundle has the author's code after its packages. */
    for (const char *end = source + length, *dot; made_count < MOST_NAMES; end = dot) {
        if (!(dot = memrchr(source, '.', end - source))) break;
        const char *after = dot + 1;
        while (after < end && is_letter(*after)) after++;
        if (after == end || *after != '(' || after - dot > LONGEST_NAME) continue;
        JSAtom name = JS_NewAtomLen(context, dot + 1, after - dot - 1);
        bool is_new = name != JS_ATOM_NULL, exists = false;
        for (int at = 0; at < made_count; at++) is_new &= made[at] != name;
        for (int at = 0; is_new && at < holder_count; at++) {
            exists |= !JS_IsUninitialized(own(context, element(context, holders, at), name));
        }
        /* A holder keeps this atom alive. */
        if (exists) made[made_count++] = name;
        JS_FreeAtom(context, name);
    }
    JS_FreeValue(context, holders);
}
