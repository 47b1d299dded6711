#pragma once
// Creates directories, and reads the names in them.

#include <dirent.h>

#include <memory>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/os/file_handle.h"

namespace es::os {

// Creates the directory and its missing parents. Existing directories keep their mode. Errors: kIo.
Status make_directories(const std::string& path, unsigned mode);

// Returns the names in a small directory. Errors: kIo.
Result<std::vector<std::string>> list_names(const std::string& directory);

// Reads one name at a time, because a directory may hold a million names.
class DirectoryReader {
 public:
  explicit DirectoryReader(const std::string& path) : directory_(opendir(path.c_str())) {}
  explicit DirectoryReader(FileHandle directory);

  // False if the directory cannot be read; errno says why.
  explicit operator bool() const { return directory_ != nullptr; }
  int descriptor() const { return dirfd(directory_.get()); }

  // Skips "." and "..". Returns null at the end, with errno 0, or after a failure. The result is
  // valid until the next call.
  const dirent* next();

 private:
  struct Close {
    void operator()(DIR* directory) const { closedir(directory); }
  };
  std::unique_ptr<DIR, Close> directory_;
};

}  // namespace es::os
