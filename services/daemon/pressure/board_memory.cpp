#include "services/daemon/pressure/board_memory.h"

#include <algorithm>

#include "core/base/text.h"
#include "platform/linux/board/machine.h"
#include "platform/linux/cgroup/pressure.h"
#include "platform/linux/os/card.h"

namespace es::daemon {

namespace {

// Returns the memory of all swap on zram: the third number of a device's mm_stat (Linux:
// Documentation/admin-guide/blockdev/zram.rst). Other zram devices hold file systems.
int64_t read_compressed_bytes() {
  int64_t sum = 0;
  for (const std::string& path : os::swap_paths()) {
    if (!path.starts_with("/dev/zram")) continue;
    const std::string text =
        board::Machine().text("/sys/block/" + path.substr(sizeof "/dev") + "/mm_stat");
    if (const auto sizes = split_nonempty(text, ' '); sizes.size() > 2)
      sum += leading_number<int64_t>(sizes[2]);
  }
  return sum;
}

}  // namespace

agent::BoardMemory read_board_memory() {
  const std::string text = board::Machine().text("/proc/meminfo");
  const auto bytes = [&](std::string_view key) {
    return 1'024 * board::first_number(board::value_of(text, key)).value_or(0);
  };
  // The kernel counts the entries of a tmpfs as reclaimable, although it can never drop them.
  const int64_t unreclaimable_bytes = bytes("SReclaimable") / 2;
  // The kernel's own allocations cannot use the CMA area, so it kills while that is still free. A
  // part of the margin may lie there, because heaps and caches drain both areas equally.
  const int64_t unusable_bytes =
      std::max<int64_t>(bytes("CmaFree") - agent::system_margin_bytes(bytes("MemTotal")) / 2, 0);
  const int64_t available_bytes = bytes("MemAvailable") - unreclaimable_bytes - unusable_bytes;
  const int64_t used_swap_bytes = bytes("SwapTotal") - bytes("SwapFree");
  const wire::Pressure pressure = cgroup::read_pressure("memory").value_or(wire::Pressure());
  return {.total_bytes = bytes("MemTotal"),
          .available_bytes = std::max<int64_t>(available_bytes, 0),
          .free_swap_bytes = bytes("SwapFree"),
          .stall_percent = pressure.full_percent,
          .lasting_stall_percent = pressure.lasting_percent,
          .used_swap_bytes = used_swap_bytes,
          .compressed_bytes = used_swap_bytes > 0 ? read_compressed_bytes() : 0};
}

}  // namespace es::daemon
