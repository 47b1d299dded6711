#include "platform/linux/store/directory_disk.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "platform/linux/os/os_error.h"

namespace es::store {

namespace {

// Less free space counts as full, because the next checkpoint or snapshot would fail again.
constexpr uint64_t kMinFreeBytes = 1 << 20;
constexpr size_t kProbeBytes = 64 << 10;  // written; the rest of kMinFreeBytes is only allocated
constexpr const char* kProbeFile = "probe";
// Should hold Raft's log between two snapshots, and a snapshot.
constexpr off_t kReserveBytes = 4 << 20;
// The reserve shrinks by multiples of this. It is small, because a task takes what is left over.
constexpr uint64_t kReleaseUnitBytes = 16 << 10;

std::string reason_for(int code) {
  if (code == ENOSPC || code == EDQUOT) return "the data disk is full";
  return code == EROFS ? "the data disk is read-only" : "the data disk fails";
}

}  // namespace

// Reads errno, so call it right after the failed system call.
Error DirectoryDisk::io_error(const char* action, const std::string& name) const {
  const int code = errno;
  const Error cause = os::os_error(std::string("cannot ") + action + " " + path_of(name), code);
  return {Errc::kIo, reason_for(code) + " (" + cause.message + ")"};
}

// Opens files read-only until the first write, so that a store on a read-only disk can be loaded.
Result<int> DirectoryDisk::descriptor(const std::string& name, bool for_writing) {
  OpenFile& file = files_[name];
  if (!file.handle || (for_writing && !file.is_writable)) {
    const int flags = for_writing ? O_RDWR | O_CREAT : O_RDONLY;
    const std::string path = path_of(name);
    os::FileHandle opened(::open(path.c_str(), flags | O_CLOEXEC, 0600));
    if (!opened && errno == ENOSPC) {  // no inode is free, so take that of the reserve
      unlink(reserve_path_.c_str());
      opened = os::FileHandle(::open(path.c_str(), flags | O_CLOEXEC, 0600));
    }
    if (!opened) return io_error("open", name);
    file = {std::move(opened), for_writing};
  }
  return file.handle.get();
}

Result<uint64_t> DirectoryDisk::size(const std::string& name) {
  struct stat info{};
  if (stat(path_of(name).c_str(), &info) == 0) return static_cast<uint64_t>(info.st_size);
  return errno == ENOENT ? not_found(name + " is gone") : io_error("find", name);
}

Result<std::string> DirectoryDisk::read(const std::string& name, uint64_t offset, size_t length) {
  ES_TRY(const int file, descriptor(name, false));
  std::string bytes(length, '\0');
  size_t done = 0;
  while (done < length) {
    const ssize_t count =
        pread(file, bytes.data() + done, length - done, static_cast<off_t>(offset + done));
    if (count == 0) break;
    if (count < 0 && errno != EINTR) return io_error("read", name);
    if (count > 0) done += static_cast<size_t>(count);
  }
  bytes.resize(done);
  return bytes;
}

Status DirectoryDisk::do_write(const std::string& name, uint64_t offset, std::string_view bytes) {
  ES_TRY(const int file, descriptor(name, true));
  for (size_t done = 0; done < bytes.size();) {
    const ssize_t count =
        pwrite(file, bytes.data() + done, bytes.size() - done, static_cast<off_t>(offset + done));
    if (count < 0 && errno == ENOSPC && release_reserve(bytes.size() - done)) continue;
    if (count < 0 && errno != EINTR) return io_error("write", name);
    if (count > 0) done += static_cast<size_t>(count);
  }
  return {};
}

Status DirectoryDisk::truncate(const std::string& name, uint64_t size_bytes) {
  ES_TRY(const int file, descriptor(name, true));
  return ftruncate(file, static_cast<off_t>(size_bytes)) == 0 ? Status()
                                                              : io_error("shorten", name);
}

Status DirectoryDisk::do_sync(const std::string& name) {
  ES_TRY(const int file, descriptor(name, true));
  if (fdatasync(file) == 0) return {};
  Error error = io_error("sync", name);
  drop_cache(name);  // see probe(); the next reader may be another process
  return error;
}

Status DirectoryDisk::do_sync_directory() {
  const os::FileHandle directory(::open(path_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return directory && fsync(directory.get()) == 0 ? Status() : io_error("sync", "");
}

Status DirectoryDisk::do_remove(const std::string& name) {
  files_.erase(name);
  return unlink(path_of(name).c_str()) == 0 ? Status() : io_error("remove", name);
}

uint64_t DirectoryDisk::free_bytes() {
  struct statvfs info{};
  return statvfs(path_.c_str(), &info) == 0 ? uint64_t{info.f_bavail} * info.f_frsize : 0;
}

// The file is never synced: if a power cut loses it, the next start allocates it again.
void DirectoryDisk::refill_reserve() {
  if (reserve_path_.empty()) return;
  const os::FileHandle file(::open(reserve_path_.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  struct stat info{};
  // A copy of the data directory may have a sparse file.
  if (file && fstat(file.get(), &info) == 0 && info.st_blocks * 512 < kReserveBytes)
    static_cast<void>(fallocate(file.get(), 0, 0, kReserveBytes) == 0);
}

// Returns false if nothing was left. Keeps errno.
bool DirectoryDisk::release_reserve(size_t wanted_bytes) const {
  const int code = errno;
  const auto step_bytes = static_cast<off_t>(round_up(wanted_bytes, kReleaseUnitBytes));
  struct stat info{};
  const bool is_released =
      stat(reserve_path_.c_str(), &info) == 0 && info.st_size > 0 &&
      ::truncate(reserve_path_.c_str(), std::max<off_t>(info.st_size - step_bytes, 0)) == 0;
  errno = code;
  return is_released;
}

// Does nothing if the file system cannot allocate without writing.
Status DirectoryDisk::allocate(const std::string& name, uint64_t size_bytes) {
  ES_TRY(const int file, descriptor(name, true));
  while (fallocate(file, 0, 0, static_cast<off_t>(size_bytes)) != 0 && errno != EOPNOTSUPP) {
    if (errno != EINTR) return io_error("extend", name);
  }
  return {};
}

void DirectoryDisk::drop_cache(const std::string& name) {
  const auto file = files_.find(name);
  if (file != files_.end())
    static_cast<void>(posix_fadvise(file->second.handle.get(), 0, 0, POSIX_FADV_DONTNEED));
}

// After a failed sync, the kernel's cache may hold pages that never reached the medium (Rebello et
// al., "Can Applications Recover from fsync Failures?", 2020). A quota or a bad card shows only
// when something is written and synced.
Status DirectoryDisk::probe() {
  for (const auto& [name, file] : files_) drop_cache(name);
  files_.clear();
  struct statvfs info{};
  if (statvfs(path_.c_str(), &info) != 0) return io_error("find", "");
  if ((info.f_flag & ST_RDONLY) != 0) return Error{Errc::kIo, reason_for(EROFS)};
  // Space that is reserved for root counts as free, because the daemon is root. But this number
  // includes what ext4 keeps for itself, and ignores quotas, so the space is also allocated.
  if (info.f_bfree * info.f_frsize < kMinFreeBytes) return Error{Errc::kIo, reason_for(ENOSPC)};
  Status status = write(kProbeFile, 0, std::string(kProbeBytes, 'x'));
  if (status.ok()) status = allocate(kProbeFile, kMinFreeBytes);
  if (status.ok()) status = sync(kProbeFile);
  static_cast<void>(do_remove(kProbeFile).ok());
  return status;
}

}  // namespace es::store
