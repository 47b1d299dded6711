#include "services/daemon/host/memory_lock.h"

#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>

#include "platform/linux/os/os_error.h"

// malloc returns free pages with MADV_DONTNEED, which the kernel refuses for locked ones. In the
// static product, the linker sends glibc's own calls of madvise here (--wrap). The range holds
// nothing that is in use. MADV_DONTNEED_LOCKED would need Linux 5.18.
// NOLINTNEXTLINE(bugprone-reserved-identifier,readability-identifier-naming): the linker's name
extern "C" int __wrap___madvise(void* start, size_t size, int advice) {
  const auto advise = [&] { return static_cast<int>(syscall(SYS_madvise, start, size, advice)); };
  if (advise() == 0) return 0;
  if (errno != EINVAL || advice != MADV_DONTNEED) return -1;
  munlock(start, size);
  const int result = advise();
  mlock2(start, size, MLOCK_ONFAULT);
  return result;
}

namespace es::daemon {

Status lock_memory() {
  // Under a limit that applies, allocations would fail later. With a limit of 0, the call succeeds
  // only if none does.
  rlimit before{};
  getrlimit(RLIMIT_MEMLOCK, &before);
  const rlimit none{0, before.rlim_max};
  if (before.rlim_cur != RLIM_INFINITY) setrlimit(RLIMIT_MEMLOCK, &none);
  Status locked;
  if (mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT) != 0)
    locked = os::os_error("cannot lock the memory of the daemon (needs CAP_IPC_LOCK)");
  setrlimit(RLIMIT_MEMLOCK, &before);
  return locked;
}

}  // namespace es::daemon
