#include "services/daemon/container_api/volume_sources.h"

#include <algorithm>

#include "core/base/amount.h"
#include "core/base/utf8.h"
#include "platform/linux/mirrors/comparison.h"

namespace es::daemon::container_api {

Error no_runtime() {
  return unavailable("this node has no volumes, because it cannot run containers");
}

// The runtime may be replaced while a job runs, so it is looked up for each use.
Result<Volume> find_volume(const loop::Job& job, const CallPtr& call, const std::string& name) {
  return job.call<Volume>([&](Done<Volume> done) {
    ports::Volumes* const volumes = call->storage.volumes();
    if (volumes == nullptr) return done(no_runtime());
    volumes->find(name, std::move(done));
  });
}

Status check_same_volume(const loop::Job& job, const CallPtr& call, const Volume& before) {
  ES_TRY(const Volume now, find_volume(job, call, before.name));
  return now.created_at == before.created_at ? Status() : conflict("it was replaced meanwhile");
}

Result<std::string> directory_to_read(const Volume& volume, const std::string& data_path) {
  if (volume.is_bind()) return volume.option("device") + "/.";
  if (volume.options.empty()) return data_path;
  return unsupported(
      "it has driver options, and only plain directories and those with o=bind are exported");
}

Result<mirrors::HostData> open_directory(const loop::Job& job, const CallPtr& call,
                                         const std::string& name,
                                         const std::string& volumes_directory) {
  std::string path = name;
  if (!name.starts_with('/')) {
    ES_TRY(const Volume volume, find_volume(job, call, name));
    if (!volume.is_bind()) return unsupported(volume.is_nfs() ? "it is on NFS" : "it is a cache");
    path = normalized_path(volume.option("device"));
  }
  return mirrors::open_host_data(path, layers::parent_path(normalized_path(volumes_directory)),
                                 std::string(call->query("backups")));
}

Status check_readable(const VolumeCopy& copy) {
  if (copy.fault == DiskFault::kNone || copy.fault == DiskFault::kReadOnly) return {};
  return unavailable("the disk of " + copy.hostname + " " + disk_fault_text(copy.fault) +
                     "; use `edgeswarm volume export --mirror` on the node of its mirror");
}

std::optional<Duration> requested_freeze_timeout(const api::Call& call) {
  const uint64_t timeout_ms = parse_count(call.query("freeze-ms")).value_or(0);
  if (timeout_ms == 0) return std::nullopt;
  return milliseconds(static_cast<int64_t>(std::min<uint64_t>(timeout_ms, hours(1).ms())));
}

std::optional<VolumeMirror> usable_mirror(const api::Call& call, const VolumeCopy& copy) {
  if (std::ranges::any_of(copy.mirrors, &VolumeMirror::is_held)) return std::nullopt;
  if (!copy.is_mirrored() || copy.move || copy.is_absent()) return std::nullopt;
  if (call.cluster.liveness(copy.node_id) != NodeState::kReady) return std::nullopt;
  for (const VolumeMirror& mirror : copy.mirrors) {
    if (mirror.is_discarded || mirror.is_failing || mirror.has_disk_fault) continue;
    if (mirror.is_complete && call.cluster.liveness(mirror.node_id) == NodeState::kReady)
      return mirror;
  }
  return std::nullopt;
}

Status request_pass(const loop::Job& job, const api::Call& call, const std::string& volume) {
  ES_CHECK(job.call<orchestrator::CommandResult>([&](Done<orchestrator::CommandResult> done) {
    call.cluster.submit(orchestrator::UpdateVolume{volume, {}, true}, std::move(done));
  }));
  return {};
}

void request_comparison(const api::Call& call, const std::string& volume) {
  call.cluster.submit(orchestrator::UpdateVolume{volume, {}, false, true}, [](const auto&) {});
}

std::optional<Instant> requested_pass_time(const api::Call& call) {
  if (call.query("age-ms").empty()) return std::nullopt;
  const uint64_t age_ms = std::min<uint64_t>(parse_count(call.query("age-ms")).value_or(0), 60'000);
  return os::steady_now() - milliseconds(static_cast<int64_t>(age_ms));
}

Result<MirrorHolds> hold_mirrors(const loop::Job& job, const CallPtr& call, const MirrorIds& ids,
                                 std::optional<Instant> since) {
  // The time of a pass does not count, because that walks the volume, which may take many minutes.
  constexpr Duration kPassStartTimeout = minutes(2);
  constexpr Duration kHoldPollInterval = milliseconds(100);
  bool is_busy = false;
  const auto try_to_hold = [&](const Done<MirrorHolds>& done) {
    mirrors::LocalMirrors* const local = context_of(call).mirrors();
    MirrorHolds holds;
    for (const auto& [volume, id] : ids) {
      is_busy = local != nullptr && local->is_busy(id);
      if (local == nullptr || !(holds[volume] = local->hold(id, volume, since)))
        return done(MirrorHolds());
    }
    done(std::move(holds));
  };
  for (Instant end = os::steady_now() + kPassStartTimeout; os::steady_now() < end;) {
    ES_TRY(MirrorHolds holds, job.call<MirrorHolds>(try_to_hold));
    if (!holds.empty()) return holds;
    ES_CHECK(job.cancellation().sleep(kHoldPollInterval));
    if (is_busy) end = end + kHoldPollInterval;
  }
  return Error{Errc::kTimeout, "no pass has reached its mirror"};
}

Status check_mirrors(const loop::Job& job, const MirrorHolds& holds, bool compares,
                     const mirrors::SnapshotSender* snapshot) {
  for (const auto& [volume, hold] : holds) {
    Result<std::string> path = std::string();
    if (compares) {
      const auto root = layers::RootedDir::open(hold->data_path);
      const auto is_saved = [snapshot, &name = volume](const std::string& file,
                                                       const mirrors::Entry& found) {
        return snapshot != nullptr && snapshot->is_saved(name, file, found);
      };
      const std::lock_guard lock(hold->index_mutex);
      path = root.ok() ? mirrors::first_difference(*root, *hold->owner_index, is_saved,
                                                   job.cancellation())
                       : root.error();
    }
    if (hold->is_broken) return conflict("its mirror was promoted or removed meanwhile");
    if (!path.ok()) return path.error();
    if (!path->empty()) return corrupt("its mirror differs from the volume in " + shortened(*path));
  }
  return {};
}

}  // namespace es::daemon::container_api
