#include "platform/linux/layers/temporary_directory.h"

#include <sys/stat.h>

#include <cstdlib>
#include <utility>

#include "platform/linux/os/file_handle.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/remove_tree.h"

namespace es::layers {

Result<TemporaryDirectory> TemporaryDirectory::make(const std::string& parent) {
  std::string path = parent + "/XXXXXX";
  if (mkdtemp(path.data()) == nullptr)
    return os::os_error("cannot create a directory in " + parent);
  return TemporaryDirectory(std::move(path));
}

TemporaryDirectory::TemporaryDirectory(TemporaryDirectory&& other) noexcept
    : path_(std::exchange(other.path_, {})), directories_(other.directories_) {}

TemporaryDirectory::~TemporaryDirectory() {
  if (!path_.empty()) (void)os::remove_tree(path_);
}

Result<std::string> TemporaryDirectory::add_directory() {
  std::string path = path_ + "/" + std::to_string(directories_++);
  if (mkdir(path.c_str(), 0755) != 0) return os::os_error("cannot create " + path);
  return path;
}

}  // namespace es::layers
