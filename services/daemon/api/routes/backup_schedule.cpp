// /edgeswarm/v1/backup/schedule (docs/internals/design/volumes.md#backups).

#include <algorithm>
#include <optional>

#include "core/base/base64.h"
#include "core/model/job_schedule.h"
#include "core/state/data_use.h"
#include "core/state/volume_bindings.h"
#include "services/daemon/api/backends.h"
#include "services/daemon/api/routes/overview.h"
#include "services/daemon/api/routes/routes.h"
#include "services/daemon/api/streams/socket_stream.h"
#include "services/shared/json/write.h"
#include "services/shared/schema/backup.h"

namespace es::daemon::api {

namespace {

void show_backup_schedule(const CallPtr& call) {
  const auto overview = backup_overview(*call->cluster.tables(), call->system.now());
  overview ? call->reply(json::write(*overview)) : call->fail(orchestrator::no_backup_schedule());
}

void set_backup_schedule(const CallPtr& call) {
  ES_REPLY_TRY(auto request, call, call->body_as<schema::BackupScheduleRequest>());
  const std::optional<std::string> passphrase = from_base64(request.passphrase);
  if (!passphrase) return call->fail(invalid("Passphrase: must be in base 64"));
  submit_for_status(
      call, orchestrator::SetBackupSchedule{request.spec, *passphrase, request.is_if_changed});
}

void remove_backup_schedule(const CallPtr& call) {
  submit_for_status(call, orchestrator::SetBackupSchedule{});
}

void run_backup_schedule(const CallPtr& call) {
  submit_for_status(call, orchestrator::RequestBackup{});
}

// For the process that makes a backup; with ?read=1, for a client that reads one. Neither can name the
// node or the directory.
void open_destination_stream(const CallPtr& call) {
  const state::Tables& tables = *call->cluster.tables();
  const auto cluster = tables.cluster();
  if (!cluster || !cluster->backup) return call->fail(orchestrator::no_backup_schedule());
  const BackupSpec& spec = cluster->backup->spec;
  if (!tables.node(spec.node))
    return call->fail(
        unavailable("the node with the disk of the backups was removed; mount the disk on another "
                    "node, and set the schedule again"));
  if (call->cluster.liveness(spec.node) == NodeState::kDown)
    return call->fail(unavailable("the node is down; if it was replaced, set the schedule again"));
  reply_with_stream(call, spec.node,
                    wire::BackupDestination{spec, cluster->id, call->system.now(),
                                            call->flag("read"), cluster->backup->is_run_by_hand()},
                    "cannot reach the node: ");
}

// A directory can have no mirror. A volume may have got one, or may have moved, since the run.
std::vector<std::string> data_on_disk_of_backups(const state::Draft& draft, const BackupSpec& spec,
                                                 const BackupRun& run) {
  constexpr size_t kMaxNamedVolumes = 8;
  std::vector<std::string> titles;
  titles.reserve(run.directories_on_its_disk.size());
  for (const std::string& name : run.directories_on_its_disk)
    titles.push_back((name.starts_with('/') ? "directory " : "volume ") + name);
  if (!run.is_on_volumes_disk || !spec.has_volumes) return titles;
  for (const state::Ref<VolumeCopy>& copy : draft.copies_on(spec.node)) {
    const bool has_mirror = copy->is_mirrored() && state::newest_mirror(*copy) != nullptr;
    if (titles.size() < kMaxNamedVolumes && copy->exists() && !copy->has_options && !has_mirror &&
        state::why_not_saved(draft, *copy).empty())
      titles.push_back(copy->title());
  }
  return titles;
}

// Returns the name of a job like that of config/examples/offsite; empty if there is none.
std::string job_that_copies_backups(const state::Draft& draft, const BackupSpec& spec) {
  const auto reads_them = [&](const Mount& mount) {
    return mount.type == MountType::kBind && mount.read_only &&
           normalized_path(mount.source) == normalized_path(spec.directory);
  };
  const auto has_completed = [&](const state::Ref<Task>& task) {
    return task->node_id == spec.node && task->status.state == TaskState::kComplete;
  };
  for (const state::Ref<Service>& service : draft.services()) {
    if (service->spec.labels.contains(kScheduleLabel) &&
        std::ranges::any_of(service->spec.task->container.mounts, reads_them) &&
        std::ranges::any_of(draft.tasks_of_service(service->id), has_completed))
      return service->spec.name;
  }
  return {};
}

constexpr std::array kBackupScheduleRoutes{
    Route{"GET", "/edgeswarm/v1/backup/schedule", Access::kLinearizable, show_backup_schedule},
    Route{"POST", "/edgeswarm/v1/backup/schedule", Access::kManager, set_backup_schedule},
    Route{"DELETE", "/edgeswarm/v1/backup/schedule", Access::kManager, remove_backup_schedule},
    Route{"POST", "/edgeswarm/v1/backup/schedule/run", Access::kManager, run_backup_schedule},
    Route{"POST", "/edgeswarm/v1/backup/schedule/stream", Access::kManager,
          open_destination_stream},
};

}  // namespace

std::optional<schema::BackupOverview> backup_overview(const state::Tables& tables, WallTime now) {
  const auto cluster = tables.cluster();
  if (!cluster || !cluster->backup) return std::nullopt;
  const BackupSchedule& schedule = *cluster->backup;
  const BackupSpec& spec = schedule.spec;
  const auto node = tables.node(spec.node);
  schema::BackupOverview out;
  out.schedule = spec.schedule;
  out.time_zone = spec.time_zone;
  out.node = node ? node->description.hostname : spec.node.to_string();
  out.directory = spec.directory;
  out.keep = spec.keep;
  out.has_images = spec.has_images;
  out.has_volumes = spec.has_volumes;
  out.has_bind_volumes = spec.has_bind_volumes;
  if (const std::optional<BackupRun>& last = schedule.last_success) {
    out.age_s = std::max(now - last->ended_at + last->duration, Duration()).ms() / 1'000;
    out.file = last->file;
    out.size_bytes = last->size_bytes;
    out.is_verified = last->is_verified();
    const state::Draft draft(tables);
    out.data_on_its_disk = data_on_disk_of_backups(draft, spec, *last);
    out.copied_by = job_that_copies_backups(draft, spec);
  }
  if (schedule.last_run) {
    out.error = schedule.last_run->error;
    out.warnings = schedule.last_run->warnings;
    out.storage_warning = schedule.last_run->storage_warning;
    out.left_out = schedule.last_run->left_out;
    out.undecided = schedule.last_run->undecided;
  }
  out.is_node_removed = !node;
  out.is_requested = schedule.is_requested;
  out.has_clock = now >= kMinScheduleTime;
  out.next_at = schedule.next_attempt_at(now);
  if (const auto overdue = schedule.overdue_by(now)) out.overdue_s = overdue->ms() / 1'000;
  return out;
}

std::span<const Route> backup_schedule_routes() { return kBackupScheduleRoutes; }

}  // namespace es::daemon::api
