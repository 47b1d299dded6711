#pragma once
// ShimProgram: the executable of the shim, which is embedded in the daemon. It runs from memory,
// because /run may be mounted noexec, or from a file if the kernel forbids that.

#include <string>
#include <string_view>

#include "core/base/result.h"
#include "platform/linux/os/file_handle.h"

namespace es::runtime {

// Descriptors that a running shim holds for the daemon (docs/internals/formats/shim.md). They must
// match services/daemon/shim/options.h.
constexpr int kShimDnsSocket = 7;
constexpr int kShimApiSocket = 8;
constexpr int kShimInput = 32;

class ShimProgram {
 public:
  // `bytes`: the executable. `directory`: for the file, if it is needed. Errors: kIo.
  static Result<ShimProgram> make(std::string_view bytes, const std::string& directory);

  // For execve, in this process and its children.
  const std::string& path() const { return path_; }

 private:
  ShimProgram(os::FileHandle memory, std::string path)
      : memory_(std::move(memory)), path_(std::move(path)) {}

  os::FileHandle memory_;  // empty if the shim runs from a file
  std::string path_;
};

}  // namespace es::runtime
