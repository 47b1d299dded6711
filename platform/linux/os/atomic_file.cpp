#include "platform/linux/os/atomic_file.h"

#include <fcntl.h>
#include <unistd.h>
#ifndef __APPLE__
#include <linux/magic.h>
#include <sys/vfs.h>
#endif

#include <cerrno>
#include <cstdio>

#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/write_pacer.h"

namespace es::os {

namespace {

std::string directory_of(const std::string& path) {
  const size_t slash = path.rfind('/');
  if (slash == std::string::npos) return ".";
  return slash == 0 ? "/" : path.substr(0, slash);
}

Status sync_directory_of(const std::string& path) {
  const std::string directory = directory_of(path);
  const FileHandle open_directory(open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!open_directory || !sync_directory(open_directory.get()))
    return os_error("cannot sync the directory " + directory);
  return {};
}

}  // namespace

// The vfat driver of Linux 6.12 gives a renamed file its size and its clusters only when it writes
// the file's inode, so fsync of the directory alone stores an empty file. In a new directory, that
// call may store nothing. It still follows syncfs, because it flushes the cache of the device. The
// kernel also reports success if the server of a FUSE file system has no such call.
bool sync_directory(int directory) {
#ifndef __APPLE__
  struct statfs disk{};
  if (fstatfs(directory, &disk) == 0 &&
      (disk.f_type == MSDOS_SUPER_MAGIC || disk.f_type == FUSE_SUPER_MAGIC) &&
      !sync_file_system(directory))
    return false;
#endif
  return fsync(directory) == 0;
}

// For FUSE, syncfs(2) only hands the data to the server, whose own writes then wait in the cache of
// another file system or of a device. Nothing tells which one that is, so all are synced.
bool sync_file_system([[maybe_unused]] int file) {
#ifndef __APPLE__
  struct statfs disk{};
  if (syncfs(file) != 0 || fstatfs(file, &disk) != 0) return false;
  if (disk.f_type != FUSE_SUPER_MAGIC) return true;
#endif
  sync();
  return true;
}

Status write_file_atomically(const std::string& path, std::string_view bytes, unsigned mode) {
  const std::string scratch = path + ".new";
  // Never write into a file, or through a link, that another process made.
  if (unlink(scratch.c_str()) != 0 && errno != ENOENT) return os_error("cannot replace " + scratch);
  ES_TRY(const FileHandle file, create_file(scratch, {}, mode));
  if (!WritePacer().write(file.get(), bytes).ok()) return os_error("cannot write " + scratch);
  if (fsync(file.get()) != 0) return os_error("cannot sync " + scratch);
  return rename_durably(scratch, path);
}

Status rename_durably(const std::string& from, const std::string& to) {
  if (std::rename(from.c_str(), to.c_str()) != 0)
    return os_error("cannot rename " + from + " to " + to);
  return sync_directory_of(to);
}

Status remove_file(const std::string& path) {
  if (unlink(path.c_str()) == 0) return sync_directory_of(path);
  return errno == ENOENT ? Status() : os_error("cannot remove " + path);
}

}  // namespace es::os
