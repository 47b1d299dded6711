#pragma once
// RootedDir: a directory with file operations that cannot leave it (path traversal). They never
// follow "..", absolute paths, or symbolic links that a hostile archive has created
// (os::open_inside, with links refused).

#include <sys/types.h>

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/result.h"
#include "platform/linux/os/file_handle.h"
#include "platform/linux/os/open_inside.h"

namespace es::layers {

// Returns the parent of a cleaned path; "" is the root.
std::string parent_path(const std::string& path);

class RootedDir {
 public:
  static constexpr size_t kMaxPathBytes = 4095;  // PATH_MAX without the final zero
  static constexpr size_t kMaxDepth = os::kMaxDepth;

  using Resolver = os::Resolver;

  // Errors: kIo.
  static Result<RootedDir> open(const std::string& path, Resolver resolver = Resolver::kKernel);

  // Converts a path from an archive ("./a//b/", "/a/c/../b") to "a/b"; "" is the root itself. Errors:
  // kInvalid for a ".." that leaves the root, a zero byte, and paths that are too long or too deep.
  static Result<std::string> clean(std::string_view path);

  // The open parent and the last name of a cleaned path that is not empty.
  struct Location {
    os::FileHandle parent;
    std::string name;
  };
  // Opens the parent of `path`, and creates missing parents with mode 0755. Errors: kInvalid if the
  // path leads through a symbolic link or a file, kIo.
  Result<Location> create_parents(const std::string& path) const;
  // Opens the parent of `path`. Errors: kInvalid if the parent does not exist or the path leads
  // through a symbolic link.
  Result<Location> locate(const std::string& path) const;
  // Opens the directory itself, or the root. Errors: those of locate().
  Result<os::FileHandle> directory(const std::string& path) const;

  // Returns the cleaned path without symbolic links of the same file; nothing if there is no such
  // file. It follows links as if this directory were "/".
  std::optional<std::string> real_path(const std::string& path) const;

  int descriptor() const { return root_.get(); }

  // Those who list the tree leave out each cleaned path for which `test` is true.
  void hide(std::function<bool(const std::string&)> test) { is_hidden_ = std::move(test); }
  bool is_hidden(const std::string& path) const { return is_hidden_ && is_hidden_(path); }

 private:
  RootedDir(os::FileHandle root, Resolver resolver) : root_(std::move(root)), resolver_(resolver) {}

  os::FileHandle open_directory(int root, const std::string& path) const;

  os::FileHandle root_;
  Resolver resolver_;
  std::function<bool(const std::string&)> is_hidden_;
};

}  // namespace es::layers
