/* glibc declares this only with _GNU_SOURCE, which Swift's Glibc module lacks. */
#include <linux/memfd.h>

int memfd_create(const char *name, unsigned int flags);
