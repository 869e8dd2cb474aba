/* Gives a real process another clock, so that a test need not wait for a time to come.
 *
 * Loaded with LD_PRELOAD. CLOCKSHIM_AHEAD is in seconds, and counts for the time of day alone: what
 * measures durations (leases, deadlines) goes on as it is.
 *
 * CLOCKSHIM_LOST names a file with nanoseconds as a binary number: by so much all clocks are
 * behind, as those of a virtual machine that was paused. Only the processor's counter has gone on.
 *
 * CLOCKSHIM_STEP names such a file with seconds, by which the time of day alone is ahead.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static const volatile long long *lost, *step;

static const volatile long long *mapped(const char *variable) {
    const char *path = getenv(variable);
    int file = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (file < 0) return NULL;
    void *page = mmap(NULL, sizeof *lost, PROT_READ, MAP_SHARED, file, 0);
    close(file);
    return page == MAP_FAILED ? NULL : page;
}

__attribute__((constructor)) static void begin(void) {
    lost = mapped("CLOCKSHIM_LOST");
    step = mapped("CLOCKSHIM_STEP");
}

int clock_gettime(clockid_t clock, struct timespec *now) {
    const char *ahead = getenv("CLOCKSHIM_AHEAD");
    int code = (int)syscall(SYS_clock_gettime, clock, now);
    if (code != 0) return code;
    if (clock == CLOCK_REALTIME && ahead) now->tv_sec += atol(ahead);
    if (clock == CLOCK_REALTIME && step) now->tv_sec += *step;
    if (lost && (clock == CLOCK_REALTIME || clock == CLOCK_MONOTONIC || clock == CLOCK_BOOTTIME)) {
        long long nanos = now->tv_sec * 1000000000LL + now->tv_nsec - *lost;
        now->tv_sec = nanos / 1000000000LL;
        now->tv_nsec = nanos % 1000000000LL;
    }
    return code;
}

/* The kernel has not stepped, so a deadline that is a time of day (after 2001) is moved back. */
static struct timespec unstepped(struct timespec deadline) {
    if (step && deadline.tv_sec > 1000000000) deadline.tv_sec -= *step;
    return deadline;
}

int sem_timedwait(sem_t *semaphore, const struct timespec *deadline) {
    __typeof__(&sem_timedwait) real = dlsym(RTLD_NEXT, "sem_timedwait");
    struct timespec moved = unstepped(*deadline);
    return real(semaphore, &moved);
}

int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex,
                           const struct timespec *deadline) {
    __typeof__(&pthread_cond_timedwait) real = dlsym(RTLD_NEXT, "pthread_cond_timedwait");
    struct timespec moved = unstepped(*deadline);
    return real(condition, mutex, &moved);
}
