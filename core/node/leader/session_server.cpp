#include "core/node/leader/session_server.h"

#include <algorithm>
#include <utility>

#include "core/base/hash.h"
#include "core/model/floating_address.h"
#include "core/model/limits.h"
#include "core/node/session/leader_link.h"
#include "core/orchestrator/device_rules.h"
#include "core/orchestrator/enforcer.h"
#include "core/orchestrator/image_inventory.h"
#include "core/volumes/failover.h"
#include "core/volumes/inventory.h"
#include "core/wire/codec.h"

namespace es::node {

namespace {

// A new time floor alone is not sent.
void add_hash(wire::SessionInfo& info) {
  const WallTime time_floor = std::exchange(info.time_floor, {});
  Hash64 hash;
  hash.add(wire::encode(info));
  info.hash = static_cast<uint32_t>(hash.value() >> 32) | 1;
  info.time_floor = time_floor;
}

// Completes a node's report about its task from the log, and corrects its time. A board's clock may
// start in 1970, but no state is older than the one before it, and repeating a state does not make
// it newer.
TaskStatus recorded(const Task& task, const TaskStatus& reported, WallTime wall) {
  TaskStatus seen = orchestrator::status_to_record(task, reported);
  // After a power cut, a node may not know that the task has run, and so may have written data.
  if (const ContainerStatus& logged = task.status.container; !logged.container_id.empty()) {
    if (seen.container.container_id.empty()) seen.container.container_id = logged.container_id;
    if (logged.has_kept_volumes) seen.container.has_kept_volumes = true;
  }
  if (seen.container.storage == Storage::kUnknown)
    seen.container.storage = task.status.container.storage;
  const WallTime before = task.status.timestamp;
  const bool is_new_container =
      seen.state == TaskState::kRunning && (is_interrupted(seen) != is_interrupted(task.status) ||
                                            seen.container.pid != task.status.container.pid);
  if (seen.state == task.status.state && !is_new_container)
    seen.timestamp = before;
  else if (seen.timestamp < before)
    seen.timestamp = std::max(wall, before);
  return seen;
}

}  // namespace

void SessionServer::open(Step& step, NodeId from, const wire::Register& registration) {
  incarnations_[from] = registration.incarnation;
  liveness_.record_contact(step.now, from);
  liveness_.set_shutting_down(from, registration.is_shutting_down);
  if (!session_limiter_.allow(step.now, from)) return;  // it asks again
  const uint64_t session = dispatcher_.open(from);
  dispatcher_.dependencies().session_opened(replica_.tables(), from);
  const wire::SessionInfo info = session_info(from, session);
  sent_infos_[from] = info.hash;
  step.send(from, registration.address, info);
}

bool SessionServer::report(Step& step, NodeId from, const wire::StatusReport& report) {
  if (!dispatcher_.is_current(from, report.session)) return false;
  liveness_.record_contact(step.now, from);
  // An acknowledgement also covers all earlier reports.
  if (!dispatcher_.received_report(from, report.sequence)) {
    step.send(from, {}, dispatcher_.state(step.now, from, {report.session, report.sequence}));
    return true;
  }
  Report received{report.session, report.sequence, {}, report.inventory, report.images};
  received.devices = report.devices;
  received.is_exempt = replica_.tables().managers().contains(from);
  for (const wire::TaskObservation& seen : report.observations) {
    // Deleted in the meantime, or not a task of this node.
    const auto task = replica_.tables().task(seen.task);
    if (!task || task->node_id != from) continue;
    TaskStatus& status = received.seen[seen.task];
    status = seen.status;
    // The order among the ends means nothing.
    received.is_exempt = received.is_exempt ||
                         (status.state > task->status.state && !is_terminal(task->status.state));
    if (status.wait->service.size() > kMaxWordBytes) status.wait = {};
    for (std::string* text : {&status.message, &status.err, &status.container.container_id}) {
      if (text->size() > kMaxObservedTextBytes) text->resize(kMaxObservedTextBytes);
    }
  }
  queue_report(from, std::move(received));
  return true;
}

// Keeps the report until it is in the log, because an agent reports everything only once per
// session. Later reports about a task replace earlier ones.
void SessionServer::queue_report(NodeId from, Report&& report) {
  if (!dispatcher_.is_current(from, report.session)) return;
  Report& kept = reports_[from];
  if (kept.session != report.session) kept = {report.session, 0, {}};
  const bool newer = report.sequence > kept.sequence;
  for (auto& [task, status] : report.seen) {
    if (newer)
      kept.seen.insert_or_assign(task, std::move(status));
    else
      kept.seen.try_emplace(task, std::move(status));
  }
  // An earlier inventory may not show the volumes of the tasks in a later report. The agent sends
  // a new one with each end of such a task.
  if (report.inventory && (newer || !kept.inventory)) kept.inventory = std::move(report.inventory);
  if (report.images && (newer || !kept.images)) kept.images = std::move(report.images);
  if (report.devices && (newer || !kept.devices)) kept.devices = std::move(report.devices);
  kept.sequence = std::max(kept.sequence, report.sequence);
  kept.is_exempt = kept.is_exempt || report.is_exempt;
}

// The delay gives a description that waits for the same limit its turn first.
Instant SessionServer::due_at(NodeId from, const Report& report) const {
  const Instant allowed_at = report.is_exempt ? Instant{0} : limit_.next_allowed(from);
  return allowed_at <= Instant{0} ? Instant{0} : allowed_at + milliseconds(100);
}

Instant SessionServer::next_deadline() const {
  Instant next = kNever;
  for (const auto& [from, report] : reports_) next = earlier(next, due_at(from, report));
  return next;
}

void SessionServer::process(Step& step, state::Draft& draft, Completions& completions) {
  for (auto& [from, report] : std::exchange(reports_, {})) {
    if (step.now < due_at(from, report)) {
      reports_[from] = std::move(report);
      continue;
    }
    const bool causes_commit = draft.empty() && !report.is_exempt;
    for (const auto& [id, reported] : report.seen) {
      if (const auto known = draft.task(id);
          known && known->connectivity == Connectivity::kDisconnected) {
        Task reconnected = *known;
        reconnected.connectivity = Connectivity::kReconnected;
        draft.put(std::move(reconnected));
      }
      const auto task = draft.task(id);
      if (!task) continue;
      const TaskStatus seen = recorded(*task, reported, step.wall);
      if (seen.state < task->status.state || seen == task->status) continue;
      Task observed = *task;
      observed.status = seen;
      draft.put(std::move(observed));
    }
    if (report.inventory) {
      volumes::record_inventory(draft, from, report.inventory->volumes, step.prng);
      volumes::record_mirrors(draft, from, *report.inventory);
      volumes::record_leases(draft, from, report.inventory->leases);
      volumes::record_unfenced_writers(draft, from, report.inventory->unfenced_writers);
      liveness_.record_inventory(step.now, from, *report.inventory);
      volumes::record_host_paths(draft, from, report.inventory->paths);
    }
    if (report.images) orchestrator::record_images(draft, from, report.images->images, step.wall);
    if (report.devices) orchestrator::record_devices(draft, from, *report.devices);
    if (causes_commit && !draft.empty()) limit_.allow(step.now, from);
    auto done = [this, to = from, kept = std::move(report)](Step& later,
                                                            const Status& written) mutable {
      if (!written.ok()) return queue_report(to, std::move(kept));
      later.send(to, {}, wire::StatusAck{kept.session, kept.sequence});
      if (!dispatcher_.is_current(to, kept.session)) return;
      for (const auto& [id, status] : kept.seen) dispatcher_.dependencies().confirm(to, id);
    };
    completions.push_back({{}, std::move(done)});
  }
}

bool SessionServer::acknowledged(Instant now, NodeId from, const wire::AssignmentsAck& ack) {
  if (!dispatcher_.is_current(from, ack.session)) return false;
  liveness_.record_contact(now, from);
  dispatcher_.acknowledged(now, from, ack.sequence);
  return true;
}

bool SessionServer::session_check(Step& step, NodeId from, const wire::SessionCheck& check) {
  // A reply for another session makes the agent open a new one.
  const bool current = dispatcher_.is_current(from, check.session);
  if (current) {
    liveness_.record_contact(step.now, from);
    dispatcher_.acknowledged(step.now, from, check.assignment_sequence);
  }
  wire::SessionState state =
      current ? dispatcher_.state(step.now, from, check) : wire::SessionState{};
  // This costs each node a wake-up of its own, which only a large cluster is worth.
  constexpr size_t kMinAlignedNodes = 16;
  if (replica_.tables().rows<Node>().size() >= kMinAlignedNodes)
    state.check_delay = kSessionCheckInterval - Duration{step.now.ns % kSessionCheckInterval.ns};
  step.send(from, {}, state);
  if (!current) return false;
  // A session info may be lost, or arrive while the node installs the certificate of its earlier role.
  wire::SessionInfo info = session_info(from, check.session);
  const auto node = replica_.tables().node(from);
  if (check.info_hash != info.hash || (node && node->certificate_role != info.role)) {
    sent_infos_[from] = info.hash;
    step.send(from, {}, std::move(info));
  }
  return true;
}

void SessionServer::probe(Step& step, NodeId node) {
  if (!dispatcher_.sessions().contains(node)) return;
  wire::SessionState state = dispatcher_.state(step.now, node, {});
  state.check_requested = true;
  step.send(node, {}, state);
}

void SessionServer::bulk_lost(Step& step, NodeId node) {
  if (dispatcher_.on_connection_lost(node))
    step.send(node, {}, dispatcher_.state(step.now, node, {}));
}

void SessionServer::on_event(Step& step, const state::Event& event) {
  dispatcher_.on_event(event);
  // Sessions are told of managers, keys and removed nodes.
  if (const auto* cluster = std::get_if<state::Altered<Cluster>>(&event)) {
    infos_dirty_ = true;
    if (cluster->before && cluster->after &&
        cluster->before->feature_level < cluster->after->feature_level)
      force_reregistration(step);
  }
  const auto* node = std::get_if<state::Altered<Node>>(&event);
  if (node == nullptr) return;
  infos_dirty_ = infos_dirty_ || (node->before && state::is_manager(*node->before)) ||
                 (node->after && state::is_manager(*node->after));
  if (!node->removed()) return;
  const NodeId id = node->before->id;
  incarnations_.erase(id);
  sent_infos_.erase(id);
  session_limiter_.forget(id);
  reports_.erase(id);
  dispatcher_.close(id);
  step.send(id, node->before->address, Removed{});
}

// The tables do not have those fields of the nodes' descriptions that are new in this feature
// level.
void SessionServer::force_reregistration(Step& step) {
  for (const auto& [node, session] : dispatcher_.sessions()) {
    dispatcher_.close(node);
    step.send(node, {}, wire::SessionState{});
  }
}

void SessionServer::flush(Step& step) {
  dispatcher_.update_keepers(replica_.tables(), liveness_.states());
  dispatcher_.update_shared_writers(replica_.tables(), liveness_.states());
  dispatcher_.update_dependants(replica_.tables(), liveness_.states());
  for (dispatcher::Outgoing& out : dispatcher_.flush(step.now, replica_.tables())) {
    const auto node = replica_.tables().node(out.to);
    step.send(out.to, node ? node->address : SocketAddress{}, std::move(out.assignments));
  }
  send_session_infos(step);
}

wire::SessionInfo SessionServer::session_info(NodeId node, uint64_t session) const {
  wire::SessionInfo info;
  info.session = session;
  if (const auto known = incarnations_.find(node); known != incarnations_.end())
    info.incarnation = known->second;
  info.managers = replica_.managers();
  const auto cluster = replica_.tables().cluster();
  info.gossip_keys = cluster->gossip_keys;
  info.time_floor = cluster->time_floor;
  info.feature_level = cluster->feature_level;
  info.key_list = cluster->key_list;
  info.removed_nodes = cluster->removed_nodes;
  info.absent_nodes = liveness_.absent_nodes();
  info.floating_address = floating_address_in(cluster->spec.labels);
  if (cluster->is_rotating_ca || cluster->spec.force_rotate != 0)
    info.trust_bundle_hash = trust_bundle_hash(cluster->ca_certificates());
  if (const auto known = replica_.tables().node(node); known && known->manager) {
    // A demoted manager keeps its role until Raft has removed it, because its vote counts until
    // then.
    info.role = NodeRole::kManager;
    info.raft_id = known->manager->raft_id;
    info.node_statuses = liveness_.node_statuses();
  }
  add_hash(info);
  return info;
}

// Tells agents with a session when the managers, the keys or their own role change.
void SessionServer::send_session_infos(Step& step) {
  const bool to_managers = std::exchange(statuses_dirty_, false);
  const bool to_all = std::exchange(infos_dirty_, false);
  if (!to_all && !to_managers) return;
  for (const auto& [node, session] : dispatcher_.sessions()) {
    if (!to_all && !replica_.tables().managers().contains(node)) continue;
    wire::SessionInfo info = session_info(node, session);
    if (std::exchange(sent_infos_[node], info.hash) == info.hash) continue;
    step.send(node, {}, std::move(info));
  }
}

}  // namespace es::node
