#pragma once
// Reads and writes whole files.

#include <string>
#include <string_view>

#include "core/base/result.h"
#include "platform/linux/os/file_handle.h"

namespace es::os {

// Default limit for files of /proc and /sys, and for short configuration files.
constexpr size_t kSmallFileBytes = 64 << 10;

// `flags`: as for open(2), without O_CREAT; O_CLOEXEC is added. Errors: kNotFound, kIo.
Result<FileHandle> open_file(const std::string& path, int flags);

// Reads the whole file. Errors: kNotFound, kIo, kLimit if it is larger than `max_bytes`.
Result<std::string> read_file(const std::string& path, size_t max_bytes);

// For files of the kernel and of the shim. Ignores everything after the first `max_bytes`. Errors:
// kNotFound, kIo.
Result<std::string> read_small_file(const std::string& path, size_t max_bytes = kSmallFileBytes);

// Reads from the current position to the end, but at most `max_bytes`. `name` is for error
// messages. Errors: kIo.
Result<std::string> read_rest(int file, const std::string& name, size_t max_bytes);

// Writes to an existing file. Errors: kNotFound, kIo.
Status write_small_file(const std::string& path, std::string_view text);

// Creates a file with exactly this mode, regardless of the umask, and returns it open for writing.
// Never follows a link. Errors: kIo, also if the file exists.
Result<FileHandle> create_file(const std::string& path, std::string_view bytes, unsigned mode);

// Continues after interruptions. Returns false if not everything was written; errno says why.
bool write_all(int file, std::string_view bytes);

// Returns $TMPDIR, or else /var/tmp, because /tmp is often in memory.
std::string temporary_directory();
// Returns a file without a name on the disk of `directory`, open for reading and writing. Errors: kIo.
Result<FileHandle> create_unnamed_file(const std::string& directory);
// Returns a file without a name, which is in memory on Linux; empty on failure.
FileHandle open_memory_file();

bool exists(const std::string& path);
// Like exists(), but it does not follow a final link, and returns true after an error of the disk.
bool may_exist(const std::string& path);

// Returns the target of a symbolic link, as readlinkat(2) does. Empty if `name` is no link or cannot
// be read; errno says why.
std::string link_target(int directory, const std::string& name);
// Returns the absolute path without links, as realpath(3) does. Empty if the path leads nowhere.
std::string resolved_path(const std::string& path);

// Returns true if one of the space-separated patterns matches, as with fnmatch(3) without flags.
bool matches_any(std::string_view patterns, const std::string& name);

}  // namespace es::os
