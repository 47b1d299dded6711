#include "platform/linux/os/open_inside.h"

#include <fcntl.h>
#include <limits.h>
#include <linux/openat2.h>
#include <sys/syscall.h>

#include <algorithm>
#include <optional>
#include <vector>

namespace es::os {

namespace {

FileHandle open_by_kernel(int root, const std::string& path, int flags, Links links) {
  open_how how{};
  how.flags = static_cast<unsigned>(flags | O_CLOEXEC);
  how.resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS;
  if (links == Links::kRefused) how.resolve |= RESOLVE_NO_SYMLINKS;
  const char* const name = path.empty() ? "." : path.c_str();
  return FileHandle(static_cast<int>(syscall(SYS_openat2, root, name, &how, sizeof how)));
}

// Removes the first name from `path` and returns it; "" if there is none. Keeps the slash after the
// name, because a trailing slash asks for a directory.
std::string take_name(std::string& path) {
  path.erase(0, std::min(path.find_first_not_of('/'), path.size()));
  const std::string name = path.substr(0, path.find('/'));
  path.erase(0, name.size());
  return name;
}

std::optional<std::string> link_target(int directory, const std::string& name) {
  char target[PATH_MAX];
  const ssize_t size = readlinkat(directory, name.c_str(), target, sizeof target);
  if (size < 0) return std::nullopt;  // not a link; opening it reports other errors
  return std::string(target, static_cast<size_t>(size));
}

FileHandle refused(int code) {
  errno = code;
  return {};
}

// ".." returns to the previous directory of `way` and does not ask the disk: that directory may have been
// moved out of the root meanwhile.
FileHandle open_step_by_step(int root, std::string path, int flags, Links links) {
  std::vector<FileHandle> way;
  size_t followed = 0;
  for (;;) {
    const std::string name = take_name(path);
    const int directory = way.empty() ? root : way.back().get();
    const char* const here = name.empty() ? "." : name.c_str();
    if (name == ".") continue;
    if (name == "..") {
      if (!way.empty()) way.pop_back();
      continue;
    }
    if (const auto target = link_target(directory, here)) {
      if (links == Links::kRefused || ++followed > kMaxLinks) return refused(ELOOP);
      if (target->starts_with('/')) way.clear();
      path.insert(0, *target);
      continue;
    }
    if (path.empty()) return FileHandle(openat(directory, here, flags | O_NOFOLLOW | O_CLOEXEC));
    if (way.size() == kMaxDepth) return refused(ENAMETOOLONG);
    way.emplace_back(openat(directory, here, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
    if (!way.back()) return {};
  }
}

}  // namespace

FileHandle open_inside(int root, const std::string& path, int flags, Links links, Resolver wish) {
  if (wish == Resolver::kKernel) {
    FileHandle found = open_by_kernel(root, path, flags, links);
    if (found || (errno != ENOSYS && errno != EAGAIN)) return found;
  }
  return open_step_by_step(root, path, flags, links);
}

}  // namespace es::os
