#pragma once
// Packs a small file or directory into the archive of core/model/config_archive.h, and unpacks it.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/result.h"

namespace es::layers {

struct TreeLimits {
  size_t content_bytes = 0;  // of all files together
  size_t archive_bytes = 0;  // with headers, before compression
};

// Returns a tar archive of `path`, compressed with zstd. It has no times and a fixed order, so the
// same files give the same bytes. Only `path` itself may be a link that is followed. Each of
// `emptied`, paths below it such as "/a/b", becomes an empty directory. Errors: kLimit, kNotFound,
// kIo.
Result<std::string> pack_tree(const std::string& path, const std::vector<std::string>& emptied,
                              TreeLimits limits);
// Returns the archive of an empty directory that belongs to root.
std::string pack_empty_directory(uint32_t mode);

struct FileOwner {
  uint32_t uid = 0;
  uint32_t gid = 0;
};

// Creates kArchiveRoot in `directory`, which nobody else may change. `owner` replaces the owners of
// the archive. Errors: kInvalid, also if the result is neither a file nor a directory; kLimit above
// `max_archive_bytes`; kIo.
Status unpack_tree(std::string archive, const std::string& directory, size_t max_archive_bytes,
                   std::optional<FileOwner> owner = {});

}  // namespace es::layers
