#include "platform/linux/cgroup/pressure.h"

#include <fcntl.h>

#include "core/base/text.h"
#include "platform/linux/os/file.h"

namespace es::cgroup {

namespace {

// `line`: "some avg10=1.50 avg60=0.31 avg300=0.07 total=203712". Drops the fraction.
int64_t number_after(std::string_view line, std::string_view key) {
  const size_t at = line.find(key);
  return at == line.npos ? 0 : leading_number<int64_t>(line.substr(at + key.size()));
}

}  // namespace

std::optional<wire::Pressure> read_pressure(const std::string& resource) {
  const Result<std::string> text = os::read_small_file("/proc/pressure/" + resource);
  if (!text.ok()) return std::nullopt;
  const auto [some, full] = cut_at(*text, '\n');
  return wire::Pressure{number_after(some, "avg10="), number_after(some, "avg60="),
                        number_after(full, "avg10="), 1'000 * number_after(some, "total=")};
}

// A window that is no multiple of 2 s would need a real-time thread in the kernel.
os::FileHandle open_memory_trigger() {
  constexpr char kTrigger[] = "some 100000 2000000";  // 100 ms in 2 s
  os::FileHandle file(open("/proc/pressure/memory", O_RDWR | O_NONBLOCK | O_CLOEXEC));
  return file && os::write_all(file.get(), {kTrigger, sizeof kTrigger}) ? std::move(file)
                                                                        : os::FileHandle();
}

}  // namespace es::cgroup
