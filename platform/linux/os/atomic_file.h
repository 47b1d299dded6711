#pragma once
// Changes to files that are durable when they return. After a power cut, a file has either its old
// or its new content. FAT has no journal, so there this holds only for a cut after the return.

#include <string>
#include <string_view>

#include "core/base/result.h"

namespace es::os {

// Writes `PATH.new`, syncs it, and renames it to PATH. `mode` applies from the first byte on.
// Errors: kIo.
Status write_file_atomically(const std::string& path, std::string_view bytes, unsigned mode);

// Pre: `from` is synced. Errors: kIo.
Status rename_durably(const std::string& from, const std::string& to);

// Succeeds if there is no such file. Errors: kIo.
Status remove_file(const std::string& path);

// Makes the renames and removals in the open `directory` durable. On FAT and FUSE, it does so with
// sync_file_system(). Returns false, and sets errno, if it fails.
bool sync_directory(int directory);

// Makes all changes to the file system of the open `file` durable. Use it instead of syncfs(2).
// Returns false, and sets errno, if it fails.
bool sync_file_system(int file);

}  // namespace es::os
