/* What QuickJS needs from an operating system: a heap, and a clock.
 *
 * The clock shows the time of the request, and 0 while the top level is evaluated. Local time is
 * UTC. Nothing here imports from the host, so all nodes build the same memory image.
 */
#include <errno.h>
#include <malloc.h>
#include <stdlib.h>
#include <sys/time.h>
#include <time.h>

#include "engine.h"

extern uint8_t __heap_end;

/* Set while loading: the host copies every non-zero byte of the image before each call. */
bool wipes_freed_memory;
uintptr_t heap_peak;
static JSMallocState *accounts;

/* Memory grows only when the heap needs it, because the host resets all of it before each call.
 * The host's limit makes growth fail beyond `memory_pages`. After a reset, the memory may already
 * be larger than `end`. */
void *sbrk(intptr_t bytes) {
    static uintptr_t end = (uintptr_t)&__heap_end;
    size_t present = __builtin_wasm_memory_size(0), wanted = (end + bytes + 0xffff) >> 16;
    if (bytes < 0 || (wanted > present && __builtin_wasm_memory_grow(0, wanted - present) == -1u)) {
        errno = ENOMEM;
        return (void *)-1;
    }
    end += bytes;
    return (void *)(end - bytes);
}

/* Small freed blocks, by size, because each message of a batch allocates what the last one freed.
 * They hold at most 9 KiB, and a reset empties them with the rest of memory. */
enum { SIZE_STEP = 16, SIZE_COUNT = 8, SPARES_PER_SIZE = 16 };
typedef struct Spare {
    struct Spare *next;
    uint16_t bytes, count;
} Spare;
static Spare *spares[SIZE_COUNT];

static Spare **spares_for(size_t bytes) {
    if (bytes > SIZE_STEP * SIZE_COUNT - sizeof(size_t)) return NULL;
    return &spares[(bytes + sizeof(size_t) - 1) / SIZE_STEP];
}

/* Static memory that has become free. Small blocks are cut from it first, each behind a word with
 * its size. They must never reach `free` or `realloc`, so freed ones wait in lists of their own. */
enum { LENT_SIZE_COUNT = 16 };
static struct {
    uintptr_t start, bytes;
    /* What is left of the last piece. */
    uintptr_t next, end;
    void *freed[LENT_SIZE_COUNT];
} lent;

void lend_to_heap(char *start, size_t bytes) {
    explicit_bzero(start, bytes);
    lent.next = ((uintptr_t)start + sizeof(size_t) + SIZE_STEP - 1) & -SIZE_STEP;
    lent.end = (uintptr_t)start + bytes;
    uintptr_t highest = lent.start + lent.bytes > lent.end ? lent.start + lent.bytes : lent.end;
    if (lent.bytes == 0 || (uintptr_t)start < lent.start) lent.start = (uintptr_t)start;
    lent.bytes = highest - lent.start;
}

static bool is_lent(const void *block) { return (uintptr_t)block - lent.start < lent.bytes; }

static size_t usable(const void *block) {
    return is_lent(block) ? ((const size_t *)block)[-1] : malloc_usable_size((void *)block);
}

static void *lent_block(size_t bytes) {
    if (bytes > LENT_SIZE_COUNT * SIZE_STEP - sizeof(size_t)) return NULL;
    size_t class = (bytes + sizeof(size_t) - 1) / SIZE_STEP, size = (class + 1) * SIZE_STEP;
    void **block = lent.freed[class];
    if (block) {
        lent.freed[class] = *block;
    } else if (lent.next + size <= lent.end) {
        block = (void **)lent.next;
        lent.next += size;
        ((size_t *)block)[-1] = size - sizeof(size_t);
    }
    return block;
}

static void *counted(JSMallocState *state, void *block) {
    if (!block) {
        call.ran_out_of_memory = true;
        return NULL;
    }
    size_t bytes = usable(block);
    state->malloc_count++;
    state->malloc_size += bytes + sizeof(size_t);
    if ((uintptr_t)block + bytes > heap_peak) heap_peak = (uintptr_t)block + bytes;
    return block;
}

