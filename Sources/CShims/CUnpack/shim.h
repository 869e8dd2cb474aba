/* libzip, Expat and zlib, for lists in archives and workbooks. */
#include <expat.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <zip.h>
#include <zlib.h>

/* Copies the first bytes of a pipe without consuming them. Returns their number. */
static inline long quell_peek(int descriptor, void *bytes, size_t count) {
    int copy[2];
    if (pipe(copy)) return 0;
    long found = syscall(SYS_tee, descriptor, copy[1], count, 0);
    if (found > 0) found = read(copy[0], bytes, count);
    close(copy[0]);
    close(copy[1]);
    return found;
}
