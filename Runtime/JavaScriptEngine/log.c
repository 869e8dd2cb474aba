/* Passes a script's log lines to the host, which names the author's file and line in them
 * (`Script.logLine` in Runtime/FunctionHost).
 */
#include "engine.h"

IMPORT(log)(int, const char *, int);

enum { LINE_BYTES = 256, SEARCHED_VALUES = 16, SEARCHED_DEPTH = 2 };

/* Borrows the stack of the first error in a value, as in `[error]` or `["failed", { error }]`. */
static JSValueConst stack_in(JSContext *context, JSValueConst value, int depth) {
    if (JS_IsError(context, value)) {
        JSAtom name = JS_NewAtom(context, "stack");
        JSValueConst stack = own(context, value, name);
        JS_FreeAtom(context, name);
        return stack;
    }
    if (depth > SEARCHED_DEPTH) return JS_UNDEFINED;
    Entry found[SEARCHED_VALUES];
    bool is_object = is_ordinary(value);
    int count =
        is_object ? entries(context, value, found, SEARCHED_VALUES) : list_length(context, value);
    for (int at = 0; at < count && at < SEARCHED_VALUES; at++) {
        JSValueConst part = is_object ? found[at].value : element(context, value, at);
        JSValueConst stack = stack_in(context, part, depth + 1);
        if (JS_IsString(stack)) return stack;
    }
    return JS_UNDEFINED;
}

/* log(level, text, values). The host traps a guest that goes on after a refusal, so this stops at
 * the first one. */
NATIVE(write_log) {
    if (!call.may_log) return JS_UNDEFINED;
    TEXT text = text_of(context, arguments[1]);
    if (!text.bytes) return JS_EXCEPTION;
    /* The host reads only memory that an instance starts with, such as the stack. */
    char line[LINE_BYTES];
    size_t length = text.length;
    if (length > sizeof line) {
        for (length = sizeof line; (text.bytes[length] & 0xc0) == 0x80;) length--;
    }
    memcpy(line, text.bytes, length);
    /* The report is in use if an uncaught exception's own `toString` logs. */
    bool may_report = !report[0];
    if (may_report) {
        JSValueConst stack = stack_in(context, arguments[2], 0);
        /* A stack that was logged as text may lose its positions when the line is cut. */
        if (JS_IsString(stack)) add_frames(stack);
        else if (length < text.length) add_frames(arguments[1]);
    }
    if (host_log(JS_VALUE_GET_INT(arguments[0]), line, length) != 0) call.may_log = false;
    if (may_report) report[0] = 0;
    return JS_UNDEFINED;
}
