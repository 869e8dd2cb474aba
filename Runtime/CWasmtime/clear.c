/* Zeros where there are none yet. A call writes a few hundred bytes of its 64 KiB, and reading the
 * rest takes half the time of writing it. In C, since Swift cannot choose vectors by processor.
 */
#include "cwasmtime.h"

#include <string.h>

typedef uint64_t line __attribute__((vector_size(64), aligned(1), may_alias));

/* The loader chooses a clone before ThreadSanitizer is ready. */
#if defined(__x86_64__) && !__has_feature(thread_sanitizer)
__attribute__((target_clones("avx512f", "avx2", "default")))
#endif
static void clear(uint8_t *memory, size_t bytes) {
    for (size_t at = 0; at < bytes; at += 8 * sizeof(line)) {
        const line *lines = (const line *)(memory + at);
        line any = lines[0] | lines[1] | lines[2] | lines[3] | lines[4] | lines[5] | lines[6] |
                   lines[7];
        if (__builtin_reduce_or(any)) memset(memory + at, 0, 8 * sizeof(line));
    }
}

void quell_clear_memory(uint8_t *memory, size_t bytes) { clear(memory, bytes); }
