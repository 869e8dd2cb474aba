// Linked into the programs of Scripts/sanitize.sh, so that Quell's sources need no special case.
//
// The sanitizers' options are compiled in, because Quell starts its nodes and child processes with
// an empty environment. Each `__wrap_` function replaces the function of that name (`ld --wrap`).
// This file is not instrumented, because a sanitizer calls some of them before it is ready.

#include <lmdb.h>
#include <sys/mman.h>
#include <sys/resource.h>

// Every process writes its reports to a file of its own in REPORTS. Wasmtime and LMDB's readers
// handle some faults themselves, so Quell's signal handlers stay in place.
#define COMMON "log_path=" REPORTS "/report:external_symbolizer_path=" SYMBOLIZER

// Leaks are not reported: a process exits without freeing what its threads still hold.
const char *__asan_default_options(void) { return COMMON ":detect_leaks=0"; }

// The process continues and keeps its exit code, so that one run finds every race.
const char *__tsan_default_options(void) { return COMMON ":exitcode=0"; }

// All empty arrays share one object, and Swift's library stores a count of 0 in it whenever it
// creates an array with no capacity. The count is always 0, so no thread can read another value.
const char *__tsan_default_suppressions(void) { return "race:^_swiftEmptyArrayStorage$"; }

// A sanitizer reserves terabytes of address space, so a child process could not allocate anything
// after limiting its own.
int __real_setrlimit(int resource, const struct rlimit *limit);
int __wrap_setrlimit(int resource, const struct rlimit *limit) {
    return resource == RLIMIT_AS ? 0 : __real_setrlimit(resource, limit);
}

// ThreadSanitizer leaves the program too little address space for maps of 512 GiB.
static const size_t map_bytes = 4ul << 30;
int __real_mdb_env_set_mapsize(MDB_env *env, size_t bytes);
int __wrap_mdb_env_set_mapsize(MDB_env *env, size_t bytes) {
    return __real_mdb_env_set_mapsize(env, bytes < map_bytes ? bytes : map_bytes);
}

// The engine's probe reserves as much as its parent has taken, which includes those terabytes.
void *__real_mmap(void *at, size_t bytes, int protection, int flags, int file, off_t offset);
void *__wrap_mmap(void *at, size_t bytes, int protection, int flags, int file, off_t offset) {
    if (protection == PROT_NONE && bytes > 1ul << 40) bytes = map_bytes;
    return __real_mmap(at, bytes, protection, flags, file, offset);
}

#ifdef SANITIZE_THREAD
#include <sanitizer/tsan_interface.h>

// A contended `Synchronization.Mutex` locks and unlocks inside Swift's library, which is not
// instrumented. These tell ThreadSanitizer about it; otherwise each such lock looks like a race.
#define SWIFT __attribute__((swiftcall))
#define SELF __attribute__((swift_context))
#define MUTEX(prefix, name) __asm__(prefix "$s15Synchronization12_MutexHandleV" name)

SWIFT void real_lock(unsigned thread, SELF void *mutex) MUTEX("__real_", "9_lockSlowyys6UInt32VF");
SWIFT void lock(unsigned thread, SELF void *mutex) MUTEX("__wrap_", "9_lockSlowyys6UInt32VF");
SWIFT void lock(unsigned thread, SELF void *mutex) {
    real_lock(thread, mutex);
    __tsan_acquire(mutex);
}

SWIFT void real_unlock(SELF void *mutex) MUTEX("__real_", "11_unlockSlowyyF");
SWIFT void unlock(SELF void *mutex) MUTEX("__wrap_", "11_unlockSlowyyF");
SWIFT void unlock(SELF void *mutex) {
    __tsan_release(mutex);
    real_unlock(mutex);
}
#endif
