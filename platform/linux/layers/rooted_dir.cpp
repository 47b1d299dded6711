#include "platform/linux/layers/rooted_dir.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "core/base/text.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/portable.h"

namespace es::layers {

namespace {

constexpr size_t kMaxNameBytes = 255;  // NAME_MAX
constexpr mode_t kParentMode = 0755;

Error path_error(const std::string& path) {
  if (errno == ELOOP) return invalid("\"" + path + "\" leads through a symbolic link");
  if (errno == ENOTDIR) return invalid("\"" + path + "\" leads through a file");
  if (errno == ENOENT) return invalid("\"" + path + "\" does not exist");
  return os::os_error("cannot open \"" + path + "\"");
}

std::string name_of(const std::string& path) {
  return path.substr(path.rfind('/') + 1);  // npos + 1 is 0
}

// Returns the absolute path without links, with a slash at its end; empty if it is unknown.
std::string real_path_of(const os::FileHandle& file) {
  const std::string path = os::link_target(AT_FDCWD, file.proc_path());
  return path.empty() ? path : path + "/";
}

}  // namespace

std::string parent_path(const std::string& path) {
  const size_t slash = path.rfind('/');
  return slash == path.npos ? std::string() : path.substr(0, slash);
}

Result<RootedDir> RootedDir::open(const std::string& path, Resolver resolver) {
  os::FileHandle root(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW));
  if (!root) return os::os_error("cannot open " + path);
  return RootedDir(std::move(root), resolver);
}

os::FileHandle RootedDir::open_directory(int root, const std::string& path) const {
  return os::open_inside(root, path, O_RDONLY | O_DIRECTORY, os::Links::kRefused, resolver_);
}

Result<std::string> RootedDir::clean(std::string_view path) {
  // An archive writes a directory as "./PATH/".
  if (path.starts_with("./")) path.remove_prefix(2);
  if (path.ends_with('/')) path.remove_suffix(1);
  if (path.size() > kMaxPathBytes)
    return invalid("a path of " + std::to_string(path.size()) + " bytes is too long");
  if (path.find('\0') != path.npos) return invalid("a path has a zero byte in it");
  std::string clean;
  size_t depth = 0;
  for (const std::string_view name : split_nonempty(path, '/')) {
    if (name == ".") continue;
    if (name == "..") {
      if (depth-- == 0) return invalid("a path with \"..\" in it leads out of the archive");
      clean = parent_path(clean);
      continue;
    }
    if (name.size() > kMaxNameBytes)
      return invalid("a name of " + std::to_string(name.size()) + " bytes is too long");
    if (++depth > kMaxDepth)
      return invalid("a path has more than " + std::to_string(kMaxDepth) + " parts");
    if (!clean.empty()) clean += '/';
    clean += name;
  }
  return clean;
}

Result<os::FileHandle> RootedDir::directory(const std::string& path) const {
  os::FileHandle directory = open_directory(root_.get(), path);
  if (!directory) return path_error(path);
  return directory;
}

std::optional<std::string> RootedDir::real_path(const std::string& path) const {
  const std::string real = real_path_of(
      os::open_inside(root_.get(), "./" + path, os::kPathOnly, os::Links::kFollowed, resolver_));
  const std::string root = real_path_of(root_);
  if (root.empty() || !real.starts_with(root)) return std::nullopt;
  Result<std::string> cleaned = clean(std::string_view(real).substr(root.size()));
  if (!cleaned.ok()) return std::nullopt;
  return std::move(cleaned).value();
}

Result<RootedDir::Location> RootedDir::locate(const std::string& path) const {
  ES_TRY(os::FileHandle parent, directory(parent_path(path)));
  return Location{std::move(parent), name_of(path)};
}

Result<RootedDir::Location> RootedDir::create_parents(const std::string& path) const {
  const std::string parents = parent_path(path);
  os::FileHandle parent = open_directory(root_.get(), parents);
  if (!parent && errno == ENOENT) {
    // Creates the parent's own parent first; clean() limits the depth.
    ES_TRY(const Location above, create_parents(parents));
    if (mkdirat(above.parent.get(), above.name.c_str(), kParentMode) != 0 && errno != EEXIST) {
      return os::os_error("cannot create \"" + parents + "\"");
    }
    parent = open_directory(above.parent.get(), above.name);
    // Neither the umask nor a set-group-ID bit above it changes the mode.
    if (parent && fchmod(parent.get(), kParentMode) != 0) return path_error(path);
  }
  if (!parent) return path_error(path);
  return Location{std::move(parent), name_of(path)};
}

}  // namespace es::layers
