/* A rule that denies the addresses that begin with `forbidden000`; see Docs/reference/abi.md.
 *
 * A node loads it in milliseconds, so that six nodes and many deploys need little CPU time.
 */
static unsigned char in[17408], out[512];
static unsigned places[8];
static const volatile char prefix[] = "forbidden000"; /* each version edits these bytes */

__attribute__((export_name("quell_abi"))) int abi(void) { return 1 << 16; }

__attribute__((export_name("quell_io"))) unsigned *io(void) {
    places[0] = (unsigned)in, places[1] = sizeof in;
    places[2] = (unsigned)out, places[3] = sizeof out;
    return places;
}

__attribute__((export_name("quell_handle"))) int handle(int kind, int length) {
    int count = in[44] | in[45] << 8;
    for (int item = 0; item < count; item++) {
        const unsigned char *at = in + 64 + 32 * item, *address = in + (at[28] | at[29] << 8);
        int same = 0;
        while (prefix[same] && address[same] == prefix[same]) same++;
        out[item] = prefix[same] ? 1 : 2;
    }
    return count;
}
