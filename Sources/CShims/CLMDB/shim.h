/* LMDB 0.9.24 (Debian liblmdb-dev), the five calls of Linux that the Glibc module leaves out, the
   flag that it hides, and the few instructions that Swift cannot say. Storage is the only importer.
 */
#include <fcntl.h>
#include <linux/stat.h>
#include <lmdb.h>
#include <malloc.h>
#include <stdint.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "batch_search.h"

/* Like stat, but only for the inode number and the size. Since Linux 6.13, reading a file's times
 * makes its next write update the inode. */
static inline int quell_stat_without_times(const char *path, struct stat *about) {
    struct statx found;
    if (syscall(SYS_statx, AT_FDCWD, path, 0, STATX_INO | STATX_SIZE, &found) != 0) {
        return stat(path, about);
    }
    about->st_ino = found.stx_ino;
    about->st_size = (off_t)found.stx_size;
    return 0;
}

/* O_DIRECT, whose value differs between processors. */
static const int quell_o_direct = __O_DIRECT;

/* Asks for a cache line, and goes on. */
static inline void quell_prefetch(const void *line) { __builtin_prefetch(line); }

/* The same, into the second level of the cache, which waits for more lines at once. */
static inline void quell_prefetch_many(const void *line) { __builtin_prefetch(line, 0, 2); }

/* A bit for each of the 16 words of an aligned cache line whose bits under `mask` are `wanted`.
   Others may write meanwhile: each word is read whole, and never older than in the call before. */
static inline uint16_t quell_words_like(const void *line, uint32_t mask, uint32_t wanted) {
    typedef uint32_t words __attribute__((ext_vector_type(16), may_alias));
    typedef _Bool bits __attribute__((ext_vector_type(16)));
    bits found = __builtin_convertvector((*(const volatile words *)line & mask) == wanted, bits);
    uint16_t number;
    memcpy(&number, &found, sizeof number);
    return number;
}

static inline int quell_note_snapshot(const char *line, void *found) {
    size_t length = strlen(line);
    if (length > 1 && line[length - 2] >= '0' && line[length - 2] <= '9') *(int *)found = 1;
    return 0;
}

/* Whether a reader is in a snapshot. mdb_reader_list is the only way to the table of readers: a
   line for each, which ends in the id of its transaction, or in a dash while it is reset. */
static inline int quell_has_snapshots(MDB_env *environment) {
    int found = 0;
    return mdb_reader_list(environment, quell_note_snapshot, &found) < 0 || found;
}

/* A number that rises when this process reads from a disk. Not every file system counts blocks. */
static inline long quell_disk_reads(void) {
    struct rusage usage;
    return getrusage(RUSAGE_SELF, &usage) == 0 ? usage.ru_inblock + usage.ru_majflt : 0;
}

/* Gives madvise(2) for the whole map of a reader, if the table has a key. LMDB does not tell where
   the map lies, but a key lies in a page of it, and a page begins with its number. */
static inline void quell_advise_map(MDB_txn *reader, MDB_dbi table, int advice) {
    MDB_cursor *cursor;
    MDB_val key, value;
    MDB_stat about;
    MDB_envinfo map;
    if (mdb_stat(reader, table, &about) != 0 || about.ms_psize != (unsigned)getpagesize()) return;
    if (mdb_env_info(mdb_txn_env(reader), &map) != 0) return;
    if (mdb_cursor_open(reader, table, &cursor) != 0) return;
    if (mdb_cursor_get(cursor, &key, &value, MDB_FIRST) == 0) {
        madvise((void *)quell_map_start(key.mv_data, about.ms_psize), map.me_mapsize, advice);
    }
    mdb_cursor_close(cursor);
}

/* Which file this is: its inode and, where the file system knows it, when that was made; 0 or -1.
   See statx(2). By number, because glibc declares it only under _GNU_SOURCE, with which types would
   differ from those of the Glibc module. */
static inline int quell_file_birth(const char *path, uint64_t *inode, uint64_t *nanoseconds) {
    struct statx about;
    if (syscall(SYS_statx, AT_FDCWD, path, 0, STATX_INO | STATX_BTIME, &about) != 0) return -1;
    *inode = about.stx_ino;
    *nanoseconds = about.stx_mask & STATX_BTIME
        ? (uint64_t)about.stx_btime.tv_sec * 1000000000u + about.stx_btime.tv_nsec : 0;
    return 0;
}
