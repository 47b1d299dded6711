#include "platform/linux/volumes/volume_index.h"

#include <fcntl.h>
#include <unistd.h>

#include "core/base/text.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"

namespace es::volumes {

namespace {

constexpr const char* kAnonymousSuffix = " anonymous";

}  // namespace

std::map<std::string, VolumeIndex::Entry> VolumeIndex::entries() const {
  std::map<std::string, Entry> all;
  os::DirectoryReader names(directory_);
  while (const dirent* entry = names ? names.next() : nullptr) {
    if (entry->d_name[0] != '.') all[entry->d_name] = find(entry->d_name).value_or(Entry());
  }
  return all;
}

std::optional<VolumeIndex::Entry> VolumeIndex::find(const std::string& name) const {
  const std::string text = os::link_target(AT_FDCWD, directory_ + "/" + name);
  if (text.empty()) return std::nullopt;
  return Entry{WallTime{} + nanoseconds(leading_number<int64_t>(text)),
               text.ends_with(kAnonymousSuffix)};
}

Status VolumeIndex::add(const std::string& name, const Entry& entry) const {
  const std::string text = std::to_string((entry.created_at - WallTime{}).ns) +
                           (entry.is_anonymous ? kAnonymousSuffix : "");
  const std::string scratch = directory_ + "/.new";
  ES_CHECK(os::make_directories(directory_, 0700));
  unlink(scratch.c_str());
  if (symlink(text.c_str(), scratch.c_str()) != 0) return os::os_error("cannot create " + scratch);
  return os::rename_durably(scratch, directory_ + "/" + name);
}

Status VolumeIndex::remove(const std::string& name) const {
  return contains(name) ? os::remove_file(directory_ + "/" + name) : Status();
}

}  // namespace es::volumes
