#pragma once
// TemporaryDirectory: a directory for unfinished files. It is removed with its content when the
// object is destroyed.

#include <cstdint>
#include <string>

#include "core/base/result.h"

namespace es::layers {

class TemporaryDirectory {
 public:
  // Creates a directory with a new name in `parent`. `objects`: the object store of the layers that
  // it will hold. Errors: kIo.
  static Result<TemporaryDirectory> make(const std::string& parent, std::string objects);
  // Removes such a directory, which an earlier daemon may have left. Errors: kIo.
  static Status remove(const std::string& path, const std::string& objects);

  TemporaryDirectory(TemporaryDirectory&& other) noexcept;
  TemporaryDirectory& operator=(TemporaryDirectory&& other) = delete;
  // Files that cannot be removed stay until the store is opened the next time.
  ~TemporaryDirectory();

  // Adds an empty directory that everybody can read, like the root of an image. Errors: kIo.
  Result<std::string> add_directory();

 private:
  TemporaryDirectory(std::string path, std::string objects)
      : path_(std::move(path)), objects_(std::move(objects)) {}

  std::string path_;  // empty: moved away
  std::string objects_;
  uint64_t directories_ = 0;
};

}  // namespace es::layers
