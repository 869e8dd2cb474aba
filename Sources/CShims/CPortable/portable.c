/*
 * Lets a program that is built on Debian 12 start with glibc 2.34 and GCC 11's libstdc++ (RHEL 9).
 *
 * Swift's static libraries call three functions whose newest symbol versions those systems lack.
 * The definitions here take their place in the link, and call the older versions, which every newer
 * system still has. The versions differ only in error handling that Quell does not use: SVID errors
 * in hypot, and thread cancellation during a wait.
 */

#if defined(__x86_64__) || defined(__aarch64__)

#ifdef __x86_64__
#define FIRST_GLIBC "GLIBC_2.2.5"
#else
#define FIRST_GLIBC "GLIBC_2.17"
#endif
/* std::condition_variable::wait(std::unique_lock<std::mutex> &) */
#define WAIT "_ZNSt18condition_variable4waitERSt11unique_lockISt5mutexE"
#define HIDDEN __attribute__((visibility("hidden")))

double quell_old_hypot(double x, double y);
float quell_old_hypotf(float x, float y);
void quell_old_wait(void *condition, void *lock);
__asm__(".symver quell_old_hypot, hypot@" FIRST_GLIBC);
__asm__(".symver quell_old_hypotf, hypotf@" FIRST_GLIBC);
__asm__(".symver quell_old_wait, " WAIT "@GLIBCXX_3.4.11");

HIDDEN double hypot(double x, double y) { return quell_old_hypot(x, y); }
HIDDEN float hypotf(float x, float y) { return quell_old_hypotf(x, y); }
HIDDEN void quell_wait(void *condition, void *lock) __asm__(WAIT);
void quell_wait(void *condition, void *lock) { quell_old_wait(condition, lock); }

#endif
