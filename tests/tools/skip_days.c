/* For LD_PRELOAD: the monotonic clocks are one day ahead for each byte of the file that
 * SKIPPED_DAYS names. The offset of a time namespace cannot change while it has a process.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec* time) {
  const int result = (int)syscall(SYS_clock_gettime, clock, time);
  const int error = errno;
  const char* path = getenv("SKIPPED_DAYS");
  const int is_monotonic = clock == CLOCK_MONOTONIC || clock == CLOCK_MONOTONIC_COARSE;
  struct stat file;
  if (is_monotonic && path != NULL && stat(path, &file) == 0) time->tv_sec += file.st_size * 86400;
  errno = error;
  return result;
}
