/* Notes which pages of an instance's memory are written, so that a reset restores only those.
 *
 * Watched pages are read-only. The first write to one, by the guest or by the host, faults, and the
 * handler notes the page before it makes it writable. So a page is noted or unchanged, and the
 * processor enforces that. A fault that misses this handler ends the call or the process, and
 * writes nothing. In C, because a signal handler must neither allocate nor lock.
 */
#include "cwasmtime.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

/* The largest memory, 16 MiB, in the smallest pages. */
enum { MOST_PAGES = 4096 };

struct quell_written {
    uint8_t *base;
    /* The watched pages; 0 while none are. */
    size_t pages;
    /* This memory's share of `all_runs`, and its faults in the current call. */
    int runs, faults;
    /* One more, so that the last page has a neighbour. */
    uint8_t is_noted[MOST_PAGES + 1];
};

/* The memory that this thread may write to. This model never allocates on first use. */
static _Thread_local __attribute__((tls_model("initial-exec"))) quell_written *current;
static atomic_int all_runs;
static int page_shift;
static struct sigaction wasmtimes;

static bool protect(const quell_written *it, size_t first, size_t end, int access) {
    return mprotect(it->base + (first << page_shift), (end - first) << page_shift, access) == 0;
}

static bool add_runs(quell_written *it, int count) {
    it->runs += count;
    return (all_runs += count) <= QUELL_WRITTEN_RUNS;
}

/* The first watched page from `page` on that is noted, or is not; `pages` if there is none. */
static size_t find(const quell_written *it, size_t page, bool is_noted) {
    const uint8_t *found = memchr(it->is_noted + page, is_noted, it->pages - page);
    return found ? (size_t)(found - it->is_noted) : it->pages;
}

void quell_written_stop(quell_written *it) {
    /* This only joins mappings, so it cannot exceed their limit. */
    if (it->pages > 0 && !protect(it, 0, it->pages, PROT_READ | PROT_WRITE)) abort();
    add_runs(it, -it->runs);
    it->pages = 0;
}

static void on_fault(int number, siginfo_t *info, void *registers) {
    quell_written *it = current;
    size_t page = it ? ((uintptr_t)info->si_addr - (uintptr_t)it->base) >> page_shift : 0;
    if (!it || info->si_code != SEGV_ACCERR || page >= it->pages || it->is_noted[page]) {
        wasmtimes.sa_sigaction(number, info, registers);
        return;
    }
    int saved = errno;
    it->is_noted[page] = 1;
    int joined = (page > 0 && it->is_noted[page - 1]) + it->is_noted[page + 1];
    if (!add_runs(it, 1 - joined) || ++it->faults > QUELL_WRITTEN_FAULTS ||
        !protect(it, page, page + 1, PROT_READ | PROT_WRITE)) {
        quell_written_stop(it);
    }
    errno = saved;
}

/* In front of wasmtime's handler, which would take such a fault for a trap. */
static void install(void) {
    page_shift = __builtin_ctz(getpagesize());
    struct sigaction own = {.sa_sigaction = on_fault};
    own.sa_flags = SA_SIGINFO | SA_ONSTACK | SA_NODEFER;
    if (sigaction(SIGSEGV, NULL, &wasmtimes) != 0 || !(wasmtimes.sa_flags & SA_SIGINFO)) abort();
    if (sigaction(SIGSEGV, &own, NULL) != 0) abort();
}

quell_written *quell_written_new(uint8_t *base) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, install);
    quell_written *it = calloc(1, sizeof *it);
    if (it) it->base = base;
    return it;
}

void quell_written_enter(quell_written *it) {
    current = it;
    if (it) it->faults = 0;
}

void quell_written_watch(quell_written *it, size_t bytes, bool keeps_notes) {
    quell_written_stop(it);
    if (bytes >> page_shift > MOST_PAGES) return;
    if (!keeps_notes) memset(it->is_noted, 0, sizeof it->is_noted);
    it->pages = bytes >> page_shift;
    for (size_t first = find(it, 0, false), end; first < it->pages; first = find(it, end, false)) {
        end = find(it, first, true);
        if (!add_runs(it, 1) || !protect(it, first, end, PROT_READ)) return quell_written_stop(it);
    }
}

size_t quell_written_watched(const quell_written *it) { return it->pages << page_shift; }

size_t quell_written_next(const quell_written *it, size_t *start) {
    size_t first = find(it, *start >> page_shift, true);
    *start = first << page_shift;
    return find(it, first, false) << page_shift;
}
