/* A library for LD_PRELOAD that makes each flush take FLUSH_MICROS longer. With the data in memory,
   each process then behaves as if it had a disk of its own. own_disks.py compiles it. */

#define _GNU_SOURCE
#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>

int fsync(int file) {
    usleep(FLUSH_MICROS);
    return syscall(SYS_fsync, file);
}

int fdatasync(int file) {
    usleep(FLUSH_MICROS);
    return syscall(SYS_fdatasync, file);
}

/* Quell's log and LMDB also flush by writing to a file that is open with O_DSYNC. */
ssize_t pwrite(int file, const void *bytes, size_t count, off_t offset) {
    if (fcntl(file, F_GETFL) & O_DSYNC) usleep(FLUSH_MICROS);
    return syscall(SYS_pwrite64, file, bytes, count, offset);
}

ssize_t pwrite64(int file, const void *bytes, size_t count, off64_t offset) {
    return pwrite(file, bytes, count, offset);
}
