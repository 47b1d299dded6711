/* A disk that fails on command, for a dynamically linked daemon (LD_PRELOAD).
 *
 * FAULTY_DISK names a directory and FAULTY_DISK_CONTROL a file. The file names the fault of all
 * calls on files below the directory; empty or missing: no fault.
 *
 *     write N   writes fail with error number N
 *     sync N    syncs fail with error number N, and the written data may or may not be there
 *     slow MS   syncs take this many milliseconds
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/types.h>
#include <time.h>
#include <unistd.h>

static int is_below(int fd) {
  const char* directory = getenv("FAULTY_DISK");
  char link[64], path[4096];
  if (directory == NULL) return 0;
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  ssize_t length = readlink(link, path, sizeof path - 1);
  if (length <= 0) return 0;
  path[length] = 0;
  return strncmp(path, directory, strlen(directory)) == 0;
}

/* The number of the current fault if it applies to `fd` and its kind is `kind`, else 0. */
static long fault_value(int fd, const char* kind) {
  const char* file = getenv("FAULTY_DISK_CONTROL");
  char text[32] = {0}, verb[16];
  long number = 0;
  if (file == NULL || !is_below(fd)) return 0;
  int from = open(file, O_RDONLY | O_CLOEXEC);
  if (from < 0) return 0;
  ssize_t length = read(from, text, sizeof text - 1);
  close(from);
  if (length <= 0 || sscanf(text, "%15s %ld", verb, &number) != 2) return 0;
  return strcmp(verb, kind) == 0 ? number : 0;
}

static int fails(int fd, const char* kind) {
  long number = fault_value(fd, kind);
  if (number == 0) return 0;
  errno = (int)number;
  return 1;
}

static void delay_sync(int fd) {
  long milliseconds = fault_value(fd, "slow");
  struct timespec time = {milliseconds / 1000, milliseconds % 1000 * 1000000};
  if (milliseconds > 0) nanosleep(&time, NULL);
}

#define REAL(name) ((__typeof__(&name))dlsym(RTLD_NEXT, #name))

ssize_t pwrite64(int fd, const void* bytes, size_t count, off64_t at) {
  return fails(fd, "write") ? -1 : REAL(pwrite64)(fd, bytes, count, at);
}
ssize_t pwrite(int fd, const void* bytes, size_t count, off_t at) {
  return fails(fd, "write") ? -1 : REAL(pwrite)(fd, bytes, count, at);
}
ssize_t write(int fd, const void* bytes, size_t count) {
  return fails(fd, "write") ? -1 : REAL(write)(fd, bytes, count);
}
int ftruncate64(int fd, off64_t size) { return fails(fd, "write") ? -1 : REAL(ftruncate64)(fd, size); }
int fsync(int fd) {
  delay_sync(fd);
  return fails(fd, "sync") ? -1 : REAL(fsync)(fd);
}
int fdatasync(int fd) {
  delay_sync(fd);
  return fails(fd, "sync") ? -1 : REAL(fdatasync)(fd);
}

/* The real device works for other programs. Its counters would make a slow sync look like a busy disk. */
int open64(const char* path, int flags, ...) {
  va_list rest;
  va_start(rest, flags);
  mode_t mode = va_arg(rest, mode_t);
  va_end(rest);
  int is_counters = fnmatch("/sys/dev/block/*/stat", path, 0) == 0;
  return REAL(open64)(is_counters ? "/dev/null" : path, flags, mode);
}
