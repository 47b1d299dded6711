#include "platform/linux/os/process.h"

#include <malloc.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>

namespace es::os {

FileHandle open_process(int pid) {
  return FileHandle(static_cast<int>(syscall(SYS_pidfd_open, pid, 0)));
}

FileHandle copy_descriptor(const FileHandle& process, int number) {
  return FileHandle(static_cast<int>(syscall(SYS_pidfd_getfd, process.get(), number, 0)));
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
