#pragma once
// Packs a file or directory of a stack into the archive of core/model/config_archive.h, and unpacks
// it. Nobody may change the tree meanwhile; TreeArchive is for those of containers.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/model/config_archive.h"
#include "platform/linux/layers/tar_writer.h"

namespace es::layers {

// Lists the files, directories and symbolic links of a tree in a fixed order, each directory before
// its content. Only the top may be a link that is followed.
class SortedWalk {
 public:
  // Each of `emptied`, paths below `top` such as "/a/b", is listed as an empty directory.
  SortedWalk(std::string top, std::vector<std::string> emptied)
      : top_(std::move(top)), emptied_(std::move(emptied)) {}

  // As `cp -a` sees a tree: it follows no link at the top, and has FIFOs.
  static SortedWalk exact(std::string top) {
    SortedWalk walk(std::move(top), {});
    walk.is_exact_ = true;
    return walk;
  }

  // The entry's path is "" for the top, and otherwise like "/a/b". Returns nothing at the end.
  // Errors: kIo.
  Result<std::optional<TarEntry>> next();
  // Errors: kNotFound, kIo.
  Result<std::unique_ptr<ByteSource>> open(const TarEntry& file) const;

 private:
  Status push_names(const std::string& directory, bool exists);

  std::string top_;
  std::vector<std::string> emptied_;
  bool is_exact_ = false;
  std::vector<std::string> pending_{""};  // the next one last
};

// The tar archive of a walk. Without times, the same files give the same bytes.
class PackedTree final : public TarWriter {
 public:
  PackedTree(SortedWalk walk, bool has_times, std::string top_name = kArchiveRoot)
      : walk_(std::move(walk)), has_times_(has_times), top_name_(std::move(top_name)) {}

 private:
  Result<std::optional<Member>> next_member() override;

  SortedWalk walk_;
  bool has_times_;
  std::string top_name_;
};

// Returns the archive of a walk without times, compressed with zstd. Errors: kLimit if it has more
// than kMaxMountedArchiveBytes before that; kNotFound, kIo.
Result<std::string> pack_tree(SortedWalk walk);
// Returns the archive of an empty directory that belongs to root.
std::string pack_empty_directory(uint32_t mode);

// Creates kArchiveRoot in `directory`, which nobody else may change. Errors: kInvalid, also if the
// result is neither a file nor a directory; kLimit above `max_archive_bytes`; kIo.
Status unpack_tree(std::string archive, const std::string& directory, size_t max_archive_bytes);

}  // namespace es::layers
