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

// Makes the renames and removals in the open `directory` durable. On FAT, it writes all dirty data
// of that file system. Returns false, and sets errno, if it fails.
bool sync_directory(int directory);

}  // namespace es::os
