#include "platform/linux/os/process.h"

#include <malloc.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <climits>

namespace es::os {

FileHandle open_process(int pid) {
  return FileHandle(static_cast<int>(syscall(SYS_pidfd_open, pid, 0)));
}

FileHandle copy_descriptor(const FileHandle& process, int number) {
  return FileHandle(static_cast<int>(syscall(SYS_pidfd_getfd, process.get(), number, 0)));
}

std::string program_path() {
  constexpr std::string_view kReplaced = " (deleted)";
  std::string path(PATH_MAX, '\0');
  const ssize_t length = readlink("/proc/self/exe", path.data(), path.size());
  path.resize(static_cast<size_t>(std::max<ssize_t>(length, 0)));
  if (path.ends_with(kReplaced)) path.resize(path.size() - kReplaced.size());
  return path;
}

size_t descriptor_limit() { return static_cast<size_t>(sysconf(_SC_OPEN_MAX)); }

void raise_descriptor_limit(size_t wanted) {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = std::clamp<rlim_t>(wanted, limit.rlim_cur, limit.rlim_max);
  setrlimit(RLIMIT_NOFILE, &limit);
}

void release_free_memory() { malloc_trim(0); }

}  // namespace es::os
