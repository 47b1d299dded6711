#pragma once
// Spool: keeps bytes for a reader that must not slow their writer down. Its functions block.

#include <functional>

#include "core/base/result.h"
#include "platform/linux/os/file_handle.h"

namespace es::mirrors {

// A spool uses the disk only when it has more than this.
constexpr size_t kSpoolMemoryBytes = 4 << 20;

// Takes all the bytes, which are never empty.
using ByteSink = std::function<Status(std::string_view)>;

class Spool {
 public:
  // `path` is absolute, and does not exist. The file loses this name as soon as it is created.
  explicit Spool(std::string path) : path_(std::move(path)) {}

  // Errors: kLimit if the disk is too full; kIo.
  Status append(std::string_view bytes);
  // Call this once, last. Errors: kIo; those of `sink`.
  Status drain(const ByteSink& sink);

 private:
  const std::string path_;
  os::FileHandle file_;
  std::string newest_;  // follows what the file has
};

}  // namespace es::mirrors