static void *allocate(JSMallocState *state, size_t bytes) {
    accounts = state;
    void *block = lent_block(bytes);
    if (block) return counted(state, block);
    Spare **list = spares_for(bytes), *spare = list ? *list : NULL;
    if (!spare || spare->bytes < bytes) return counted(state, malloc(bytes));
    *list = spare->next;
    state->malloc_count++;
    state->malloc_size += spare->bytes + sizeof(size_t);
    return spare;
}

static void release(JSMallocState *state, void *block) {
    if (!block) return;
    size_t bytes = usable(block);
    state->malloc_count--;
    state->malloc_size -= bytes + sizeof(size_t);
    if (wipes_freed_memory) explicit_bzero(block, bytes);
    if (is_lent(block)) {
        *(void **)block = lent.freed[bytes / SIZE_STEP];
        lent.freed[bytes / SIZE_STEP] = block;
        return;
    }
    Spare **list = wipes_freed_memory ? NULL : spares_for(bytes);
    int count = list && *list ? (*list)->count : 0;
    if (!list || count == SPARES_PER_SIZE) return free(block);
    *(Spare *)block = (Spare){*list, bytes, count + 1};
    *list = block;
}

/* `realloc` extends the heap's last block only into memory that the heap has already. Otherwise it
 * copies the block, and needs room for both. Whether a growing array or string fits would then
 * depend on where a page happens to end. This enlarges the heap first. */
static void make_room_behind(void *block, size_t before, size_t bytes) {
    /* More than `malloc` keeps for itself at the end of the heap. */
    enum { MARGIN_BYTES = 128 };
    size_t room = (uintptr_t)sbrk(0) - (uintptr_t)block;
    if (bytes < before + MARGIN_BYTES || room >= bytes + MARGIN_BYTES) return;
    /* `malloc` enlarges the heap only when no gap is left that holds the piece. */
    void *volatile *pieces = NULL, *volatile *piece;
    while ((uintptr_t)pieces < (uintptr_t)block && (piece = malloc(bytes - before))) {
        *piece = (void *)pieces;
        pieces = piece;
    }
    while ((piece = pieces)) {
        pieces = *piece;
        free((void *)piece);
    }
}

static void *resize(JSMallocState *state, void *block, size_t bytes) {
    if (bytes == 0) {
        release(state, block);
        return NULL;
    }
    if (!block) return allocate(state, bytes);
    size_t before = usable(block);
    if (is_lent(block) && bytes <= before) return block;
    if ((wipes_freed_memory || is_lent(block) || spares_for(bytes)) && bytes > before) {
        void *larger = allocate(state, bytes);
        if (!larger) return NULL;
        memcpy(larger, block, before);
        release(state, block);
        return larger;
    }
    make_room_behind(block, before, bytes);
    void *moved = realloc(block, bytes);
    if (moved) {
        state->malloc_count--;
        state->malloc_size -= before + sizeof(size_t);
    }
    return counted(state, moved);
}

const JSMallocFunctions allocator = {allocate, release, resize, usable};

size_t heap_used(void) { return accounts->malloc_size; }

int gettimeofday(struct timeval *time, void *zone) {
    (void)zone;
    *time = (struct timeval){call.now_millis / 1000, call.now_millis % 1000 * 1000};
    return 0;
}

struct tm *localtime_r(const time_t *time, struct tm *parts) { return gmtime_r(time, parts); }

/* The WASI calls that libc links in. QuickJS reaches them only to print debugging output. */
#define UNSUPPORTED(name, ...) \
    int32_t __imported_wasi_snapshot_preview1_##name(__VA_ARGS__) { return ENOSYS; }
UNSUPPORTED(clock_time_get, int32_t clock, int64_t precision, int32_t result)
UNSUPPORTED(fd_close, int32_t file)
UNSUPPORTED(fd_fdstat_get, int32_t file, int32_t result)
UNSUPPORTED(fd_seek, int32_t file, int64_t offset, int32_t whence, int32_t result)
UNSUPPORTED(fd_write, int32_t file, int32_t parts, int32_t count, int32_t result)
