#include "platform/linux/store/medium.h"

#include <fcntl.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cerrno>

#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"

namespace es::store {

namespace {

// Less free space counts as full, because the next batch would fail again.
constexpr uint64_t kRoomBytes = 1 << 20;
constexpr size_t kProbeBytes = 64 * 1024;

constexpr const char* kReadOnly = "the data disk is read-only";

Error refused(int code, const std::string& path) {
  if (code == ENOSPC || code == EDQUOT) return {Errc::kIo, kDiskFull};
  if (code == EROFS) return {Errc::kIo, kReadOnly};
  return {Errc::kIo, "the data disk fails (" + os::os_error(path, code).message + ")"};
}

Status write_probe(const std::string& path) {
  const std::string bytes(kProbeBytes, 'x');
  const os::FileHandle file(::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  const bool written = file && os::write_all(file.get(), bytes) && fsync(file.get()) == 0;
  return written ? Status() : refused(errno, path);
}

void forget_cached(const std::string& path) {
  const os::FileHandle file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file) static_cast<void>(posix_fadvise(file.get(), 0, 0, POSIX_FADV_DONTNEED));
}

}  // namespace

Status check_room(const std::string& dir) {
  struct statvfs facts {};
  if (statvfs(dir.c_str(), &facts) != 0) return refused(errno, dir);
  if ((facts.f_flag & ST_RDONLY) != 0) return Error{Errc::kIo, kReadOnly};
  // Space that is reserved for root counts as free, because the daemon is root.
  if (facts.f_bfree * facts.f_frsize < kRoomBytes) return Error{Errc::kIo, kDiskFull};
  return {};
}

Status try_medium(const std::string& dir) {
  ES_CHECK(check_room(dir));
  const std::string path = dir + "/probe";
  const Status written = write_probe(path);
  static_cast<void>(unlink(path.c_str()));
  ES_CHECK(written);
  for (const char* name : {"/edge.db", "/edge.db-wal", "/snapshot-1", "/snapshot-2"}) {
    forget_cached(dir + name);
  }
  return {};
}

}  // namespace es::store
