/* Cuts the power of an ext4 file system just before one sync of a dynamically linked daemon (LD_PRELOAD).
 *
 *     POWER_CUT_PATHS   a pattern (fnmatch with FNM_EXTMATCH) for the files and directories whose syncs count
 *     POWER_CUT_LOG     a file on another file system, which gets a line with the path of each of these
 *     POWER_CUT_AT      the number of the line, from 1, whose sync never returns
 *     POWER_CUT_DISK    a directory of the file system, which loses all that has not been synced
 *
 * The log ends with the line "cut" when that has happened. It keeps the count through restarts.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <fnmatch.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#define EXT4_IOC_SHUTDOWN _IOR('X', 125, uint32_t)
#define EXT4_GOING_FLAGS_NOLOGFLUSH 2

static void count_sync(int fd) {
  char link[64], path[4096] = {0};
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  if (readlink(link, path, sizeof path - 1) <= 0) return;
  if (fnmatch(getenv("POWER_CUT_PATHS"), path, FNM_EXTMATCH) != 0) return;
  FILE* log = fopen(getenv("POWER_CUT_LOG"), "a+e");
  if (log == NULL) abort();
  int line = 1;
  for (int byte; (byte = getc(log)) != EOF;) line += byte == '\n';
  fprintf(log, "%s\n", path);
  if (line != atoi(getenv("POWER_CUT_AT"))) return (void)fclose(log);
  const uint32_t flags = EXT4_GOING_FLAGS_NOLOGFLUSH;
  if (ioctl(open(getenv("POWER_CUT_DISK"), O_RDONLY), EXT4_IOC_SHUTDOWN, &flags) != 0) abort();
  fputs("cut\n", log);
  fclose(log);
  for (;;) pause();
}

int fsync(int fd) {
  count_sync(fd);
  return (int)syscall(SYS_fsync, fd);
}

int fdatasync(int fd) {
  count_sync(fd);
  return (int)syscall(SYS_fdatasync, fd);
}
