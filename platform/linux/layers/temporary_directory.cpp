#include "platform/linux/layers/temporary_directory.h"

#include <sys/stat.h>

#include <cstdlib>
#include <utility>

#include "platform/linux/layers/object_store.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/remove_tree.h"

namespace es::layers {

Result<TemporaryDirectory> TemporaryDirectory::make(const std::string& parent,
                                                    std::string objects) {
  std::string path = parent + "/XXXXXX";
  if (mkdtemp(path.data()) == nullptr)
    return os::os_error("cannot create a directory in " + parent);
  return TemporaryDirectory(std::move(path), std::move(objects));
}

Status TemporaryDirectory::remove(const std::string& path, const std::string& objects) {
  os::DirectoryReader names(path);
  while (const dirent* entry = names ? names.next() : nullptr)
    ES_CHECK(remove_layer(objects, path + "/" + entry->d_name));
  return os::remove_tree(path);
}

TemporaryDirectory::TemporaryDirectory(TemporaryDirectory&& other) noexcept
    : path_(std::exchange(other.path_, {})),
      objects_(std::move(other.objects_)),
      directories_(other.directories_) {}

TemporaryDirectory::~TemporaryDirectory() {
  if (!path_.empty()) (void)remove(path_, objects_);
}

Result<std::string> TemporaryDirectory::add_directory() {
  std::string path = path_ + "/" + std::to_string(directories_++);
  if (mkdir(path.c_str(), 0755) != 0) return os::os_error("cannot create " + path);
  return path;
}

}  // namespace es::layers
