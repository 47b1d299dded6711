#pragma once
// The commands that change Cluster::backup (docs/internals/design/volumes.md#backups).

#include <optional>
#include <string>

#include "core/model/backup_schedule.h"
#include "core/state/draft.h"

namespace es::orchestrator {

struct CommandContext;

// Replaces the schedule and its record of runs, and requests a run. Errors: kInvalid; kNotFound for
// the node, or if there is no schedule to remove; kPrecondition if the node is too old, and during
// a restore.
struct SetBackupSchedule {
  std::optional<BackupSpec> spec = {};  // nothing: removes the schedule
  std::string passphrase = {};
  bool is_if_changed = false;  // the same schedule stays as it is, and requests no run

  static constexpr auto kFields =
      field_list(field(1, "Spec", &SetBackupSchedule::spec),
                 field(2, "Passphrase", &SetBackupSchedule::passphrase),
                 field(3, "IfChanged", &SetBackupSchedule::is_if_changed));
  bool operator==(const SetBackupSchedule&) const = default;
};

// Requests a run of the schedule now, unless one is requested. Errors: kNotFound; kPrecondition
// during a restore.
struct RequestBackup {
  static constexpr auto kFields = field_list();
  bool operator==(const RequestBackup&) const = default;
};

// Stores how a run has ended. It has no effect if the schedule has changed since the run began.
struct RecordBackup {
  uint64_t revision = 0;  // of the schedule when the run began
  BackupRun run = {};     // the leader sets `ended_at`

  static constexpr auto kFields = field_list(field(1, "Revision", &RecordBackup::revision),
                                             field(2, "Run", &RecordBackup::run));
  bool operator==(const RecordBackup&) const = default;
};

// The error for a request that needs a schedule.
Error no_backup_schedule();

Status set_backup_schedule(const SetBackupSchedule& command, state::Draft& draft,
                           const CommandContext& context);
Status request_backup(state::Draft& draft, const CommandContext& context);
void record_backup(const RecordBackup& command, state::Draft& draft, const CommandContext& context);

}  // namespace es::orchestrator
