#include "core/dispatcher/dispatcher.h"

#include <algorithm>
#include <tuple>
#include <utility>
#include <variant>

#include "core/dispatcher/network_state.h"
#include "core/dispatcher/volume_assignments.h"
#include "core/model/floating_address.h"
#include "core/model/placeholders.h"
#include "core/model/task_devices.h"
#include "core/model/task_volumes.h"
#include "core/state/change.h"

namespace es::dispatcher {

namespace {

// The agent does not run a task that has ended according to the log, and has its own record if it
// ran the task. So the large parts of the task are left out: they would be sent in each session
// while the task is in the history. The reservation stays, because it counts until the container
// has ended on the node.
Task without_large_fields(const Task& task) {
  Task small = state::without_spec(task);
  small.spec.own().resources = task.spec->resources;
  return small;
}

bool is_followed(const state::Ref<Service>& service) {
  return service && service->spec.labels.contains(kFollowLabel);
}

// Adds what the node needs of the service's labels: whether the floating address follows it, and those
// that the container's placeholders read. The tables do not store them for each task.
Task with_service_labels(const state::Tables& tables, Task task) {
  const auto reads = [&](const FileUse& use) {
    const auto file = tables.file(use.id);
    return file && reads_service_labels(file->spec);
  };
  task.is_followed = is_followed(tables.service(task.service_id));
  task.is_only_replica = is_only_replica(tables.service(task.service_id));
  task.is_unfenced = false;
  const ContainerSpec& container = task.spec->container;
  if (!reads_service_labels(container) && std::ranges::none_of(files_of(container), reads))
    return task;
  if (const auto service = tables.service(task.service_id))
    task.service_labels = service->spec.labels;
  return task;
}

std::vector<TaskId> removed_tasks(const state::Tables& tables, NodeId node,
                                  const Session& session) {
  std::vector<TaskId> gone;
  for (const auto& [id, desired] : session.sent) {
    const auto task = tables.task(id);
    if (!task || task->node_id != node) gone.push_back(id);
  }
  return gone;
}

// A node has a secret or config only while one of its tasks needs it. Returns false if the window
// is full.
bool send_files(const state::Tables& tables, const std::vector<state::Ref<Task>>& tasks,
                Session& session, SessionFlush& flush) {
  std::set<FileId> needed;
  for (const auto& task : tasks) {
    if (task->status.state < TaskState::kAssigned || is_terminal(task->status.state) ||
        task->is_held)
      continue;
    for (const FileUse& use : files_of(task->spec->container)) needed.insert(use.id);
  }
  for (const FileId id : std::set(session.known_files)) {
    if (!needed.contains(id) && !flush.remove(id)) return false;
  }
  for (const FileId id : needed) {
    const auto file = tables.file(id);
    if (file && !session.known_files.contains(id) && !flush.put(*file)) return false;
  }
  return true;
}

}  // namespace

uint64_t Dispatcher::open(NodeId node) {
  close(node);
  Session& session = sessions_[node];
  session.number = ++last_session_;
  return session.number;
}

void Dispatcher::close(NodeId node) {
  const auto session = sessions_.find(node);
  if (session == sessions_.end()) return;
  subscribe(node, session->second, {});
  sessions_.erase(session);
}

void Dispatcher::subscribe(NodeId node, Session& session, std::set<NetworkId> networks) {
  for (const NetworkId network : session.networks) subscribers_[network].erase(node);
  for (const NetworkId network : networks) subscribers_[network].insert(node);
  std::erase_if(subscribers_, [](const auto& network) { return network.second.empty(); });
  session.networks = std::move(networks);
}

bool Dispatcher::is_current(NodeId node, uint64_t session) const {
  const auto found = sessions_.find(node);
  return found != sessions_.end() && found->second.number == session;
}

bool Dispatcher::received_report(NodeId node, uint64_t sequence) {
  uint64_t& last = sessions_.at(node).report_sequence;
  if (sequence != last + 1) return false;
  last = sequence;
  return true;
}

void Dispatcher::acknowledged(Instant now, NodeId node, uint64_t sequence) {
  Session& session = sessions_.at(node);
  const bool had_gap = session.has_gap;
  session.acknowledge(now, sequence);
  const bool can_resume = !std::exchange(session.is_ready, true) || (had_gap && !session.has_gap);
  if (can_resume || session.is_blocked) dirty_.insert(node);
}

bool Dispatcher::on_connection_lost(NodeId node) {
  const auto found = sessions_.find(node);
  if (found == sessions_.end() || found->second.in_flight.empty()) return false;
  return !std::exchange(found->second.has_gap, true);
}

wire::SessionState Dispatcher::state(Instant now, NodeId node,
                                     const wire::SessionCheck& check) const {
  const Session& session = sessions_.at(node);
  const bool may_be_lost = session.has_gap || session.is_overdue(now);
  return {session.number, may_be_lost ? session.sequence : session.acknowledged,
          session.report_sequence < check.report_sequence};
}

size_t Dispatcher::blocked_sessions() const {
  return static_cast<size_t>(std::count_if(sessions_.begin(), sessions_.end(),
                                           [](const auto& one) { return one.second.is_blocked; }));
}

std::map<NodeId, uint64_t> Dispatcher::sessions() const {
  std::map<NodeId, uint64_t> all;
  for (const auto& [node, session] : sessions_) all.emplace(node, session.number);
  return all;
}

void Dispatcher::on_event(const state::Event& event) {
  std::visit([this](const auto& altered) { track(altered); }, event);
  if (const auto* release = std::get_if<state::Altered<StackRelease>>(&event))
    have_host_paths_changed_ |=
        std::ranges::any_of(release->object().services,
                            [](const ServiceSpec& one) { return has_host_paths(*one.task); });
  keepers_.on_event(event);
  shared_writers_.on_event(event);
  dependencies_.on_event(event);
}

void Dispatcher::update_dependants(const state::Tables& tables, const state::Liveness& liveness) {
  for (const state::Ref<Task>& task : dependencies_.outdated(tables, liveness)) send_again(*task);
}

// The label of a service changes without new tasks.
void Dispatcher::update_followed_tasks(const state::Tables& tables) {
  for (const ServiceId service : std::exchange(relabelled_services_, {})) {
    for (const state::Ref<Task>& task : tables.tasks_of_service(service)) send_again(*task);
  }
}

void Dispatcher::send_again(const Task& task) {
  const auto session = sessions_.find(task.node_id);
  if (session == sessions_.end() || !session->second.sent.contains(task.id)) return;
  session->second.sent[task.id] = TaskState::kNew;
  dirty_.insert(task.node_id);
}

void Dispatcher::update_keepers(const state::Tables& tables, const state::Liveness& liveness) {
  for (const NodeId node : keepers_.update(tables, liveness)) dirty_.insert(node);
}

void Dispatcher::update_shared_writers(const state::Tables& tables,
                                       const state::Liveness& liveness) {
  for (const NodeId node : shared_writers_.update(tables, liveness)) dirty_.insert(node);
}

void Dispatcher::track(const state::Altered<Network>& network) {
  network_changes_[wire::NetworkStateId{network.object().id.bits}].networks.insert(
      network.object().id);
}

void Dispatcher::track(const state::Altered<Service>& service) {
  const bool has_new_spec =
      !service.before || !service.after || service.before->spec != service.after->spec;
  for (const state::Ref<Service>& one : {service.before, service.after}) {
    if (one && names_devices(*one->spec.task)) have_device_names_changed_ = true;
    if (one && has_host_paths(*one->spec.task)) have_host_paths_changed_ = true;
    if (one && has_new_spec &&
        (mounts_named_volume(*one->spec.task) || one->spec.labels.contains(kStackLabel)))
      volume_names_.reset();
  }
  if (service.before && service.after &&
      service.before->spec.labels != service.after->spec.labels &&
      reads_service_labels(service.after->spec.task->container))
    changed_services_.insert(service.after->id);
  if (service.before && service.after &&
      (is_followed(service.before) != is_followed(service.after) ||
       is_only_replica(service.before) != is_only_replica(service.after)))
    relabelled_services_.insert(service.after->id);
  const auto before = entry_of(service.before);
  const auto after = entry_of(service.after);
  if (before == after) return;
  const ServiceId id = service.object().id;
  Change& change = network_changes_[wire::NetworkStateId{id.bits}];
  change.service = id;
  for (const auto* entry : {&before, &after}) {
    if (!*entry) continue;
    for (const wire::ServiceVip& vip : (*entry)->vips) change.networks.insert(vip.network);
  }
  const auto is_publishing = [](const auto& entry) { return entry && !entry->ports.empty(); };
  if (is_publishing(before) != is_publishing(after)) changed_services_.insert(id);
}

void Dispatcher::track(const state::Altered<VolumeCopy>& copy) {
  for (const state::Ref<VolumeCopy>& one : {copy.before, copy.after}) {
    if (!one) continue;
    if (one->state == CopyState::kAbandoned || !one->mirrors.empty() ||
        !one->promoted_from.empty() || one->is_discarded() || !one->replacement.empty())
      dirty_.insert(one->node_id);
    if (sends_record(*one) || one->is_host_path() || !copy.before || !copy.after ||
        copy.before->claims != copy.after->claims)
      dirty_.insert(one->node_id);
    // After a restore, a new epoch frees an owner whose mirror the tables do not have.
    if (one->failover.epoch != 0) dirty_.insert(one->node_id);
    for (const VolumeMirror& mirror : one->mirrors) dirty_.insert(mirror.node_id);
  }
}

void Dispatcher::track(const state::Altered<Node>& node) {
  const bool same = node.before && node.after && node.before->data_ip() == node.after->data_ip() &&
                    node.before->network_address == node.after->network_address &&
                    node.before->description.tunnel_key == node.after->description.tunnel_key &&
                    node.before->description.own_addresses == node.after->description.own_addresses;
  const auto paths_of = [](const state::Ref<Node>& one) {
    return one ? one->description.paths : PathReport();
  };
  const bool has_new_report = paths_of(node.before) != paths_of(node.after);
  have_reports_changed_ = have_reports_changed_ || has_new_report;
  if (!same || has_new_report ||
      node.before->description.overlay_networks != node.after->description.overlay_networks)
    changed_peers_.insert(wire::NetworkStateId{node.object().id.bits});
  if (node.before && node.after &&
      (node.before->description.hostname != node.after->description.hostname ||
       node.before->description.ipv6_networks != node.after->description.ipv6_networks ||
       encrypts_by_default(*node.before) != encrypts_by_default(*node.after) ||
       node.before->description.lacks_policy_routing !=
           node.after->description.lacks_policy_routing ||
       node.before->description.overlay_networks != node.after->description.overlay_networks))
    changed_hosts_.insert(node.object().id);
}

void Dispatcher::track(const state::Altered<Task>& task) {
  const Task& object = task.object();
  if (endpoint_of(task.before) != endpoint_of(task.after)) {
    Change& change = network_changes_[wire::NetworkStateId{object.id.bits}];
    change.service = object.service_id;
    if (!object.host_ports.empty()) change.host = object.node_id;
    for (const NetworkAddress& one : object.addresses) change.networks.insert(one.network);
  }
  if (object.node_id.empty()) return;
  // Sent again even if it has changed back meanwhile, because the agent reports on a disconnected
  // task when it gets it. A task that has been pinned must keep its build after a reboot.
  if (task.before && task.after &&
      (task.before->may_resume() != task.after->may_resume() ||
       task.before->spec->container.image != task.after->spec->container.image)) {
    const auto session = sessions_.find(object.node_id);
    if (session != sessions_.end() && session->second.sent.contains(object.id))
      session->second.sent[object.id] = TaskState::kNew;
    dirty_.insert(object.node_id);
  }
  // Do not repeat what the agent itself reported. A global task has its node before the scheduler
  // has confirmed it, so the confirmation must be sent.
  const bool same = task.before && task.after &&
                    task.before->desired_state == task.after->desired_state &&
                    task.before->node_id == task.after->node_id &&
                    task.before->status.state >= TaskState::kAssigned;
  // When a task ends, its node may leave a network. A fenced task has lost its endpoint earlier.
  const bool left = task.before && !task.before->addresses.empty() &&
                    !is_terminal(task.before->status.state) && is_terminal(object.status.state);
  const bool frees_files = is_terminal(object.status.state) && has_files(object.spec->container);
  if (!same || left || frees_files) dirty_.insert(object.node_id);
}

void Dispatcher::update_tunnel_need(const state::Tables& tables) {
  if (!std::exchange(have_reports_changed_, false)) return;
  bool is_needed = false;
  for (const auto& [id, node] : tables.rows<Node>())
    is_needed = is_needed || node->description.paths.needs_tunnels();
  if (std::exchange(needs_tunnels_, is_needed) == is_needed) return;
  for (const auto& [node, session] : sessions_) dirty_.insert(node);
}

void Dispatcher::update_mount_sources(const state::Tables& tables) {
  if (!volume_names_) {
    volume_names_.emplace(state::Draft(tables));
    for (const auto& [id, copy] : tables.rows<VolumeCopy>()) dirty_.insert(copy->node_id);
  }
  if (!std::exchange(have_host_paths_changed_, false)) return;
  std::set<std::string> paths;
  const auto add_paths = [&](const ServiceSpec& spec) {
    for (BindSource& one : host_paths_of(*spec.task)) {
      if (paths.size() < kMaxHostPaths) paths.insert(std::move(one.path));
    }
  };
  for (const auto& [id, service] : tables.rows<Service>()) add_paths(service->spec);
  // The first service of a release chooses the node for those that share its data.
  for (const auto& [id, release] : tables.rows<StackRelease>()) {
    if (is_under_way(release->phase)) std::ranges::for_each(release->services, add_paths);
  }
  if (std::ranges::equal(paths, host_paths_)) return;
  host_paths_ = {paths.begin(), paths.end()};
  for (const auto& [node, session] : sessions_) dirty_.insert(node);
}

void Dispatcher::update_device_names(const state::Tables& tables) {
  if (!std::exchange(have_device_names_changed_, false)) return;
  std::set<std::string> names;
  for (const auto& [id, service] : tables.rows<Service>()) {
    for (DeviceMapping& one : devices_of(*service->spec.task)) names.insert(std::move(one.host));
  }
  wire::DeviceNames sorted{{names.begin(), names.end()}};
  if (device_names_ == sorted) return;
  device_names_ = std::move(sorted);
  for (const auto& [node, session] : sessions_) dirty_.insert(node);
}

// Marks the changed network state in each session that may need it.
void Dispatcher::fan_out_changes(const state::Tables& tables) {
  for (const ServiceId service : changed_services_) {
    for (const auto& task : tables.tasks_of_service(service))
      network_changes_[wire::NetworkStateId{task->id.bits}].service = service;
  }
  for (const NodeId node : std::exchange(changed_hosts_, {})) {
    // Its session may have begun before the log had its new description.
    if (const auto own = sessions_.find(node); own != sessions_.end()) {
      for (const NetworkId network : own->second.networks)
        own->second.changed_network_state.merge(state_ids_of(tables, network));
      network_dirty_.insert(node);
    }
    for (const auto& task : tables.tasks_of_node(node)) {
      Change& change = network_changes_[wire::NetworkStateId{task->id.bits}];
      change.service = task->service_id;
      for (const NetworkAddress& one : task->addresses) change.networks.insert(one.network);
    }
  }
  for (const auto& [id, change] : std::exchange(network_changes_, {})) fan_out(tables, id, change);
  changed_services_.clear();
  if (changed_peers_.empty()) return;
  for (auto& [node, session] : sessions_) {
    if (session.networks.empty()) continue;
    session.changed_network_state.insert(changed_peers_.begin(), changed_peers_.end());
    network_dirty_.insert(node);
  }
  changed_peers_.clear();
}

void Dispatcher::fan_out(const state::Tables& tables, wire::NetworkStateId id,
                         const Change& change) {
  if (changed_services_.contains(change.service) ||
      publishes_ingress_port(tables, change.service)) {
    // The first published port brings a network to all nodes, and the last one takes it away.
    std::set<NodeId>& dirty = changed_services_.contains(change.service) ? dirty_ : network_dirty_;
    for (auto& [node, session] : sessions_) {
      session.changed_network_state.insert(id);
      dirty.insert(node);
    }
    return;
  }
  if (const auto host = sessions_.find(change.host); host != sessions_.end()) {
    host->second.changed_network_state.insert(id);
    dirty_.insert(change.host);
  }
  for (const NetworkId network : change.networks) {
    const auto subscribers = subscribers_.find(network);
    if (subscribers == subscribers_.end()) continue;
    for (const NodeId node : subscribers->second) {
      sessions_.at(node).changed_network_state.insert(id);
      network_dirty_.insert(node);
    }
  }
}

std::vector<Outgoing> Dispatcher::flush(Instant now, const state::Tables& tables) {
  std::vector<Outgoing> out;
  update_tunnel_need(tables);
  update_device_names(tables);
  update_mount_sources(tables);
  update_followed_tasks(tables);
  fan_out_changes(tables);
  for (const NodeId node : std::exchange(network_dirty_, {})) {
    const auto session = sessions_.find(node);
    if (session == sessions_.end() || dirty_.contains(node)) continue;
    if (!session->second.is_complete || session->second.is_blocked || session->second.has_gap) {
      dirty_.insert(node);
      continue;
    }
    SessionFlush flush(now, node, session->second, out);
    if (send_network_state(tables, node, session->second, flush)) flush.finish();
  }
  for (const NodeId node : std::exchange(dirty_, {})) {
    const auto session = sessions_.find(node);
    if (session != sessions_.end()) flush_session(now, tables, node, session->second, out);
  }
  return out;
}

// The node's tasks may have changed, and with them its networks.
void Dispatcher::update_subscriptions(const state::Tables& tables, NodeId node, Session& session) {
  std::set<NetworkId> networks = networks_of(tables, node);
  if (const auto ingress = needs_tunnels_ ? tables.network_by_name(kIngressName) : nullptr)
    networks.insert(ingress->id);
  if (networks == session.networks) return;
  if (session.networks.empty()) {
    for (const auto& [id, other] : tables.rows<Node>())
      session.changed_network_state.insert(wire::NetworkStateId{id.bits});
  }
  for (const NetworkId network : networks) {
    if (!session.networks.contains(network))
      session.changed_network_state.merge(state_ids_of(tables, network));
  }
  for (const auto& task : tables.tasks_of_node(node)) {
    if (!task->host_ports.empty())
      session.changed_network_state.insert(wire::NetworkStateId{task->id.bits});
  }
  const bool left = !std::ranges::includes(networks, session.networks);
  if (left)
    session.changed_network_state.insert(session.known_network_state.begin(),
                                         session.known_network_state.end());
  subscribe(node, session, std::move(networks));
}

// Returns false if the window is full. Removals first, because an address or a port may
// have a new owner.
bool Dispatcher::send_network_state(const state::Tables& tables, NodeId node, Session& session,
                                    SessionFlush& flush) {
  std::vector<wire::NetworkState> items;
  for (auto it = session.changed_network_state.begin();
       it != session.changed_network_state.end();) {
    if (auto item = state_for_node(tables, node, session.networks, *it)) {
      items.push_back(std::move(*item));
      ++it;
      continue;
    }
    if (session.known_network_state.contains(*it) && !flush.remove(*it)) return false;
    it = session.changed_network_state.erase(it);
  }
  for (wire::NetworkState& item : items) {
    const wire::NetworkStateId id = wire::id_of(item);
    if (!flush.put(std::move(item))) return false;
    session.changed_network_state.erase(id);
  }
  return true;
}

// Assignments that do not fit now are sent after an acknowledgement, which makes the node dirty. So
// all tasks of the node are scanned about once per kMaxBytesPerMessage.
void Dispatcher::flush_session(Instant now, const state::Tables& tables, NodeId node,
                               Session& session, std::vector<Outgoing>& out) {
  if (!session.is_ready || session.has_gap) return;
  session.is_blocked = false;
  SessionFlush flush(now, node, session, out);
  // Removals first, because new tasks may need the resources that they free.
  for (const TaskId task : removed_tasks(tables, node, session)) {
    if (!flush.remove(task)) return;
  }
  wire::VolumeAssignments volumes = volume_assignments(tables, node, *volume_names_);
  volumes.paths = host_paths_;
  volumes.irreplaceable = shared_writers_.irreplaceable_on(node);
  if (session.volumes != volumes && !flush.put(volumes)) return;
  const ImageRetention images = keepers_.retention_of(node);
  if (session.images != images && !flush.put(images)) return;
  if (session.devices != device_names_ && !flush.put(*device_names_)) return;
  // Network state before tasks, so that a task can reach others as soon as it starts.
  update_subscriptions(tables, node, session);
  if (!send_network_state(tables, node, session, flush)) return;
  const std::vector<state::Ref<Task>> tasks = tables.tasks_of_node(node);
  if (!send_files(tables, tasks, session, flush)) return;
  std::vector<state::Ref<Task>> changed;
  for (const auto& task : tasks) {
    // Not assigned yet: a global task has its node before the scheduler has confirmed it.
    if (task->status.state < TaskState::kAssigned) continue;
    const auto sent = session.sent.find(task->id);
    if (sent == session.sent.end() || sent->second != task->desired_state) changed.push_back(task);
  }
  // The oldest first. Otherwise, on a slow link, the tasks of a service that fails all the time
  // would overtake the others forever.
  std::sort(changed.begin(), changed.end(), [](const auto& a, const auto& b) {
    return std::tuple(a->meta.created_index, a->id) < std::tuple(b->meta.created_index, b->id);
  });
  for (const auto& task : changed) {
    // Send even ended tasks that the agent does not know in this session. Without them, the
    // complete set would make the agent delete their remains (logs) before the history does.
    if (!flush.put(is_terminal(task->status.state) || task->is_held
                       ? without_large_fields(*task)
                       : dependencies_.annotated(tables, with_service_labels(tables, *task))))
      return;
  }
  flush.finish();
}

}  // namespace es::dispatcher
