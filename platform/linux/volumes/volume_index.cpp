#include "platform/linux/volumes/volume_index.h"

#include <fcntl.h>
#include <unistd.h>

#include "core/base/text.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"

namespace es::volumes {

std::map<std::string, WallTime> VolumeIndex::entries() const {
  std::map<std::string, WallTime> all;
  os::DirectoryReader names(directory_);
  while (const dirent* entry = names ? names.next() : nullptr) {
    if (entry->d_name[0] == '.') continue;
    const auto time_ns =
        leading_number<int64_t>(os::link_target(names.descriptor(), entry->d_name));
    all[entry->d_name] = WallTime{} + nanoseconds(time_ns);
  }
  return all;
}

bool VolumeIndex::contains(const std::string& name) const {
  return !os::link_target(AT_FDCWD, directory_ + "/" + name).empty();
}

Status VolumeIndex::add(const std::string& name, WallTime created_at) const {
  const std::string scratch = directory_ + "/.new";
  ES_CHECK(os::make_directories(directory_, 0700));
  unlink(scratch.c_str());
  if (symlink(std::to_string((created_at - WallTime{}).ns).c_str(), scratch.c_str()) != 0)
    return os::os_error("cannot create " + scratch);
  return os::rename_durably(scratch, directory_ + "/" + name);
}

Status VolumeIndex::remove(const std::string& name) const {
  return contains(name) ? os::remove_file(directory_ + "/" + name) : Status();
}

}  // namespace es::volumes
