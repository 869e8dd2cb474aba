/* libuv 1.44.2 (Debian libuv1-dev); EventLoop is the only importer. */
/* eventfd(2) for the bell of a mailbox, as Glibc's module leaves it out. */
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/timex.h>
#include <uv.h>

/* prctl(2) takes any number of arguments, which Swift cannot call. */
static inline int quell_hide_memory(void) { return prctl(PR_SET_DUMPABLE, 0, 0, 0, 0); }

/* Whether somebody keeps the kernel's clock right (adjtimex(2)). */
static inline int quell_clock_is_kept(void) {
    struct timex asked = {0};
    int state = adjtimex(&asked);
    return state >= 0 && state != TIME_ERROR;
}

/* Whether the processor's counter goes on at one speed, in sleep too (CPUID 0x80000007, bit 8). */
static inline int quell_ticks_are_even(void) {
#if defined(__x86_64__)
    unsigned int a = 0x80000000u, b = 0, c = 0, d = 0;
    __asm__ volatile("cpuid" : "+a"(a), "=b"(b), "+c"(c), "=d"(d));
    if (a < 0x80000007u) return 0;
    a = 0x80000007u;
    c = 0;
    __asm__ volatile("cpuid" : "+a"(a), "=b"(b), "+c"(c), "=d"(d));
    return (d >> 8) & 1;
#else
    return 0; /* The generic timer of Arm is paused with its virtual machine. */
#endif
}

/* That counter. */
static inline unsigned long long quell_ticks(void) {
#if defined(__x86_64__)
    return __builtin_ia32_rdtsc();
#else
    return 0;
#endif
}

/* A waiting connection, or -1. glibc declares accept4 only with _GNU_SOURCE. */
static inline int quell_accept(int listener) {
    extern int accept4(int, struct sockaddr *, socklen_t *, int);
    return accept4(listener, 0, 0, SOCK_CLOEXEC | SOCK_NONBLOCK);
}
