#include "platform/linux/os/written_bytes.h"

#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <charconv>

#include "core/base/text.h"
#include "platform/linux/os/file.h"

namespace es::os {

uint64_t written_bytes(const std::string& path) {
  constexpr size_t kWrittenSectorsColumn = 6;  // the kernel's Documentation/block/stat.rst
  constexpr uint64_t kSectorBytes = 512;       // on every device, and in getrusage(2)
  struct stat info{};
  std::string statistics;
  if (stat(path.c_str(), &info) == 0) {
    statistics = read_small_file("/sys/dev/block/" + std::to_string(major(info.st_dev)) + ":" +
                                 std::to_string(minor(info.st_dev)) + "/stat")
                     .value_or("");
  }
  uint64_t sectors = 0;
  if (const auto all = split_nonempty(statistics, ' '); all.size() > kWrittenSectorsColumn) {
    const std::string_view column = all[kWrittenSectorsColumn];
    std::from_chars(column.data(), column.data() + column.size(), sectors);
    return sectors * kSectorBytes;
  }
  for (const auto who : {RUSAGE_SELF, RUSAGE_CHILDREN}) {
    struct rusage usage{};
    if (getrusage(who, &usage) == 0) sectors += static_cast<uint64_t>(usage.ru_oublock);
  }
  return sectors * kSectorBytes;
}

}  // namespace es::os
