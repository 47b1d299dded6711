#include "platform/linux/os/process_usage.h"

#include <sys/resource.h>
#include <unistd.h>

#include <cstdlib>
#include <ctime>

#include "core/base/text.h"
#include "core/base/time.h"
#include "platform/linux/os/block_device.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"

namespace es::os {

namespace {

std::optional<int64_t> count_descriptors() {
  DirectoryReader directory("/proc/self/fd");
  if (!directory) return std::nullopt;
  int64_t count = -1;  // without that of the directory
  while (directory.next() != nullptr) ++count;
  return count;
}

// The kernel moves it when the wall clock is set.
std::optional<Duration> boot_time() {
  constexpr std::string_view kKey = "\nbtime ";
  const std::string text = read_small_file("/proc/stat").value_or("");
  const size_t at = text.find(kKey);
  if (at == text.npos) return std::nullopt;
  return seconds(std::atoll(text.c_str() + at + kKey.size()));
}

}  // namespace

ProcessUsage process_usage() {
  ProcessUsage used;
  used.open_descriptors = count_descriptors();
  if (timespec cpu{}; clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &cpu) == 0)
    used.cpu_ns = seconds(cpu.tv_sec).ns + cpu.tv_nsec;
  // The second field is the program's name in parentheses, which may contain any character.
  const std::string text = read_small_file("/proc/self/stat").value_or("");
  const auto fields = split_nonempty(std::string_view(text).substr(text.rfind(')') + 1), ' ');
  constexpr size_t kFirst = 3, kThreads = 20, kStartTime = 22, kVirtual = 23, kResident = 24;
  if (fields.size() <= kResident - kFirst) return used;
  const auto field = [&](size_t number) { return std::atoll(fields[number - kFirst].data()); };
  used.threads = field(kThreads);
  used.virtual_bytes = field(kVirtual);
  used.resident_bytes = field(kResident) * sysconf(_SC_PAGESIZE);
  if (const auto boot = boot_time())
    used.start_time_ns = (*boot + seconds(1) / sysconf(_SC_CLK_TCK) * field(kStartTime)).ns;
  return used;
}

uint64_t written_bytes(const std::string& path) {
  constexpr size_t kWrittenSectorsColumn = 6;  // the kernel's Documentation/block/stat.rst
  constexpr uint64_t kSectorBytes = 512;       // on every device, and in getrusage(2)
  const std::string statistics =
      read_small_file(sysfs_directory(device_of(path)) + "/stat").value_or("");
  if (const auto all = split_nonempty(statistics, ' '); all.size() > kWrittenSectorsColumn)
    return leading_number<uint64_t>(all[kWrittenSectorsColumn]) * kSectorBytes;
  uint64_t sectors = 0;
  for (const auto who : {RUSAGE_SELF, RUSAGE_CHILDREN}) {
    struct rusage usage{};
    if (getrusage(who, &usage) == 0) sectors += static_cast<uint64_t>(usage.ru_oublock);
  }
  return sectors * kSectorBytes;
}

}  // namespace es::os
