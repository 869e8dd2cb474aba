/*
 * Random bytes for the copy of Expat in the tarball (Scripts/package.sh).
 *
 * Debian's Expat salts its hash tables with arc4random_buf, which glibc has only since 2.36.
 */

#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>

__attribute__((visibility("hidden"))) void arc4random_buf(void *buffer, size_t count) {
    for (size_t done = 0; done < count;) {
        ssize_t got = getrandom((char *)buffer + done, count - done, 0);
        if (got < 0 && errno != EINTR) abort();
        if (got > 0) done += (size_t)got;
    }
}
