#pragma once
// VolumeMerge: a three-way merge of the files of a stack into a volume
// (docs/internals/design/releases.md#project-files). The base is the record of what earlier merges
// have brought. What a container has changed stays, unless the user has chosen the project's file.
//
// The data files of a project (layers::is_data_file) arrive all or none: none, if one of them would
// change in or below a directory in which a container has changed a file.
//
// Containers may use the volume meanwhile, so no link in it is followed. A merge that is interrupted
// leaves each file whole, and the next one completes it. All functions block.
//
//   <volume>/merged     the encoded MergeRecord
//   <volume>/conflict   see VolumeMerge::first_conflict()
//   <volume>/replaced/  the last file that a merge has replaced or removed at each path

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/ports/runtime.h"
#include "platform/linux/layers/file_list.h"
#include "platform/linux/layers/rooted_dir.h"

namespace es::volumes {

constexpr const char* kMergeRecordFile = "/merged";
// No deploy with a serial number up to the one in this file replaces the data, which a user has restored since.
constexpr const char* kSerialFile = "/serial";
constexpr const char* kReplacedDirectory = "/replaced";

struct FileOwner {
  uint32_t uid = 0;
  uint32_t gid = 0;
};

// Paths of a FileList, in its order.
struct MergePlan {
  std::vector<std::string> taken;     // new in the project, or edited only there
  std::vector<std::string> left_out;  // changed on both sides, or data; also by an earlier merge
  std::vector<std::string> obsolete;  // gone from the project, and unchanged in the volume
  std::vector<std::string>
      dropped;  // the same, but each merge sets these aside: no data, and no directory
};

// Returns true if a file that was left out needs a choice of the user. No choice brings a data file.
inline bool may_conflict(const layers::ListedFile& file) {
  return !file.is_data && file.kind != layers::TarEntry::Kind::kDirectory;
}

// One version of the files that a stack has for a volume.
struct MergedContent {
  uint64_t serial = 0;  // of the deploy
  std::string digest;   // of the archive, or the reference of the image

  static constexpr auto kFields = field_list(field(1, "Serial", &MergedContent::serial),
                                             field(2, "Digest", &MergedContent::digest));
  bool operator==(const MergedContent&) const = default;
};

struct MergeRecord {
  uint64_t highest_serial = 0;
  std::optional<MergedContent> last_merge = {};  // not set until the first merge is complete
  std::string files = {};  // the printed FileList; it is last for merge_record_version()

  static constexpr auto kFields = field_list(
      field(1, "HighestSerial", &MergeRecord::highest_serial),
      field(2, "LastMerge", &MergeRecord::last_merge), field(3, "Files", &MergeRecord::files));
};

// `directory`: that of the volume. Errors: kIo.
Status save_merge_record(const std::string& directory, const MergeRecord& record);

// Returns the beginning of the record in `directory`, which changes with each merge; empty if there
// is no record.
std::string merge_record_version(const std::string& directory);

class VolumeMerge {
 public:
  // `directory`: that of the volume, with "_data". Errors: kIo.
  static Result<VolumeMerge> open(const std::string& directory);

  // Without a record, all differences count as those of a container.
  MergePlan plan(const layers::FileList& project) const;
  // Returns true if the volume has anything but what merges have brought, or lacks some of that.
  bool is_written() const { return !written_paths(1).empty(); }
  // Returns a path that the last merge has left out without a choice; empty if there is none.
  std::string first_conflict() const;
  const layers::FileList& base() const { return base_; }

  uint64_t highest_serial() const { return highest_serial_; }
  // Returns true if the last merge was that of `content`.
  bool has_merged(const ports::VolumeContent& content) const;
  // `scratch`: an empty directory on the volume's disk. New files belong to `owner` if it is set.
  // Errors: kIo, kInvalid, kLimit.
  Status merge(const ports::VolumeContent& content, std::optional<FileOwner> owner,
               const std::string& scratch);

 private:
  VolumeMerge(std::string directory, layers::RootedDir data)
      : directory_(std::move(directory)), data_(std::move(data)) {}

  std::vector<std::string> written_paths(size_t max_count) const;
  bool touches_written_directory(const std::vector<std::string>& paths) const;
  void apply_choice(ConflictChoice choice, const layers::FileList& project, MergePlan& plan) const;
  void remove(const std::string& path);
  void remove_later_files(std::vector<std::string> obsolete, uint64_t serial);
  bool is_missing(const std::string& path) const;
  bool matches(const std::string& path, const layers::ListedFile& file) const;
  Status install(const std::string& path, const std::string& staged,
                 layers::ListedFile& file) const;
  void set_aside(const std::string& path) const;

  std::string directory_;
  layers::RootedDir data_;
  bool has_record_ = false;
  uint64_t highest_serial_ = 0;
  std::optional<MergedContent> last_merge_;
  layers::FileList base_;
};

}  // namespace es::volumes
