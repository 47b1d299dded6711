#pragma once
// VolumeMerge: a three-way merge of the files of a stack into a volume
// (docs/internals/design/releases.md#project-files). The base is the record of what earlier merges
// have brought. What a container has changed stays, unless the user has chosen the project's file.
//
// Once a container has created, changed or deleted a data file (layers::counts_as_data) anywhere in the
// volume, no data file arrives or goes. That keeps two copies of a database apart.
//
// Each file that a merge replaces or removes passes through displace(), which saves it unless a kept
// release can bring it back.
//
// Containers may use the volume meanwhile, so no link in it is followed. A merge that is interrupted
// leaves each file whole, and the next one completes it. All functions block.
//
//   <volume>/merged     the encoded MergeRecord
//   <volume>/conflict   see VolumeMerge::first_conflict()
//   <volume>/replaced/  the saved files, until VolumeStore makes an old copy of them

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/ports/runtime.h"
#include "platform/linux/layers/file_list.h"
#include "platform/linux/layers/rooted_dir.h"

namespace es {
struct MergeChoices;
}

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
  std::vector<std::string>
      dropped;  // files that the project has lost, and no container has changed
  std::vector<std::string> obsolete;  // the same for directories, and for data files that must stay
};

// Returns true if a file that was left out needs a choice of the user. For a data file, only the client
// knows that.
inline bool may_conflict(const std::string& path, const layers::ListedFile& file) {
  return !layers::counts_as_data(path, file) && file.kind != layers::TarEntry::Kind::kDirectory;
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
  bool is_written() const;
  // Returns true if a deploy has merged into the volume.
  bool is_of_project() const { return highest_serial_ > 0 || last_merge_.has_value(); }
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

  struct Changes;

  bool is_missing(const std::string& path) const;
  bool matches(const std::string& path, const layers::ListedFile& file) const;
  bool has_written_file(const std::function<bool(const std::string&)>& counts) const;
  bool is_data(const std::string& path) const;
  Result<Changes> decide(const ports::VolumeContent& content,
                         const layers::FileList& project) const;
  void apply_choice(ConflictChoice choice, const MergeChoices& choices,
                    const layers::FileList& project, Changes& changes) const;
  Status displace(const std::string& path, bool must_save) const;
  Status remove(const std::string& path, bool must_save);
  Status install(const std::string& path, const std::string& staged, bool must_save,
                 layers::ListedFile& file) const;
  Status record(const ports::VolumeContent& content, layers::FileList project);

  std::string directory_;
  layers::RootedDir data_;
  bool has_record_ = false;
  uint64_t highest_serial_ = 0;
  std::optional<MergedContent> last_merge_;
  layers::FileList base_;
};

}  // namespace es::volumes
