// A build of edgeswarm with a fault, for tests of upgrades. It passes the check before an
// installation, and then fails as FAULT says. REAL is the path of a working edgeswarm.
#define _GNU_SOURCE
#include <sched.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

const char commit_time[] = "edgeswarm commit time: " COMMIT_TIME;

int main(int argc, char** argv) {
  const int is_updater = argc > 1 && strcmp(argv[1], "bundle") == 0;
  if (is_updater && strcmp(FAULT, "no uplink") == 0 && unshare(CLONE_NEWNET) != 0) return 1;
  if (argc < 2 || strcmp(argv[1], "daemon") != 0 || strcmp(argv[argc - 1], "--help") == 0)
    return execv(REAL, argv);
  if (strcmp(FAULT, "crash") == 0) raise(SIGSEGV);
  if (strcmp(FAULT, "hang") == 0) pause();
  if (strcmp(FAULT, "late crash") == 0) alarm(1);
  if (strcmp(FAULT, "no network") == 0 && unshare(CLONE_NEWNET) != 0) return 1;
  return execv(REAL, argv);
}
