#include "platform/linux/layers/temporary_folder.h"

#include <sys/stat.h>

#include <cstdlib>
#include <utility>

#include "platform/linux/os/file_handle.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/remove_tree.h"

namespace es::layers {

Result<TemporaryFolder> TemporaryFolder::make(const std::string& parent) {
  std::string path = parent + "/XXXXXX";
  if (mkdtemp(path.data()) == nullptr)
    return os::os_error("cannot create a directory in " + parent);
  return TemporaryFolder(std::move(path));
}

TemporaryFolder::TemporaryFolder(TemporaryFolder&& other) noexcept
    : path_(std::exchange(other.path_, {})), folders_(other.folders_) {}

TemporaryFolder::~TemporaryFolder() {
  if (!path_.empty()) (void)os::remove_tree(path_);
}

Result<std::string> TemporaryFolder::add_folder() {
  std::string path = path_ + "/" + std::to_string(folders_++);
  if (mkdir(path.c_str(), 0755) != 0) return os::os_error("cannot create " + path);
  return path;
}

}  // namespace es::layers
