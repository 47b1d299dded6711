#pragma once
// TemporaryFolder: a directory for unfinished files. It is removed with its content when the object
// is destroyed.

#include <cstdint>
#include <string>

#include "core/base/result.h"

namespace es::layers {

class TemporaryFolder {
 public:
  // Creates a folder with a new name in `parent`. Errors: kIo.
  static Result<TemporaryFolder> make(const std::string& parent);

  TemporaryFolder(TemporaryFolder&& other) noexcept;
  TemporaryFolder& operator=(TemporaryFolder&& other) = delete;
  // Files that cannot be removed stay until the store is opened the next time.
  ~TemporaryFolder();

  // Adds an empty folder that everybody can read, like the root of an image. Errors: kIo.
  Result<std::string> add_folder();

 private:
  explicit TemporaryFolder(std::string path) : path_(std::move(path)) {}

  std::string path_;  // empty: moved away
  uint64_t folders_ = 0;
};

}  // namespace es::layers
