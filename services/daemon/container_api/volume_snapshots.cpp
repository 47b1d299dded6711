// The snapshot of a group of volumes, for a backup (docs/internals/formats/backup.md). A manager
// passes the request on to the node of the group's mirror, or to its owner.

#include <algorithm>

#include "core/base/text.h"
#include "core/state/volume_bindings.h"
#include "platform/linux/mirrors/covered_volumes.h"
#include "platform/linux/mirrors/frozen_tasks.h"
#include "platform/linux/mirrors/snapshot_sender.h"
#include "platform/linux/os/process.h"
#include "services/daemon/api/access.h"
#include "services/daemon/api/lookup.h"
#include "services/daemon/container_api/forwarded_request.h"
#include "services/daemon/container_api/volume_sources.h"

namespace es::daemon::container_api {

namespace {

// Each has an index and a monitor of writes while the group is read.
constexpr size_t kMaxSnapshotVolumes = 64 + kMaxImageVolumes;

// What a job may know of a request.
struct SnapshotPlan {
  std::vector<std::string> volumes;
  NodeId node = {};  // that reads them; empty: this one
  std::string hostname = {};
  MirrorIds mirrors = {};  // empty: that node is their owner
  bool needs_pass = false;
  std::optional<Instant> pass_time = {};
  std::optional<Duration> freeze_timeout = {};  // not set: the labels of the volumes apply
  // These are set if this node reads them.
  Labels data_paths = {};
  std::string spool_path = {};
  mirrors::SnapshotHost host = {};
  std::weak_ptr<volumes::Freezer> freezer = {};
};

Result<SnapshotPlan> read_snapshot_request(const api::Call& call) {
  SnapshotPlan plan{{call.argument(0)}};
  // The path of a directory may have a comma, so each name is encoded once more.
  for (const std::string_view name : split_nonempty(call.query("with"), ',')) {
    ES_TRY(plan.volumes.emplace_back(), http::percent_decode(name, false));
  }
  if (plan.volumes.size() > kMaxSnapshotVolumes)
    return over_limit("more than " + std::to_string(kMaxSnapshotVolumes) +
                      " volumes are mounted together; use fewer");
  for (const std::string& name : plan.volumes) ES_CHECK(check_data_name(name));
  plan.freeze_timeout = requested_freeze_timeout(call);
  plan.pass_time = requested_pass_time(call);
  auto volume = plan.volumes.begin();
  for (const std::string_view id : split_nonempty(call.query("mirrors"), ',')) {
    if (volume != plan.volumes.end())
      plan.mirrors[*volume++] = VolumeMirrorId::parse(id).value_or(VolumeMirrorId());
  }
  if (!plan.mirrors.empty() && (!plan.pass_time || volume != plan.volumes.end()))
    return invalid("mirrors must name one for each volume, and needs age-ms");
  return plan;
}

// A mirror stands in only if it has all the volumes, from one pass. It is preferred because its blocks
// are checked against hashes from when they were written, which the owner's are not.
Status choose_snapshot_source(const api::Call& call, SnapshotPlan& plan) {
  const state::Draft draft(*call.cluster.tables());
  ES_TRY(const auto owner, state::find_node(draft.base(), std::string(call.query("node"))));
  MirrorIds mirrors;
  std::set<std::pair<NodeId, std::string>> mirror_groups;
  for (const std::string& name : plan.volumes) {
    const state::Ref<VolumeCopy> copy = state::copy_on(draft, name, owner->id);
    if (!copy && name.starts_with('/')) continue;  // The directory of a global service has no row.
    if (!copy || copy->state == CopyState::kAbandoned)
      return conflict("volume " + name + " has left that node meanwhile");
    if (!copy->replacement.empty()) return conflict("volume " + name + " is being restored");
    ES_CHECK(check_readable(*copy));
    if (copy->mirror)
      plan.freeze_timeout = std::max(plan.freeze_timeout, {copy->mirror->freeze_timeout});
    if (const std::optional<VolumeMirror> mirror = usable_mirror(call, *copy)) {
      mirrors[name] = mirror->id;
      mirror_groups.emplace(mirror->node_id, copy->group.empty() ? name : copy->group);
    }
  }
  plan.needs_pass = call.flag("prefer-mirror") && mirrors.size() == plan.volumes.size() &&
                    mirror_groups.size() == 1;
  plan.mirrors = plan.needs_pass ? mirrors : MirrorIds();
  plan.node = plan.needs_pass ? mirror_groups.begin()->first : owner->id;
  plan.hostname = state::hostname_of(draft, plan.node);
  return {};
}

Result<SnapshotPlan> plan_snapshot(const CallPtr& call) {
  ES_CHECK(check_job_limit(context_of(call)));
  ES_TRY(SnapshotPlan plan, read_snapshot_request(*call));
  if (!call->query("node").empty()) {
    ES_CHECK(api::check_manager(call->membership.status()));
    ES_CHECK(choose_snapshot_source(*call, plan));
    if (plan.node != call->membership.status().node) return plan;
    plan.node = {};
  }
  runtime::ContainerRuntime* const runtime = context_of(call).runtime();
  if (runtime == nullptr) return no_runtime();
  for (const std::string& name : plan.volumes)
    plan.data_paths[name] = runtime->volumes().data_path(name);
  plan.spool_path = runtime->volumes().new_transfer_path();
  plan.host = {runtime->volumes().directory_of(""), call->host.description().boot.id};
  plan.freezer = runtime->freezer().weak();
  return plan;
}

Status snapshot_mirror(const loop::Job& job, const CallPtr& call, const SnapshotPlan& plan,
                       mirrors::SnapshotSender& sender) {
  ES_TRY(const MirrorHolds holds, hold_mirrors(job, call, plan.mirrors, plan.pass_time));
  for (const auto& [volume, hold] : holds) ES_CHECK(sender.add_volume(volume, hold->data_path));
  // Before the first byte, the owner can still stand in. The card may also fail while it is read.
  ES_CHECK(check_mirrors(job, holds, true, &sender));
  ES_TRY(const bool is_whole, sender.send_unused());
  ES_CHECK(check_mirrors(job, holds, true, &sender));
  return is_whole ? Status() : conflict("its mirror has changed while it was read");
}

Status snapshot_owner(const loop::Job& job, const CallPtr& call, const SnapshotPlan& plan,
                      mirrors::SnapshotSender& sender) {
  std::vector<Volume> volumes;
  Duration labelled_timeout;
  for (const auto& [name, data_path] : plan.data_paths) {
    ES_TRY(const Volume volume, name.starts_with('/') ? Volume() : find_volume(job, call, name));
    if (name.starts_with('/') || !volume.options.empty()) {
      ES_TRY(mirrors::HostData data, open_directory(job, call, name, plan.host.directory));
      ES_CHECK(sender.add_volume(name, std::move(data.root)));
    } else {
      ES_CHECK(mirrors::check_not_covered(job, plan.freezer, name, data_path));
      ES_CHECK(sender.add_volume(name, data_path));
    }
    const MirrorSettings settings = mirror_settings_of(volume.labels).value_or(MirrorSettings());
    labelled_timeout = std::max(labelled_timeout, settings.freeze_timeout);
    if (!name.starts_with('/')) volumes.push_back(volume);
  }
  const loop::Post& post = context_of(call).post;
  bool is_consistent = false;
  if (mirrors::FrozenTasks none(job, post, plan.freezer, plan.volumes, {}); none.pause().ok()) {
    ES_TRY(const bool is_whole, sender.send_unused());
    is_consistent = is_whole && none.resume().ok();
  }
  if (!is_consistent) {
    mirrors::FrozenTasks tasks(job, post, plan.freezer, plan.volumes,
                               plan.freeze_timeout.value_or(labelled_timeout));
    ES_CHECK(sender.send_in_use(tasks, plan.spool_path));
  }
  for (const Volume& volume : volumes) ES_CHECK(check_same_volume(job, call, volume));
  return {};
}

Status forward_snapshot(const loop::Job& job, const api::Call& call, const SnapshotPlan& plan,
                        layers::ByteSource& body, const mirrors::ByteSink& sink) {
  std::string target = "/edgeswarm/v1/volumes/" + http::percent_encode(plan.volumes.front()) +
                       "/snapshot?with=" + http::percent_encode(call.query("with")) +
                       "&backups=" + http::percent_encode(call.query("backups"));
  if (plan.freeze_timeout) target += "&freeze-ms=" + std::to_string(plan.freeze_timeout->ms());
  if (!plan.mirrors.empty()) {
    target += "&age-ms=" + std::to_string((os::steady_now() - *plan.pass_time).ms()) + "&mirrors=";
    for (const std::string& name : plan.volumes) target += plan.mirrors.at(name).to_string() + ",";
  }
  ForwardedRequest request(job, "on node " + plan.hostname + ": ");
  ES_CHECK(request.send(call, plan.node, wire::VolumeAccess{plan.volumes.front()}, "POST", target,
                        &body));
  for (;;) {
    ES_TRY(const std::string_view chunk, request.next());
    if (chunk.empty()) return {};
    ES_CHECK(sink(chunk));
  }
}

Status send_snapshot(const loop::Job& job, const CallPtr& call, SnapshotPlan plan,
                     layers::ByteSource& body) {
  if (plan.needs_pass) {
    plan.pass_time = os::steady_now();
    ES_CHECK(request_pass(job, *call, plan.volumes.front()));
  }
  const auto sink = response_sink(job, *call, {{"Content-Type", "application/octet-stream"}});
  if (!plan.node.empty()) return forward_snapshot(job, *call, plan, body, sink);
  ES_TRY(mirrors::BaseIndexes bases, mirrors::read_base_indexes(body, plan.volumes, plan.host));
  mirrors::SnapshotSender sender(sink, std::move(bases), plan.host, job.cancellation());
  return sender.finish(plan.mirrors.empty() ? snapshot_owner(job, call, plan, sender)
                                            : snapshot_mirror(job, call, plan, sender));
}

Result<std::unique_ptr<http::BodySink>> take_snapshot(const CallPtr& call) {
  ES_TRY(const SnapshotPlan plan, plan_snapshot(call));
  const auto work = [call, plan](const loop::Job& job, layers::ByteSource& body) {
    return send_snapshot(job, call, plan, body);
  };
  return receive_archive(call, work, [call, plan](const Status& sent) {
    if (!sent.ok() && plan.needs_pass && !call->responder.gone()) {
      for (const std::string& name : plan.volumes) request_comparison(*call, name);
    }
    finish_archive(*call, sent);
    os::release_free_memory();
  });
}

void refuse_empty_snapshot(const CallPtr& call) {
  call->fail(invalid("the request has no body; use `edgeswarm backup create`"));
}

constexpr std::array kVolumeSnapshotRoutes{
    api::Route{"POST", "/edgeswarm/v1/volumes/{...}/snapshot", api::Access::kAnyNode,
               refuse_empty_snapshot, take_snapshot},
};

}  // namespace

std::span<const api::Route> volume_snapshot_routes() { return kVolumeSnapshotRoutes; }

}  // namespace es::daemon::container_api
