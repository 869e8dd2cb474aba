/* Linked into the quick build with `--wrap` (Scripts/quick.sh).
 *
 * In a debug build, swift-argument-parser validates a type's options whenever it reads them, and
 * reads the nested option groups again for each validator. That takes up to a second for a command.
 * With this wrapper, each thread validates each type once.
 */
#define VALIDATE "$s14ArgumentParser17ParsableArgumentsPAAE9_validate6parentyAA8InputKeyVSg_tKFZ"
/* `ParsableArguments._validate(parent:)`: three words of the parent, the type and its witnesses. */
#define PARAMETERS void *a, void *b, void *c, void *d, void *e, \
    void *type __attribute__((swift_context)), void **error __attribute__((swift_error_result))

__attribute__((swiftcall, weak)) void validate(PARAMETERS) __asm__("__real_" VALIDATE);
__attribute__((swiftcall)) void validate_once(PARAMETERS) __asm__("__wrap_" VALIDATE);

__attribute__((swiftcall)) void validate_once(PARAMETERS) {
    enum { CAPACITY = 512 };
    static _Thread_local void *seen[CAPACITY];
    static _Thread_local int count;
    for (int at = 0; at < count; at++) if (seen[at] == type) return;
    if (count < CAPACITY) seen[count++] = type;
    validate(a, b, c, d, e, type, error);
}
