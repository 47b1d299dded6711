#include "platform/linux/os/open_inside.h"

#include <fcntl.h>
#include <limits.h>
#ifndef ES_CLIENT
#include <linux/openat2.h>
#include <sys/syscall.h>
#endif

#include <algorithm>
#include <vector>

#include "platform/linux/os/file.h"
#include "platform/linux/os/portable.h"

namespace es::os {

namespace {

FileHandle fail_with(int code) {
  errno = code;
  return {};
}

#ifdef ES_CLIENT
FileHandle open_by_kernel(int, const std::string&, int, Links) { return fail_with(ENOSYS); }
#else
FileHandle open_by_kernel(int root, const std::string& path, int flags, Links links) {
  open_how how{};
  how.flags = static_cast<unsigned>(flags | O_CLOEXEC);
  how.resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS;
  if (links == Links::kRefused) how.resolve |= RESOLVE_NO_SYMLINKS;
  const char* const name = path.empty() ? "." : path.c_str();
  return FileHandle(static_cast<int>(syscall(SYS_openat2, root, name, &how, sizeof how)));
}
#endif

// Removes the first name from `path` and returns it; "" if there is none. Keeps the slash after the
// name, because a trailing slash asks for a directory.
std::string take_name(std::string& path) {
  path.erase(0, std::min(path.find_first_not_of('/'), path.size()));
  const std::string name = path.substr(0, path.find('/'));
  path.erase(0, name.size());
  return name;
}

// ".." goes back in `ancestors` instead of being looked up, because the current directory may have
// been moved out of the root in the meantime.
FileHandle open_step_by_step(int root, std::string path, int flags, Links links) {
  std::vector<FileHandle> ancestors;
  size_t followed = 0;
  for (;;) {
    const std::string name = take_name(path);
    const int directory = ancestors.empty() ? root : ancestors.back().get();
    const char* const component = name.empty() ? "." : name.c_str();
    if (name == ".") continue;
    if (name == "..") {
      if (!ancestors.empty()) ancestors.pop_back();
      continue;
    }
    if (const std::string target = link_target(directory, component); !target.empty()) {
      if (links == Links::kRefused || ++followed > kMaxLinks) return fail_with(ELOOP);
      if (target.starts_with('/')) ancestors.clear();
      path.insert(0, target);
      continue;
    }
    if (path.empty())
      return FileHandle(openat(directory, component, flags | O_NOFOLLOW | O_CLOEXEC));
    if (ancestors.size() == kMaxDepth) return fail_with(ENAMETOOLONG);
    ancestors.emplace_back(
        openat(directory, component, kPathOnly | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
    if (!ancestors.back()) return {};
  }
}

}  // namespace

FileHandle open_inside(int root, const std::string& path, int flags, Links links,
                       Resolver preferred) {
  if (preferred == Resolver::kKernel) {
    FileHandle found = open_by_kernel(root, path, flags, links);
    if (found || (errno != ENOSYS && errno != EAGAIN)) return found;
  }
  return open_step_by_step(root, path, flags, links);
}

}  // namespace es::os
