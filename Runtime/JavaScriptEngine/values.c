/* Reads and makes plain values through quickjs.h.
 *
 * No function here runs a script's code. A borrowed value therefore stays valid until the caller
 * lets a script run: a getter or a `toString` could free it.
 */
#include "engine.h"

static JSClassID object_class, array_class, buffer_class, bytes_class;
static JSAtom length_name;

static JSClassID class_of(JSContext *context, JSValue sample) {
    JSClassID id = JS_GetClassID(sample);
    JS_FreeValue(context, sample);
    return id;
}

void prepare_values(JSContext *context) {
    object_class = class_of(context, JS_NewObject(context));
    array_class = class_of(context, JS_NewArray(context));
    buffer_class = class_of(context, JS_NewArrayBufferCopy(context, (const uint8_t *)"", 0));
    bytes_class = class_of(context, new_bytes(context, (const uint8_t *)"", 0));
    length_name = JS_NewAtom(context, "length");
}

JSValueConst own(JSContext *context, JSValueConst object, JSAtom name) {
    JSPropertyDescriptor found;
    if (JS_GetOwnProperty(context, &found, object, name) != 1) return JS_UNINITIALIZED;
    JS_FreeValue(context, found.value);
    if (!(found.flags & JS_PROP_GETSET)) return found.value;
    JS_FreeValue(context, found.getter);
    JS_FreeValue(context, found.setter);
    return JS_UNINITIALIZED;
}

int list_length(JSContext *context, JSValueConst list) {
    if (JS_GetClassID(list) != array_class) return -1;
    JSValueConst length = own(context, list, length_name);
    return JS_VALUE_GET_TAG(length) == JS_TAG_INT ? JS_VALUE_GET_INT(length) : -1;
}

JSValueConst element(JSContext *context, JSValueConst list, int at) {
    JSAtom name = JS_NewAtomUInt32(context, at);
    JSValueConst value = own(context, list, name);
    JS_FreeAtom(context, name);
    return value;
}

bool is_ordinary(JSValueConst value) { return JS_GetClassID(value) == object_class; }

bool has_prototype(JSContext *context, JSValueConst value, JSValueConst prototype) {
    if (!is_ordinary(value)) return false;
    JSValue found = JS_GetPrototype(context, value);
    bool is_same = JS_IsObject(found) && JS_VALUE_GET_PTR(found) == JS_VALUE_GET_PTR(prototype);
    JS_FreeValue(context, found);
    return is_same;
}

int entries(JSContext *context, JSValueConst object, Entry *into, int most) {
    JSPropertyEnum *all;
    uint32_t count;
    int flags = JS_GPN_STRING_MASK | JS_GPN_SYMBOL_MASK | JS_GPN_SET_ENUM;
    if (JS_GetOwnPropertyNames(context, &all, &count, object, flags) < 0) return -1;
    bool is_plain = count <= most;
    for (uint32_t at = 0; at < count; at++) {
        if (is_plain) into[at] = (Entry){all[at].atom, own(context, object, all[at].atom)};
        is_plain = is_plain && all[at].is_enumerable && !JS_IsUninitialized(into[at].value);
        JS_FreeAtom(context, all[at].atom);
    }
    js_free(context, all);
    return is_plain ? count : -1;
}

Text short_text(JSContext *context, JSValueConst value, int most) {
    if (!JS_IsString(value)) return (Text){context};
    JSValue length = JS_GetProperty(context, value, length_name);
    return JS_VALUE_GET_INT(length) > most ? (Text){context} : text_of(context, value);
}

const uint8_t *viewed_bytes(JSContext *context, JSValueConst value, size_t *length) {
    size_t offset, total;
    JSValue buffer = JS_GetTypedArrayBuffer(context, value, &offset, length, NULL);
    if (JS_IsException(buffer)) return NULL;
    const uint8_t *bytes = JS_GetArrayBuffer(context, &total, buffer);
    JS_FreeValue(context, buffer);
    return bytes ? bytes + offset : NULL;
}

const uint8_t *plain_bytes(JSContext *context, JSValueConst value, size_t *length) {
    JSClassID id = JS_GetClassID(value);
    if (id == buffer_class) return JS_GetArrayBuffer(context, length, value);
    return id == bytes_class ? viewed_bytes(context, value, length) : NULL;
}

const uint8_t *required_bytes(JSContext *context, JSValueConst value, size_t *length) {
    const uint8_t *bytes = plain_bytes(context, value, length);
    if (!bytes) JS_ThrowTypeError(context, "expected an ArrayBuffer or a typed array");
    return bytes;
}

JSValue new_bytes(JSContext *context, const uint8_t *bytes, size_t length) {
    JSValue given[] = {JS_NewArrayBufferCopy(context, bytes, length), JS_UNDEFINED, JS_UNDEFINED};
    if (JS_IsException(given[0])) return JS_EXCEPTION;
    JSValue made = JS_NewTypedArray(context, 3, given, JS_TYPED_ARRAY_UINT8);
    JS_FreeValue(context, given[0]);
    return made;
}

JSValue with(JSContext *context, JSValue object, JSAtom name, JSValue value) {
    if (JS_IsException(object) || JS_IsException(value)) JS_FreeValue(context, value);
    else if (JS_DefinePropertyValue(context, object, name, value, JS_PROP_C_W_E) > 0) return object;
    JS_FreeValue(context, object);
    return JS_EXCEPTION;
}

JSValue with_element(JSContext *context, JSValue list, int at, JSValue value) {
    /* The atom of such a number needs no memory, and so no JS_FreeAtom. */
    return with(context, list, JS_NewAtomUInt32(context, at), value);
}

JSValue new_pair(JSContext *context, JSValue name, JSValue value) {
    return with_element(context, with_element(context, JS_NewArray(context), 0, name), 1, value);
}
