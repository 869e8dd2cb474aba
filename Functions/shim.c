/* What a guest needs beneath Embedded Swift: a window, an arena, four functions of memory, and what
 * `print`, `Set` and products of 64 bits call. What a guest does not use is not linked.
 *
 * One 64 KiB page holds all of it: stack (8 KiB, first, so that overflow traps), constants, the
 * window and the arena up to the page's end. The arena only grows during a call and is reset before
 * the next one; free does nothing. That is sound because handlers keep nothing between calls: they
 * have no stored globals that own memory (Words.swift says why its strings are computed).
 * The sizes are those of Sources/FunctionKit/Limits.swift, or what a manifest asks for on top.
 */
typedef unsigned char byte;
typedef unsigned long size;

#ifndef IN_BYTES
#define IN_BYTES 17408
#endif
#ifndef OUT_BYTES
#define OUT_BYTES 16384
#endif

extern byte __heap_base;

static byte window_in[IN_BYTES] __attribute__((aligned(16)));
static byte window_out[OUT_BYTES] __attribute__((aligned(16)));
static byte *arena_next;

static struct {
    unsigned in, in_capacity, out, out_capacity, arena_low, arena_high, arena_used, zero;
} place;

/* Abi.version of FunctionKit, whose modules have no object file that could export it. */
__attribute__((export_name("quell_abi"))) int quell_abi(void) { return 1 << 16; }

__attribute__((export_name("quell_io"))) int quell_io(void) {
    place.in = (unsigned)(size)window_in;
    place.in_capacity = IN_BYTES;
    place.out = (unsigned)(size)window_out;
    place.out_capacity = OUT_BYTES;
    place.arena_low = (unsigned)(size)&__heap_base;
    place.arena_high = (unsigned)(__builtin_wasm_memory_size(0) << 16);
    /* The arena only grows during a call: its end now is the call's peak. */
    place.arena_used = (unsigned)(size)arena_next;
    return (int)(size)&place;
}

byte *quell_window(void) { return window_in; }
byte *quell_window_out(void) { return window_out; }
int quell_window_out_bytes(void) { return OUT_BYTES; }
void quell_arena_reset(void) { arena_next = &__heap_base; }

/* A full arena traps: the host sees it, discards the instance and falls back. */
static void *take(size alignment, size count) {
    byte *start = arena_next ? arena_next : &__heap_base;
    size at = ((size)start + alignment - 1) & ~(alignment - 1);
    size end = __builtin_wasm_memory_size(0) << 16;
    if (at > end || count > end - at) __builtin_trap();
    arena_next = (byte *)(at + count);
    return (void *)at;
}

void *malloc(size count) { return take(16, count); }
void free(void *pointer) { (void)pointer; }

int posix_memalign(void **out, size alignment, size count) {
    *out = take(alignment < 16 ? 16 : alignment, count);
    return 0;
}

void *memcpy(void *to, const void *from, size count) {
    byte *t = to;
    const byte *f = from;
    while (count--) *t++ = *f++;
    return to;
}

void *memmove(void *to, const void *from, size count) {
    byte *t = to;
    const byte *f = from;
    if (t < f) return memcpy(to, from, count);
    while (count--) t[count] = f[count];
    return to;
}

void *memset(void *to, int value, size count) {
    byte *t = to;
    while (count--) *t++ = (byte)value;
    return to;
}

int memcmp(const void *a, const void *b, size count) {
    const byte *x = a, *y = b;
    for (; count; count--, x++, y++) if (*x != *y) return *x - *y;
    return 0;
}

/* The host's own; only guests that log import it. */
__attribute__((import_module("quell1"), import_name("log"))) int host_log(int, const byte *, int);
int quell_log(int level, const byte *text, int count) { return host_log(level, text, count); }

/* Likewise for guests that use SecureHash. */
__attribute__((import_module("quell1"), import_name("digest")))
int host_digest(int, const byte *, int, byte *);
int quell_digest(int algorithm, const byte *bytes, int count, byte *out) {
    return host_digest(algorithm, bytes, count, out);
}
__attribute__((import_module("quell1"), import_name("hmac")))
int host_hmac(int, const byte *, int, const byte *, int, byte *);
int quell_hmac(int algorithm, const byte *key, int key_count, const byte *bytes, int count,
               byte *out) {
    return host_hmac(algorithm, key, key_count, bytes, count, out);
}

/* Likewise for guests that use SignatureAlgorithm. */
__attribute__((import_module("quell1"), import_name("verify")))
int host_verify(int, const byte *, int, const byte *, int, const byte *, int);
int quell_verify(int algorithm, const byte *key, int key_count, const byte *signature,
                 int signature_count, const byte *bytes, int count) {
    return host_verify(algorithm, key, key_count, signature, signature_count, bytes, count);
}

/* Likewise for guests that use LookupTable. */
__attribute__((import_module("quell1"), import_name("lookup")))
int host_lookup(const byte *, int, const byte *, int, byte *, int);
int quell_lookup(const byte *name, int name_count, const byte *key, int count, byte *value,
                 int capacity) {
    return host_lookup(name, name_count, key, count, value, capacity);
}

/* `print` writes lines of the function's log, a long one in parts. */
int putchar(int character) {
    static byte line[256];
    static int count;
    if (character != '\n') line[count++] = (byte)character;
    if (character == '\n' || count == sizeof line) {
        host_log(1, line, count);
        count = 0;
    }
    return character;
}

/* Seeds of Set and Dictionary: the same in every call, so that no answer depends on chance. Whoever
 * sends keys that collide has a call of his own run into its deadline. */
void arc4random_buf(void *to, size count) { memset(to, 0x51, count); }

/* Products of 128 bits, with which 64-bit ones are checked for overflow: in four parts, as a
 * compiler turns anything simpler into a call of this function. */
typedef unsigned long long word;
typedef union { __int128 whole; struct { word low, high; } half; } wide;

__int128 __multi3(__int128 a, __int128 b) {
    wide x = {a}, y = {b}, product;
    word x0 = x.half.low & 0xffffffff, x1 = x.half.low >> 32;
    word y0 = y.half.low & 0xffffffff, y1 = y.half.low >> 32;
    word middle = x1 * y0 + (x0 * y0 >> 32);
    word other = x0 * y1 + (middle & 0xffffffff);
    product.half.low = x.half.low * y.half.low;
    product.half.high = x1 * y1 + (middle >> 32) + (other >> 32)
        + x.half.high * y.half.low + x.half.low * y.half.high;
    return product.whole;
}
