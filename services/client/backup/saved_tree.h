#pragma once
// SavedTree: a volume as the changes in a backup leave it. It has the files and where their data lies,
// but not the data, so it needs a disk only for the list of a large volume
// (docs/internals/design/volumes.md#backups).

#include <memory>

#include "platform/linux/mirrors/paged_map.h"
#include "platform/linux/mirrors/record_reader.h"

namespace es::client::backup {

// Where a mirrors::Record::kWrite lies.
struct WriteLocation {
  bool is_in_base = false;
  mirrors::Extent frame = {};  // within the data of its part
};
// Returns the write, unpacked. It is valid until the next call.
using ReadWrite = std::function<Result<const mirrors::Record*>(const WriteLocation&)>;

// No function trusts a record. Errors of all: kInvalid if it does not fit the tree; those of a
// mirrors::Spill in the temporary directory.
class SavedTree {
 public:
  SavedTree();

  // Without a `location`, a write is only checked, and leaves a hole.
  Status apply(mirrors::Record change, std::optional<WriteLocation> location);
  // Adds the file that a mirrors::Record::kIndexEntry describes, without data and attributes.
  Status add_indexed(const mirrors::Record& entry);
  // Returns true if the tree has the file that such a record describes.
  bool has_indexed(const mirrors::Record& entry) const;
  uint64_t file_count() const { return files_.size(); }

  // Returns the tar archive, as `volume export` writes it. Its errors: kInvalid; those of `read`. Without
  // `read`, it is for a check, and has only the files that the changes have not checked in full.
  std::unique_ptr<layers::ByteSource> into_archive(std::string merge_record, ReadWrite read) &&;

 private:
  class Archive;
  // The part of a write that no later change has replaced.
  struct Fragment {
    mirrors::Extent range;
    WriteLocation location;

    std::string to_row() const { return mirrors::bytes_of(*this); }
    static Fragment from_row(std::string_view row) { return mirrors::take_plain<Fragment>(row); }
  };
  struct FileFacts {
    uint32_t type = 0;  // as in mirrors::Record
    uint32_t mode = 0;
    uint32_t uid = 0;
    uint32_t gid = 0;
    WallTime modified_at = {};
    uint64_t size_bytes = 0;
    uint64_t content = 0;  // names its fragments; 0: it has had none
  };
  struct File : FileFacts {
    std::string target = {};
    std::string xattrs = {};  // a mirrors::Attributes with only these, encoded; empty: it has none

    std::string to_row() const;
    static File from_row(std::string_view row);
  };

  Status change(const mirrors::Record& change, const std::optional<WriteLocation>& location);
  Status insert(const std::string& path, const File& file);
  void remove(const std::string& path);
  Status rename(const std::string& from, const std::string& to);
  Status change_file(const mirrors::Record& change, const std::optional<WriteLocation>& location);
  void cut_out(const File& file, mirrors::Extent range);

  mirrors::PagedMap<File> files_;
  // By FileFacts::content and their end in the file; none overlap.
  mirrors::PagedMap<Fragment> fragments_;
  uint64_t last_content_ = 0;
  std::string last_parent_;  // a directory that exists
};

}  // namespace es::client::backup
