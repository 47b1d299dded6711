/* For LD_PRELOAD: adjtimex() reports a synchronized clock while the file exists that
 * CLOCK_SYNCHRONIZED names. The kernel has only one such status for all namespaces.
 */
#include <stdlib.h>
#include <sys/timex.h>
#include <unistd.h>

int adjtimex(struct timex* clock) {
  const char* path = getenv("CLOCK_SYNCHRONIZED");
  clock->status = path != NULL && access(path, F_OK) == 0 ? 0 : STA_UNSYNC;
  return clock->status == 0 ? TIME_OK : TIME_ERROR;
}
