// An HTTP function that responds to /f/hello/NAME with a greeting.
//
// Docs/functions/swift.md has the build command.

typedef unsigned char u8;
typedef unsigned int u32;

static u8 in[17408], out[16384]; /* request and response buffers */
static u32 place[8];

__attribute__((export_name("quell_abi"))) int quell_abi(void) { return 1 << 16; }

__attribute__((export_name("quell_io"))) int quell_io(void) {
    place[0] = (u32)in, place[1] = sizeof in, place[2] = (u32)out, place[3] = sizeof out;
    return (int)place;
}

static u32 number(const u8 *at) { return at[0] | at[1] << 8 | at[2] << 16 | (u32)at[3] << 24; }

static u8 *write(u8 *to, const void *bytes, u32 count) {
    for (u32 i = 0; i < count; i++) to[i] = ((const u8 *)bytes)[i];
    return to + count;
}

static u8 *field(u8 *to, u32 tag, const void *bytes, u32 count) {
    return write(write(write(to, &tag, 4), &count, 4), bytes, count);
}

/* Handles /f/hello/NAME. */
__attribute__((export_name("quell_handle"))) int quell_handle(int kind, int length) {
    const u8 *at = in + 64, *name = at;
    u32 count = 0, status = 200, fields = 2;
    for (u32 left = number(in + 44); left > 0; left--) {
        if (at[0] == 2) name = at + 8, count = number(at + 4); /* 2: the path */
        at += 8 + number(at + 4);
    }
    if (kind != 3 || length < 64 || count > 1024) return -1;
    u8 body[1040], *end = write(write(write(body, "Hello, ", 7), name, count), "!\n", 2);
    for (int i = 0; i < 32; i++) out[i] = 0;
    write(out, &status, 2);
    write(out + 16, &fields, 4);
    end = field(field(out + 32, 1, "text/plain", 10), 2, body, end - body);
    return end - out;
}
