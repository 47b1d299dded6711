#include "platform/linux/os/mount_table.h"

#include <sys/sysmacros.h>

#include "core/base/text.h"
#include "platform/linux/os/file.h"

namespace es::os {

std::string read_mountinfo(const std::string& process) {
  constexpr size_t kMaxTableBytes = 4 << 20;
  return read_small_file("/proc/" + process + "/mountinfo", kMaxTableBytes).value_or("");
}

// A line is "36 35 98:0 /root /mount/point options [optional]... - type source super,options".
std::vector<MountEntry> parse_mountinfo(std::string_view text) {
  constexpr std::string_view kSeparator = " - ";
  std::vector<MountEntry> mounts;
  for (const std::string_view line : split_nonempty(text, '\n')) {
    const size_t separator = line.find(kSeparator);
    const auto fields = split_nonempty(line.substr(0, separator), ' ');
    if (separator == line.npos || fields.size() < 5) continue;
    const auto [first, second] = cut_at(fields[2], ':');
    const auto [type, rest] = cut_at(line.substr(separator + kSeparator.size()), ' ');
    const auto [source, options] = cut_at(rest, ' ');
    mounts.push_back({makedev(leading_number<unsigned>(first), leading_number<unsigned>(second)),
                      plain_mount_point(fields[4]), std::string(type), std::string(source),
                      std::string(options), plain_mount_point(fields[3])});
  }
  return mounts;
}

std::string plain_mount_point(std::string_view field) {
  std::string path;
  for (const std::string_view name : split_nonempty(field, '/')) {
    path += '/';
    for (size_t i = 0; i < name.size(); ++i) {
      const auto octal = name[i] == '\\' && i + 3 < name.size()
                             ? whole_number<uint8_t>(name.substr(i + 1, 3), 8)
                             : std::nullopt;
      path += octal ? static_cast<char>(*octal) : name[i];
      if (octal) i += 3;
    }
  }
  return path.empty() ? "/" : path;
}

}  // namespace es::os
