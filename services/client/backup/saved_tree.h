#pragma once
// SavedTree: a volume as the changes in a backup leave it. It has the files and where their data lies,
// but not the data, so it needs no disk (docs/internals/design/volumes.md#backups).

#include <sys/stat.h>

#include <map>
#include <memory>

#include "platform/linux/mirrors/record_reader.h"

namespace es::client::backup {

// Where a mirrors::Record::kWrite lies.
struct WriteLocation {
  bool is_in_base = false;
  mirrors::Extent frame = {};  // within the data of its part
};
// Returns the write, unpacked. It is valid until the next call.
using ReadWrite = std::function<Result<const mirrors::Record*>(const WriteLocation&)>;

// No function trusts a record. Errors of all: kInvalid if it does not fit the tree.
class SavedTree {
 public:
  SavedTree() { files_[""].type = S_IFDIR; }

  // Without a `location`, a write is only checked, and leaves a hole.
  Status apply(mirrors::Record change, std::optional<WriteLocation> location);
  // Adds the file that a mirrors::Record::kIndexEntry describes, without data and attributes.
  Status add_indexed(const mirrors::Record& entry);
  // Returns true if the tree has the file that such a record describes.
  bool has_indexed(const mirrors::Record& entry) const;
  // The caller must bound this.
  size_t memory_bytes() const { return memory_bytes_; }
  size_t file_count() const { return files_.size(); }

  // Returns the tar archive, as `volume export` writes it. Its errors: kInvalid; those of `read`.
  std::unique_ptr<layers::ByteSource> into_archive(std::string merge_record, ReadWrite read) &&;

 private:
  class Archive;
  // The part of a write that no later change has replaced.
  struct Fragment {
    uint64_t end = 0;
    WriteLocation location = {};
  };
  struct File {
    uint32_t type = 0;  // these two as in mirrors::Record
    std::string target = {};
    mirrors::Attributes attributes = {};
    uint64_t size_bytes = 0;
    std::map<uint64_t, Fragment> fragments = {};  // by their offsets in the file; none overlap
  };

  static size_t memory_of(const std::string& path, const File& file);
  Status insert(const std::string& path, File file);
  void remove(const std::string& path);
  Status rename(const std::string& from, const std::string& to);
  Status change_file(const mirrors::Record& change, const std::optional<WriteLocation>& location);
  static void cut_out(File& file, mirrors::Extent range);

  std::map<std::string, File> files_;
  size_t memory_bytes_ = 0;  // beyond that of an empty tree
};

}  // namespace es::client::backup
