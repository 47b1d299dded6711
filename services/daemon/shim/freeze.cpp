#include "services/daemon/shim/modes.h"
#include "services/daemon/shim/system_call.h"
#include "services/daemon/shim/text.h"

namespace es::daemon::shim {

namespace {

// The daemon closes the other end of this pipe, or the kernel does when the daemon dies.
constexpr int kThawPipe = 3;

void write_setting(const char* path, Bytes value) {
  const int file = open_at(AT_FDCWD, path, O_WRONLY);
  if (file < 0) return;
  write(file, value.data, value.size);
  close(file);
}

// The file is freezer.state in cgroup v1, and cgroup.freeze in v2. The daemon checks the result.
void set_frozen(char** files, bool is_frozen) {
  for (; *files != nullptr; ++files) {
    const Bytes path = bytes_of(*files);
    const bool is_v1 = path.size >= 2 && path.data[path.size - 2] == 't';
    const Bytes value = bytes_of(is_v1 ? (is_frozen ? "FROZEN" : "THAWED") : is_frozen ? "1" : "0");
    write_setting(*files, value);
  }
}

}  // namespace

int run_freeze(const Options& options) {
  set_signal_mask(~uint64_t{0});
  set_name("edgeswarm-freeze");
  __kernel_old_timespec remaining{static_cast<long>(options.freeze_timeout_ms / 1'000),
                                  static_cast<long>(options.freeze_timeout_ms % 1'000) * 1'000'000};
  set_frozen(options.runtime, true);
  pollfd pipe{kThawPipe, POLLIN, 0};
  poll(&pipe, 1, remaining);
  set_frozen(options.runtime, false);
  return 0;
}

int run_guard(const Options& options) {
  set_signal_mask(~uint64_t{0});
  set_name("edgeswarm-guard");
  pollfd pipe{kThawPipe, POLLIN, 0};
  poll(&pipe, 1);
  for (char** file = options.runtime; *file != nullptr; ++file)
    write_setting(*file, bytes_of("max"));
  return 0;
}

}  // namespace es::daemon::shim
