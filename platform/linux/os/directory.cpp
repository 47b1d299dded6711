#include "platform/linux/os/directory.h"

#include <sys/stat.h>

#include <cerrno>
#include <string_view>

#include "platform/linux/os/os_error.h"

namespace es::os {

Status make_directories(const std::string& path, unsigned mode) {
  for (size_t slash = path.find('/', 1);; slash = path.find('/', slash + 1)) {
    const std::string directory = path.substr(0, slash);
    if (mkdir(directory.c_str(), mode) != 0 && errno != EEXIST)
      return os_error("cannot create the directory " + directory);
    if (slash == std::string::npos) return {};
  }
}

DirectoryReader::DirectoryReader(FileHandle directory)
    : directory_(directory ? fdopendir(directory.get()) : nullptr) {
  if (directory_) directory.release();
}

const dirent* DirectoryReader::next() {
  for (;;) {
    errno = 0;
    const dirent* const entry = directory_ ? readdir(directory_.get()) : nullptr;
    if (entry == nullptr) return nullptr;
    const std::string_view name = entry->d_name;
    if (name != "." && name != "..") return entry;
  }
}

Result<std::vector<std::string>> list_names(const std::string& directory) {
  DirectoryReader reader(directory);
  std::vector<std::string> names;
  while (const dirent* entry = reader ? reader.next() : nullptr) names.emplace_back(entry->d_name);
  if (!reader || errno != 0) return os_error("cannot read " + directory);
  return names;
}

}  // namespace es::os
