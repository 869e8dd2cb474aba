/* The sandbox has one thread, so the locks that QuickJS takes do nothing. */
#pragma once
#include <time.h>

#define PTHREAD_MUTEX_INITIALIZER 0
#define pthread_mutex_t int
#define pthread_cond_t int
#define pthread_mutex_lock(mutex) ((void)(mutex))
#define pthread_mutex_unlock(mutex) ((void)(mutex))
#define pthread_cond_init(condition, attributes) ((void)(condition))
#define pthread_cond_destroy(condition) ((void)(condition))
#define pthread_cond_signal(condition) ((void)(condition))
/* `Atomics.wait` throws before it gets here, because the runtime may not block. */
#define pthread_cond_wait(condition, mutex) __builtin_trap()
#define pthread_cond_timedwait(condition, mutex, until) (__builtin_trap(), 0)
