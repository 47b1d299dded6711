#include "services/daemon/shim/modes.h"
#include "services/daemon/shim/system_call.h"

namespace es::daemon::shim {

namespace {

constexpr int kLeaseFile = 3;
constexpr long kKillIntervalNs = 100'000'000;
// It ends at most this long after its release.
constexpr uint32_t kMaxFenceSleepS = 5;

// cgroup v1, and v2 before Linux 5.14, have only the list of processes.
void kill_cgroup(const char* path) {
  const int directory = open_at(AT_FDCWD, path, O_RDONLY);
  if (directory < 0) return;
  if (const int file = open_at(directory, "cgroup.kill", O_WRONLY); file >= 0) {
    write(file, "1", 1);
    close(file);
  }
  if (const int file = open_at(directory, "cgroup.procs", O_RDONLY); file >= 0) {
    char text[512];
    int pid = 0;
    for (long size; (size = read(file, text, sizeof text)) > 0;) {
      for (long i = 0; i < size; ++i) {
        if (text[i] == '\n' && pid > 1) send_signal(pid, SIGKILL);
        pid = text[i] == '\n' ? 0 : 10 * pid + (text[i] - '0');
      }
    }
    close(file);
  }
  close(directory);
}

}  // namespace

int run_fence(const Options& options) {
  set_signal_mask(~uint64_t{0});
  set_name("edgeswarm-fence");
  if (const int child = fork(); child != 0) return child < 0;
  for (uint32_t deadline_s = 0;
       seek(kLeaseFile, 0) == 0 &&
       read(kLeaseFile, &deadline_s, sizeof deadline_s) == sizeof deadline_s;) {
    const int64_t now = now_ns(kMonotonicClock);
    const int64_t left_ns = int64_t{deadline_s} * 1'000'000'000 - now;
    __kernel_old_timespec pause{0, kKillIntervalNs};
    if (left_ns <= 0)
      kill_cgroup(options.runtime[0]);
    else if (left_ns > int64_t{kMaxFenceSleepS} * 1'000'000'000)
      pause = {kMaxFenceSleepS, 0};
    else
      pause = {static_cast<long>(left_ns / 1'000'000'000),
               static_cast<long>(left_ns % 1'000'000'000)};
    poll(nullptr, 0, pause);
  }
  return 0;
}

}  // namespace es::daemon::shim
