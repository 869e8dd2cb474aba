/* Makes objects of the library's classes without running their constructors.
 *
 * The library passes one new object of each class. Such a model gives the prototype, the order of
 * the properties and their first values, so the classes stay defined in TypeScript alone.
 */
#include "engine.h"

enum { MOST_PROPERTIES = 10 };
static struct {
    JSValue object, prototype;
    int count;
    Entry properties[MOST_PROPERTIES];
} models[MODEL_COUNT];
PropertyNames names;

/* setModels(objects), in the order of `Model`. */
NATIVE(set_models) {
    for (int at = 0; at < MODEL_COUNT; at++) {
        /* Never freed, because its properties are borrowed. */
        JSValue model = models[at].object = JS_GetPropertyUint32(context, arguments[0], at);
        models[at].prototype = JS_GetPrototype(context, model);
        models[at].count = entries(context, model, models[at].properties, MOST_PROPERTIES);
        if (models[at].count < 0) return JS_ThrowInternalError(context, "a model is not plain");
    }
#define FIND(name) names.name = JS_NewAtom(context, #name);
    EACH_PROPERTY_NAME(FIND)
    return JS_UNDEFINED;
}

void keep_model_shapes(JSContext *context) {
    for (int at = 0; at < MODEL_COUNT; at++) keep_shapes(context, models[at].object);
}

bool is_a(JSContext *context, JSValueConst value, Model model) {
    return has_prototype(context, value, models[model].prototype);
}

JSValue new_like(JSContext *context, Model model, const Entry *given) {
    JSValue made = JS_NewObjectProto(context, models[model].prototype);
    for (int at = 0; at < models[model].count; at++) {
        const Entry *usual = &models[model].properties[at], *found = given;
        while (found->name && found->name != usual->name) found++;
        JSValue value = found->name ? found->value : JS_DupValue(context, usual->value);
        made = with(context, made, usual->name, value);
    }
    return made;
}
