#pragma once
// VolumeStore: the volumes on the data disk. Its functions block, and only one thread may use them.
// After a power cut, a volume exists or not, and has all files of its image or none.
//
//   <name>/volume    the encoded Volume, with its CopyRecord
//   <name>/_data/    what tasks see
//   <name>/seed/     a complete copy from an image, while it is moved into _data
//   <name>/handed-over  the ID of a move, see VolumeSummary
//   <name>/stamp     VolumeSummary::stamp, and a time (see mirrors::Stamp), in decimal
//   <name>/restored  the inode of the _data that the last replace() has brought, and its volume
//   <name>/serial    see kSerialFile
//   <name>/written   exists once a container has written to the files of a project
//   <name>/merged, <name>/replaced/  see VolumeMerge
//   .mirrors/<id>/   see mirrors::MirrorDirectory
//   .nfs/<name>/     a mount point; not below <name>, so that no removal can reach the server
//   .scratch/        whatever is being created
//   .transfers/      imports, and the copies for exports
//   .trash-N/        what is being removed

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/base/result.h"
#include "core/model/mount.h"
#include "core/model/volume.h"
#include "core/model/volume_copy.h"
#include "platform/linux/dns/resolver.h"
#include "platform/linux/volumes/volume_index.h"
#include "platform/linux/volumes/volume_merge.h"

namespace es::volumes {

// The files that a stack has for the volumes of a container.
struct StackContents {
  std::map<std::string, ports::VolumeContent> by_volume;
  std::optional<FileOwner> owner = {};  // of new files; not set: as in the project
};

// Any thread may call these two for the directory of a volume. The stamp of a new volume is 0.
uint64_t read_stamp(const std::string& directory, WallTime* settled_before = nullptr);
// On ext4, this also commits the journal, and so all earlier changes of metadata. Errors: kIo.
Status write_stamp(const std::string& directory, uint64_t stamp, WallTime settled_before = {});

// For the errors, see core/ports/volumes.h.
class VolumeStore {
 public:
  // `directory`: absolute; created with the first volume. `resolver` finds NFS servers.
  explicit VolumeStore(std::string directory, dns::Resolver resolver = {})
      : directory_(std::move(directory)),
        index_(directory_ + ".index"),
        resolver_(std::move(resolver)) {}

  Result<std::vector<Volume>> list() const;
  // Returns all named volumes, by name, or an error: the cluster takes a missing one for removed.
  // Those that only the index has are absent, also anonymous ones. So is one with o=bind whose
  // directory lacks its disk.
  Result<std::vector<VolumeSummary>> summarize() const;
  Result<Volume> find(const std::string& name) const;
  // Errors: also kUnavailable if it is absent; kConflict for a volume with o=bind whose directory holds its abandoned copy.
  // A new one has `first_user` in its record.
  Result<Volume> create(Volume volume, const std::optional<CopyUser>& first_user = {}) const;
  // See ports::Runtime::set_volume_aside(). If it fails or is interrupted, call it again.
  Status set_aside(const std::string& name, const std::string& new_name, const SetAside& why) const;
  // Turns each anonymous volume into a named one, so that it outlives its task.
  Status keep_anonymous() const;
  // Removes the volume at once, and returns the directory that now has its files; empty: there was none.
  Result<std::string> discard(const std::string& name) const;
  // Deletes those directories, and what earlier calls have left, as far as possible. That takes minutes for a
  // large volume, so another thread may call it beside the other functions. Returns the bytes that were freed.
  Result<uint64_t> empty_trash(const std::vector<std::string>& directories = {}) const;

  // Creates the volume of the mount if necessary, merges its content into it, and fills an empty one
  // from `rootfs`, in which nothing may run yet. Returns the bind mount that gives it to a container, with the labels and
  // options that the volume really has.
  Result<Mount> attach(Mount mount, const std::string& rootfs, const StackContents& contents = {},
                       const CopyUser& user = {}) const;
  // Frees the memory of each tmpfs volume that is not among `used`, as Docker does.
  void empty_tmpfs_except(const std::set<std::string>& used) const;
  // See ports::MirrorChange::Kind::kRecord.
  Status complete_record(const std::string& name, WallTime created_at,
                         const CopyRecord& from_leader) const;

  // Renames `directory`, which has a synced "_data" and is on the same disk, to a new volume. Errors:
  // also kConflict if the name is taken.
  Status move_in(const std::string& directory, const Volume& volume) const;
  // Renames the directory of the volume to `directory`, which must not exist.
  Status move_out(const std::string& name, const std::string& directory) const;
  // Exchanges the data of each volume with that of its replacement, and sets that aside. If it fails
  // or is interrupted, call it again. Pre: no container has any of them open.
  Status replace(const Labels& replacements) const;
  // Errors: kUnavailable if replace() was interrupted before it was done with this volume.
  Status check_not_being_replaced(const std::string& name) const;
  // See ports::Volumes::find_project_data().
  bool has_project_data(const std::string& name) const;
  // Returns true if replace() has brought the volume's present directory.
  bool is_restored(const std::string& name) const;
  // See VolumeSummary::handed_over.
  Result<VolumeMoveId> handed_over(const std::string& name) const;
  Status set_handed_over(const std::string& name, VolumeMoveId move) const;

  // Any thread may call these.
  std::string directory_of(const std::string& name) const { return directory_ + "/" + name; }
  std::string data_path(const std::string& name) const { return directory_of(name) + "/_data"; }

 private:
  std::string nfs_path(const std::string& name) const { return directory_ + "/.nfs/" + name; }
  Result<std::vector<std::string>> names() const;
  Result<Volume> read_record(const std::string& name) const;
  Result<std::vector<VolumeSummary>> summarize_present() const;
  bool has_data_of(const std::string& name, const std::string& replacement) const;
  Status exchange_data(const std::string& name, const std::string& replacement) const;
  Status check_can_add(const Volume& volume) const;
  Status check_device_not_abandoned(const Volume& volume) const;
  Result<std::string> empty_scratch() const;
  Status merge(const std::string& name, const StackContents& contents) const;
  Status keep_displaced_files(const std::string& name) const;
  Status move_data_aside(const std::string& name, uint64_t serial) const;
  Status fill(const std::string& name, int source) const;
  Status move_seed(const std::string& name) const;
  Status mount_tmpfs(const Volume& volume, int source) const;

  const std::string directory_;
  const VolumeIndex index_;
  const dns::Resolver resolver_;
};

}  // namespace es::volumes
