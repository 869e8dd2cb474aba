/* Counts a process's allocations in the first 8 bytes of the file that ALLOCATIONS names. */
#include <fcntl.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

void *__libc_malloc(size_t bytes);
void *__libc_calloc(size_t count, size_t bytes);
void *__libc_realloc(void *old, size_t bytes);
void *__libc_memalign(size_t alignment, size_t bytes);

static atomic_long early;
static atomic_long *total = &early;

__attribute__((constructor)) static void map_counter(void) {
    int file = open(getenv("ALLOCATIONS"), O_RDWR);
    total = mmap(NULL, sizeof *total, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    close(file);
}

void *malloc(size_t bytes) { return ++*total, __libc_malloc(bytes); }
void *calloc(size_t count, size_t bytes) { return ++*total, __libc_calloc(count, bytes); }
void *realloc(void *old, size_t bytes) { return ++*total, __libc_realloc(old, bytes); }

int posix_memalign(void **found, size_t alignment, size_t bytes) {
    ++*total;
    return (*found = __libc_memalign(alignment, bytes)) ? 0 : 12;
}
