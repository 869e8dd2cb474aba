/* The methods `has` and `get` of a lookup table. A rule calls them for each message, so they are
 * written in C, and copy a key only to join the parts of an address.
 */
#include "engine.h"

__attribute__((import_module("quell1"), import_name("lookup")))
int host_lookup(const char *, int, const char *, int, char *, int);

enum { ABSENT = -1, NO_SUCH_TABLE = -2, NO_VALUES = -3 };
enum { ADDRESS_BYTES = 1024, VALUE_BYTES = 1024 };
static JSAtom parts[2];

/* Joins `{local, domain}`. Returns the length, or -1 after an exception. */
static int joined(JSContext *context, JSValueConst address, char *text) {
    size_t total = 0;
    for (int at = 0; at < 2; at++) {
        JSValue part =
            JS_IsObject(address) ? JS_GetProperty(context, address, parts[at]) : JS_UNDEFINED;
        if (JS_IsException(part)) return -1;
        if (!JS_IsString(part)) {
            JS_FreeValue(context, part);
            JS_ThrowTypeError(context, "a table's key must be a string or message.address");
            return -1;
        }
        size_t count;
        const char *bytes = JS_ToCStringLen(context, &count, part);
        JS_FreeValue(context, part);
        if (!bytes) return -1;
        /* What is cut is still too long for an address. */
        if (count >= ADDRESS_BYTES / 2) count = ADDRESS_BYTES / 2 - 1;
        memcpy(text + total, bytes, count);
        JS_FreeCString(context, bytes);
        total += count;
        if (at == 0) text[total++] = '@';
    }
    return total;
}

/* `data` holds the table's name. */
static JSValue query(
    JSContext *context, JSValueConst self, int count, JSValueConst *arguments, int wants_value,
    JSValue *data
) {
    char address[ADDRESS_BYTES], value[VALUE_BYTES];
    const char *key = address;
    size_t key_length, name_length;
    if (JS_IsString(arguments[0])) {
        if (!(key = JS_ToCStringLen(context, &key_length, arguments[0]))) return JS_EXCEPTION;
    } else {
        int length = joined(context, arguments[0], address);
        if (length < 0) return JS_EXCEPTION;
        key_length = length;
    }
    const char *name = JS_ToCStringLen(context, &name_length, data[0]);
    JSValue result = JS_EXCEPTION;
    if (name) {
        int capacity = wants_value ? sizeof value : 0;
        int length = host_lookup(name, name_length, key, key_length, value, capacity);
        if (length == NO_SUCH_TABLE) {
            JS_ThrowRangeError(context, "function.yaml has no table named \"%s\"", name);
        } else if (length == NO_VALUES) {
            JS_ThrowTypeError(context, "the table \"%s\" has no `value` in function.yaml", name);
        } else if (!wants_value) {
            result = JS_NewBool(context, length != ABSENT);
        } else {
            result = length == ABSENT ? JS_UNDEFINED : JS_NewStringLen(context, value, length);
        }
        JS_FreeCString(context, name);
    }
    if (key != address) JS_FreeCString(context, key);
    return result;
}

/* tableMethod(name, wantsValue): `get` or `has` for one table. */
JSValue table_method(JSContext *context, JSValueConst self, int count, JSValueConst *arguments) {
    if (!parts[0]) parts[0] = JS_NewAtom(context, "local");
    if (!parts[1]) parts[1] = JS_NewAtom(context, "domain");
    return JS_NewCFunctionData(context, query, 1, JS_ToBool(context, arguments[1]), 1, arguments);
}
