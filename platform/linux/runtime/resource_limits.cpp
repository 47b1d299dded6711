#include "platform/linux/runtime/resource_limits.h"

#include <sys/resource.h>

#include <algorithm>
#include <cstdlib>

#include "platform/linux/os/file.h"

namespace es::runtime {

// The values are those of a systemd service, with two exceptions. Servers need more than its 1,024
// files. And RLIMIT_NPROC would count the processes of a user ID in all containers.
std::vector<Ulimit> default_ulimits(int64_t max_threads, bool may_raise) {
  constexpr uint64_t kNone = UINT64_MAX;  // -1 in a Ulimit
  constexpr uint64_t kEightMiB = 8 << 20;
  const std::string nr_open = os::read_small_file("/proc/sys/fs/nr_open").value_or("1048576");
  const auto files = static_cast<uint64_t>(std::min(std::atoll(nr_open.c_str()), 524'288LL));
  const uint64_t signals = max_threads > 0 ? static_cast<uint64_t>(max_threads) / 2 : kNone;
  const struct {
    const char* name;
    decltype(RLIMIT_AS) resource;
    uint64_t soft, hard;
  } limits[] = {{"as", RLIMIT_AS, kNone, kNone},
                {"core", RLIMIT_CORE, 0, kNone},
                {"cpu", RLIMIT_CPU, kNone, kNone},
                {"data", RLIMIT_DATA, kNone, kNone},
                {"fsize", RLIMIT_FSIZE, kNone, kNone},
                {"locks", RLIMIT_LOCKS, kNone, kNone},
                {"memlock", RLIMIT_MEMLOCK, kEightMiB, kEightMiB},
                {"msgqueue", RLIMIT_MSGQUEUE, 819'200, 819'200},
                {"nice", RLIMIT_NICE, 0, 0},
                {"nofile", RLIMIT_NOFILE, 65'536, files},
                {"nproc", RLIMIT_NPROC, kNone, kNone},
                {"rss", RLIMIT_RSS, kNone, kNone},
                {"rtprio", RLIMIT_RTPRIO, 0, 0},
                {"rttime", RLIMIT_RTTIME, kNone, kNone},
                {"sigpending", RLIMIT_SIGPENDING, signals, signals},
                {"stack", RLIMIT_STACK, kEightMiB, kNone}};
  std::vector<Ulimit> ulimits;
  for (const auto& limit : limits) {
    uint64_t hard = limit.hard;
    rlimit own{};
    if (!may_raise && getrlimit(limit.resource, &own) == 0 && own.rlim_max != RLIM_INFINITY)
      hard = std::min<uint64_t>(hard, own.rlim_max);
    ulimits.push_back(
        {limit.name, static_cast<int64_t>(std::min(limit.soft, hard)), static_cast<int64_t>(hard)});
  }
  return ulimits;
}

}  // namespace es::runtime
