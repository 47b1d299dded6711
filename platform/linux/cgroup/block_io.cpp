#include "platform/linux/cgroup/block_io.h"

#include <algorithm>

#include "core/base/text.h"
#include "platform/linux/os/block_device.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"

namespace es::cgroup {

namespace {

// The callers run on the event loop, and each process costs the read of a file.
constexpr size_t kMaxCountedProcesses = 512;

int64_t counter_after(std::string_view text, std::string_view key) {
  const size_t at = text.find(key);
  return at == text.npos ? 0 : leading_number<int64_t>(text.substr(at + key.size()));
}

// Returns true if the link in sysfs leads to a directory with this name, or below one.
bool leads_through(const std::string& link, const std::string& name) {
  return (os::resolved_path(link) + "/").find("/" + name + "/") != std::string::npos;
}

// A virtual device, as for LUKS or LVM, may lie on `disk`.
bool mounts_other_disk(int pid, const std::string& disk) {
  return std::ranges::any_of(os::mounted_block_devices(pid), [&](uint64_t device) {
    const std::string link = os::sysfs_directory(device);
    return !leads_through(link, disk) && !leads_through(link, "virtual");
  });
}

}  // namespace

BlockIo sum_io_stat(std::string_view text, const std::string& disk, const std::string& sysfs) {
  BlockIo sum;
  for (const std::string_view line : split_nonempty(text, '\n')) {
    const std::string link = sysfs + "/dev/block/" + std::string(cut_at(line, ' ').first);
    if (!disk.empty() && !leads_through(link, disk)) continue;
    // The same bytes appear again in the line of the disk below a stacked device.
    if (os::DirectoryReader below(link + "/slaves"); below && below.next() != nullptr) continue;
    sum.read_bytes += counter_after(line, " rbytes=");
    sum.written_bytes += counter_after(line, " wbytes=");
  }
  return sum;
}

BlockIo sum_process_io(const std::vector<int>& processes, const std::string& disk) {
  BlockIo sum;
  if (processes.empty() || (!disk.empty() && mounts_other_disk(processes.front(), disk)))
    return sum;
  for (size_t i = 0; i < std::min(processes.size(), kMaxCountedProcesses); ++i) {
    const std::string text =
        os::read_small_file("/proc/" + std::to_string(processes[i]) + "/io").value_or("");
    sum.read_bytes += counter_after(text, "\nread_bytes: ");
    // A file that is deleted soon never reaches the disk.
    sum.written_bytes +=
        counter_after(text, "\nwrite_bytes: ") - counter_after(text, "\ncancelled_write_bytes: ");
  }
  sum.written_bytes = std::max<int64_t>(sum.written_bytes, 0);
  return sum;
}

}  // namespace es::cgroup
