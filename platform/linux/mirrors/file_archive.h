#pragma once
// FileArchive: the tar archive of a volume, with owners, modes, times of modification, hard links,
// extended attributes and holes, as GNU tar has them with --format=posix --xattrs --sparse. A subclass
// supplies the files. Sockets are left out, because tar has no type for them.

#include <set>

#include "platform/linux/layers/tar_writer.h"
#include "platform/linux/mirrors/blocks.h"
#include "platform/linux/mirrors/record.h"

namespace es::mirrors {

// The last member of the archive of a project's directory is its volumes::kMergeRecordFile.
constexpr const char* kMergeRecordMember = "./.edgeswarm-merged";

struct ArchivedFile {
  std::string path;  // these three as in Record
  uint32_t type = 0;
  std::string target = {};
  Attributes attributes = {};
  uint64_t size_bytes = 0;
  std::vector<Extent> extents = {};  // where a regular file has data, ascending
  // Returns the beginning of a range that lies within one extent; nothing if the file has shrunk.
  std::function<Result<std::string>(Extent)> read = {};
};

class FileArchive : public layers::TarWriter {
 protected:
  // An empty `merge_record` means that the volume has none.
  explicit FileArchive(std::string merge_record) : merge_record_(std::move(merge_record)) {}

  // Returns the files in the order of their paths, and then nothing, once.
  virtual Result<std::optional<ArchivedFile>> next_file() = 0;

 private:
  Result<std::optional<Member>> next_member() final;
  static Member member_of(ArchivedFile file);

  std::string merge_record_;
  std::set<std::string> sockets_;  // their further names are left out, too
  bool has_more_files_ = true;
};

}  // namespace es::mirrors
