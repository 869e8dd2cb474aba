/* An HTTP function that computes for 10 to 20 ms and responds with an empty 200. */
static unsigned char in[17408], out[512];
static unsigned places[8];

__attribute__((export_name("quell_abi"))) int abi(void) { return 1 << 16; }

__attribute__((export_name("quell_io"))) unsigned *io(void) {
    places[0] = (unsigned)in, places[1] = sizeof in;
    places[2] = (unsigned)out, places[3] = sizeof out;
    return places;
}

__attribute__((export_name("quell_handle"))) int handle(int kind, int length) {
    static volatile unsigned sum;
    for (unsigned step = 0; step < 1000000; step++) sum = (sum * 31 + step) % 1000003;
    static const volatile char fields[] = "\1\0\0\0\12\0\0\0text/plain\2\0\0\0\0\0\0";
    out[0] = 200, out[16] = 2;
    for (unsigned at = 0; at < sizeof fields; at++) out[32 + at] = fields[at];
    return 32 + sizeof fields;
}
