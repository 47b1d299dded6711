#include "core/orchestrator/commands/backup_commands.h"

#include <utility>

#include "core/model/feature_level.h"
#include "core/orchestrator/commands/command.h"

namespace es::orchestrator {

namespace {

constexpr size_t kMaxPassphraseBytes = 1'024;  // each change of the cluster writes it again

std::optional<BackupSchedule> backup_schedule_in(const state::Draft& draft) {
  return draft.cluster() ? draft.cluster()->backup : std::nullopt;
}

// The run would wait for the end of the restore, and its user with it.
Status check_not_restoring(const state::Draft& draft) {
  if (!draft.cluster()->is_restoring) return {};
  return precondition("a restore has not finished; run it again first");
}

void put_backup_schedule(std::optional<BackupSchedule> schedule, state::Draft& draft,
                         const CommandContext& context) {
  if (schedule) {
    schedule->revision = context.prng.next();
    schedule->changed_at = context.wall;
  }
  Cluster cluster = *draft.cluster();
  cluster.backup = std::move(schedule);
  draft.put(std::move(cluster));
}

}  // namespace

Error no_backup_schedule() {
  return not_found("no backups are scheduled; see `edgeswarm backup schedule --help`");
}

Status set_backup_schedule(const SetBackupSchedule& command, state::Draft& draft,
                           const CommandContext& context) {
  if (!command.spec) {
    if (!backup_schedule_in(draft)) return no_backup_schedule();
    put_backup_schedule(std::nullopt, draft, context);
    return {};
  }
  if (const auto known = backup_schedule_in(draft); command.is_if_changed && known) {
    if (known->spec == *command.spec && known->passphrase == command.passphrase) return {};
  }
  ES_CHECK(check_backup_spec(*command.spec));
  const size_t size = command.passphrase.size();
  if (size < kMinPassphraseBytes || size > kMaxPassphraseBytes)
    return invalid("the passphrase must have " + std::to_string(kMinPassphraseBytes) + " to " +
                   std::to_string(kMaxPassphraseBytes) + " bytes");
  const state::Ref<Node> node = draft.node(command.spec->node);
  if (!node || !draft.cluster())
    return not_found("node " + command.spec->node.to_string() + " not found");
  ES_CHECK(check_not_restoring(draft));
  put_backup_schedule(
      BackupSchedule{.spec = *command.spec,
                     .passphrase = command.passphrase,
                     .is_requested = true,
                     .takes_large_directories = draft.cluster()->feature_level >= kAllDataLevel,
                     .takes_large_global_directories =
                         draft.cluster()->feature_level >= kGlobalDirectoryLevel},
      draft, context);
  return {};
}

Status request_backup(state::Draft& draft, const CommandContext& context) {
  std::optional<BackupSchedule> schedule = backup_schedule_in(draft);
  if (!schedule) return no_backup_schedule();
  ES_CHECK(check_not_restoring(draft));
  if (!std::exchange(schedule->is_requested, true))
    put_backup_schedule(std::move(schedule), draft, context);
  return {};
}

void record_backup(const RecordBackup& command, state::Draft& draft,
                   const CommandContext& context) {
  std::optional<BackupSchedule> schedule = backup_schedule_in(draft);
  if (!schedule || schedule->revision != command.revision) return;
  const bool was_retry = !schedule->is_requested && schedule->due_at(context.wall) > context.wall;
  schedule->is_requested = false;
  schedule->last_run = command.run;
  schedule->last_run->ended_at = context.wall;
  if (command.run.error.empty()) {
    schedule->failures = 0;
    schedule->last_success = schedule->last_run;
  } else {
    schedule->failures = was_retry ? schedule->failures + 1 : 1;
  }
  put_backup_schedule(std::move(schedule), draft, context);
}

}  // namespace es::orchestrator
