// A library for LD_PRELOAD that makes a disk slow, in the same way for any broker. While the file SLOW_DISK_FLAG exists, each write and
// each flush of a file below the folder SLOW_DISK takes 200 ms longer. Reads and mapped files are not delayed.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define DELAY_NS 200000000

static const char *folder, *flag;

__attribute__((constructor)) static void read_environment(void) {
  folder = getenv("SLOW_DISK");
  flag = getenv("SLOW_DISK_FLAG");
}

static int is_slow(int file) {
  if (folder == NULL || flag == NULL || access(flag, F_OK) != 0) return 0;
  char link[32], path[PATH_MAX] = {0};
  snprintf(link, sizeof link, "/proc/self/fd/%d", file);
  return readlink(link, path, sizeof path - 1) > 0 && strncmp(path, folder, strlen(folder)) == 0;
}

static void delay(int file) {
  int error = errno;
  struct timespec left = {.tv_nsec = DELAY_NS};
  if (is_slow(file))
    while (nanosleep(&left, &left) != 0) continue;
  errno = error;
}

#define DELAYED(type, name, parameters, ...)           \
  type name parameters {                               \
    static type(*real) parameters;                     \
    if (real == NULL) real = dlsym(RTLD_NEXT, #name);  \
    delay(file);                                       \
    return real(__VA_ARGS__);                          \
  }

DELAYED(ssize_t, write, (int file, const void *bytes, size_t size), file, bytes, size)
DELAYED(ssize_t, writev, (int file, const struct iovec *parts, int count), file, parts, count)
DELAYED(ssize_t, pwrite, (int file, const void *bytes, size_t size, off_t at), file, bytes, size, at)
DELAYED(ssize_t, pwrite64, (int file, const void *bytes, size_t size, off64_t at), file, bytes, size, at)
DELAYED(ssize_t, pwritev, (int file, const struct iovec *parts, int count, off_t at), file, parts, count, at)
DELAYED(ssize_t, pwritev64, (int file, const struct iovec *parts, int count, off64_t at), file, parts, count, at)
DELAYED(int, fsync, (int file), file)
DELAYED(int, fdatasync, (int file), file)
