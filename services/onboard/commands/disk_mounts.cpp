#include "services/onboard/commands/disk_mounts.h"

#include <fcntl.h>

#include <algorithm>

#include "core/base/text.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/local_program.h"

namespace es::client::cli {

namespace {

constexpr const char* kMountTable = "/etc/fstab";

bool has_source(std::string_view table, const std::string& source) {
  return std::ranges::any_of(split_nonempty(table, '\n'), [&](std::string_view line) {
    line = trimmed(line);
    return line.substr(0, line.find_first_of(" \t")) == source;
  });
}

}  // namespace

Status add_disk_mounts(const std::vector<std::string>& labels) {
  if (labels.empty()) return {};
  // On the card image, the table is a link to a file that may not exist yet.
  const std::string target = os::link_target(AT_FDCWD, kMountTable);
  const std::string path = target.starts_with('/') ? target : kMountTable;
  ES_TRY(std::string table, os::exists(path) ? os::read_file(path, 1 << 20) : std::string());
  std::string added;
  for (const std::string& label : labels) {
    const std::string start = "LABEL=" + label + " /media/" + label + " auto nofail,x-mount.mkdir";
    // Anybody can plug in a disk with this label, so its set-ID bits and devices must have no effect.
    const std::string line = start + ",nosuid,nodev 0 0\n";
    const std::string unsafe_line = start + " 0 0\n";  // as released versions have written it
    if (const size_t at = table.find(unsafe_line); at != table.npos) {
      table.replace(at, unsafe_line.size(), line);
    } else if (has_source(table, "LABEL=" + label)) {
      continue;
    } else {
      table += table.empty() || table.ends_with('\n') ? line : '\n' + line;
    }
    added += " /media/" + label;
  }
  if (added.empty()) return {};
  ES_CHECK(os::write_file_atomically(path, table, 0644));
  // systemd has read the table before this line came. The disk may not be there yet.
  const std::string command = "systemctl daemon-reload && systemctl start --no-block" + added;
  if (const auto ran = os::run_commands({command}); !ran.ok())
    return Error{Errc::kIo, "`" + command + "` has failed with \"" + ran.error().message +
                                "\"; the next boot mounts the disk"};
  return {};
}

}  // namespace es::client::cli
