#include "platform/linux/os/file.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstdlib>

#include <fnmatch.h>
#include "core/base/text.h"
#include "core/base/unset_bytes.h"
#include "platform/linux/os/os_error.h"

namespace es::os {

namespace {

// The first read of a file without a size, such as a pipe or a file of /proc: one page. The buffer
// then doubles.
constexpr size_t kReadChunkBytes = 4096;

// The file's size plus one byte, to detect the end. Not `max_bytes`: a board may not have that much
// memory.
size_t first_read_size(int file) {
  struct stat info{};
  const bool has_size = fstat(file, &info) == 0 && info.st_size > 0;
  return has_size ? static_cast<size_t>(info.st_size) + 1 : kReadChunkBytes;
}

}  // namespace

Result<FileHandle> open_file(const std::string& path, int flags) {
  FileHandle file(open(path.c_str(), flags | O_CLOEXEC));
  if (file) return file;
  const int code = errno;
  Error error = os_error("cannot open " + path, code);
  if (code == ENOENT) error.code = Errc::kNotFound;
  return error;
}

Result<std::string> read_rest(int file, const std::string& name, size_t max_bytes) {
  std::string bytes = unset_bytes(std::min(first_read_size(file), max_bytes));
  size_t size = 0;
  while (size < max_bytes) {
    if (size == bytes.size())
      resize_unset(bytes, std::min(size + std::max(size, kReadChunkBytes), max_bytes));
    const ssize_t got = read(file, bytes.data() + size, bytes.size() - size);
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return os_error("cannot read " + name);
    if (got == 0) break;
    size += static_cast<size_t>(got);
  }
  bytes.resize(size);
  return bytes;
}

Result<std::string> read_small_file(const std::string& path, size_t max_bytes) {
  ES_TRY(const FileHandle file, open_file(path, O_RDONLY));
  return read_rest(file.get(), path, max_bytes);
}

Result<std::string> read_file(const std::string& path, size_t max_bytes) {
  auto bytes = read_small_file(path, max_bytes + 1);
  if (!bytes.ok() || bytes->size() <= max_bytes) return bytes;
  return over_limit(path + " is larger than " + std::to_string(max_bytes) + " bytes");
}

bool write_all(int file, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = write(file, bytes.data(), bytes.size());
    if (written < 0 && errno == EINTR) continue;
    if (written == 0) errno = ENOSPC;
    if (written <= 0) return false;
    bytes.remove_prefix(static_cast<size_t>(written));
  }
  return true;
}

Status write_small_file(const std::string& path, std::string_view text) {
  ES_TRY(const FileHandle file, open_file(path, O_WRONLY));
  return write_all(file.get(), text) ? Status() : os_error("cannot write " + path);
}

Result<FileHandle> create_file(const std::string& path, std::string_view bytes, unsigned mode) {
  FileHandle file(
      open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, mode & 0700));
  if (!file) return os_error("cannot create " + path);
  if (fchmod(file.get(), mode) != 0) return os_error("cannot set the mode of " + path);
  if (!write_all(file.get(), bytes)) return os_error("cannot write " + path);
  return file;
}

std::string resolved_path(const std::string& path) {
  char resolved[PATH_MAX];
  return realpath(path.c_str(), resolved) == nullptr ? "" : resolved;
}

std::string link_target(int directory, const std::string& name) {
  char target[PATH_MAX];
  const ssize_t size = readlinkat(directory, name.c_str(), target, sizeof target);
  return {target, size < 0 ? 0 : static_cast<size_t>(size)};
}

std::string temporary_directory() {
  const char* const variable = std::getenv("TMPDIR");
  return variable != nullptr && *variable != '\0' ? variable : "/var/tmp";
}

Result<FileHandle> create_unnamed_file(const std::string& directory) {
  if (directory.empty()) return Error{Errc::kIo, "there is no directory for a temporary file"};
  std::string path = directory + "/.edgeswarm-XXXXXX";
  FileHandle file(mkostemp(path.data(), O_CLOEXEC));
  if (!file) return os_error("cannot create a file in " + directory);
  unlink(path.c_str());
  return file;
}

FileHandle open_memory_file() {
#ifdef ES_CLIENT
  Result<FileHandle> file = create_unnamed_file("/tmp");
  return file.ok() ? *std::move(file) : FileHandle();
#else
  return FileHandle(memfd_create("edgeswarm", MFD_CLOEXEC));
#endif
}

bool exists(const std::string& path) { return access(path.c_str(), F_OK) == 0; }

bool matches_any(std::string_view patterns, const std::string& name) {
  return std::ranges::any_of(split_nonempty(patterns, ' '), [&](std::string_view one) {
    return fnmatch(std::string(one).c_str(), name.c_str(), 0) == 0;
  });
}

bool may_exist(const std::string& path) {
  struct stat info{};
  return lstat(path.c_str(), &info) == 0 || errno != ENOENT;
}

}  // namespace es::os
