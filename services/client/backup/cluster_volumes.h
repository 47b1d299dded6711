#pragma once
// Adds the volumes of a running cluster to a backup, each group as of one instant.

#include "core/state/host_mounts.h"
#include "core/state/tables.h"
#include "services/client/backup/backup_reader.h"
#include "services/client/backup/backup_source.h"
#include "services/client/backup/backup_writer.h"
#include "services/client/backup/cluster_nodes.h"

namespace es::client::backup {

class ClusterVolumes {
 public:
  // All arguments outlive this object. `base` is null for a full file.
  ClusterVolumes(const Console& console, ClusterNodes& nodes, const state::Tables& tables,
                 const Selection& selection, BackupReader* base, BackupWriter& out)
      : console_(console),
        nodes_(nodes),
        tables_(tables),
        selection_(selection),
        base_(base),
        out_(out) {}

  // A group that cannot be read is recorded with its error. `first_room_bytes` is the room that the file
  // had when it was empty. Errors: those of `out`.
  Result<DirectoryOutcome> copy_all(uint64_t first_room_bytes);

 private:
  using Copies = std::vector<state::Ref<VolumeCopy>>;

  Copies choose_copies() const;
  // Returns true for one of state::global_directories().
  bool is_global(const VolumeCopy& copy) const {
    return !tables_.rows<VolumeCopy>().contains(copy.id);
  }
  void list_omitted(const VolumeCopy& copy, const std::string& why) const;
  uint64_t room_bytes() const {
    return selection_.room_bytes ? selection_.room_bytes() : UINT64_MAX;
  }
  std::string backups_directory_on(NodeId node) const;
  Result<schema::DirectorySize> measure(const Copies& one);
  std::string why_not_reached(const VolumeCopy& copy, const Error& error) const;
  bool takes_large(const VolumeCopy& copy) const;
  uint64_t growth_bytes(const VolumeCopy& copy) const;
  uint64_t new_volume_bytes(const std::vector<Copies>& groups);
  // Both remove from `directories` what the file will not have.
  Status measure_all(Copies& directories);
  Status keep_those_that_fit(Copies& directories, uint64_t volume_bytes);
  Status note_lack_of_room(const state::Ref<VolumeCopy>& copy);
  Status copy_with_directories(const Copies& group);
  Status copy_apart(Copies group);
  Status leave_directories_out(const Copies& group);
  Part part_for(const Copies& group) const;
  uint32_t base_part_of(const VolumeCopy& copy) const;
  // Returns the volume as its node has it.
  Result<Volume> inspect(const Part& part, const VolumeCopy& copy);
  std::string mirror_advice(const Copies& group) const;
  Status copy_group(Copies group);
  Status copy_together(const Copies& group);
  Status copy_snapshot(const Part& part, bool prefers_mirror);
  Result<std::string> known_damage(const Part& part) const;

  const Console& console_;
  ClusterNodes& nodes_;
  const state::Tables& tables_;
  const Selection& selection_;
  BackupReader* const base_;
  BackupWriter& out_;
  const Copies global_directories_ = state::global_directories(state::Draft(tables_));
  std::map<VolumeCopyId, schema::DirectorySize> sizes_;
  uint64_t reserved_bytes_ = 0;  // No directory may take this much of the room.
  bool has_overflowed_ = false;  // The last snapshot has reached that reserve.
  DirectoryOutcome outcome_;
};

}  // namespace es::client::backup
