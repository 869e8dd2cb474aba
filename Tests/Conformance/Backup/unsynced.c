/* A preloaded library: fsync fails with EIO on the directory that UNSYNCED names. */
#define _GNU_SOURCE
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

int fsync(int descriptor) {
    const char *path = getenv("UNSYNCED");
    struct stat named, given;
    if (path && stat(path, &named) == 0 && fstat(descriptor, &given) == 0 &&
        named.st_dev == given.st_dev && named.st_ino == given.st_ino) {
        errno = EIO;
        return -1;
    }
    return (int)syscall(SYS_fsync, descriptor);
}
