#pragma once
// Adds the volumes of a running cluster to a backup, each group as of one instant.

#include "core/state/tables.h"
#include "services/client/backup/backup_reader.h"
#include "services/client/backup/backup_writer.h"
#include "services/client/backup/cluster_nodes.h"

namespace es::client::backup {

class ClusterVolumes {
 public:
  // All arguments outlive this object. `base` is null for a full file.
  ClusterVolumes(const Console& console, ClusterNodes& nodes, const state::Tables& tables,
                 BackupReader* base, BackupWriter& out)
      : console_(console), nodes_(nodes), tables_(tables), base_(base), out_(out) {}

  // A group that cannot be read is recorded with its error. Errors: those of `out`.
  Status copy_all(bool with_binds);

 private:
  using Copies = std::vector<state::Ref<VolumeCopy>>;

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
  BackupReader* const base_;
  BackupWriter& out_;
};

}  // namespace es::client::backup
