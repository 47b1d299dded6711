#include "core/dispatcher/dispatcher.h"

#include <algorithm>
#include <tuple>
#include <utility>
#include <variant>

#include "core/base/planted_bug.h"
#include "core/dispatcher/network_facts.h"
#include "core/model/placeholders.h"
#include "core/state/bare_task.h"

namespace es::dispatcher {

namespace {

// The agent does not run a task that has ended according to the log, and has its own record if it
// ran the task. So the large parts of the task are left out: they would be sent in each session
// while the task is in the history. The reservation stays, because it counts until the container
// has ended on the node.
Task slim(const Task& task) {
  Task named = state::without_spec(task);
  named.spec.own().resources = task.spec->resources;
  return named;
}

// Adds the labels that the container's placeholders read. The tables do not store them for each
// task.
Task with_service_labels(const state::Tables& tables, Task task) {
  const auto reads = [&](const FileUse& use) {
    const auto file = tables.file(use.id);
    return file && reads_service_labels(file->spec);
  };
  const ContainerSpec& container = task.spec->container;
  if (!reads_service_labels(container) && std::ranges::none_of(files_of(container), reads))
    return task;
  if (const auto service = tables.service(task.service_id))
    task.service_labels = service->spec.labels;
  return task;
}

std::vector<TaskId> gone_from(const state::Tables& tables, NodeId node, const Session& session) {
  std::vector<TaskId> gone;
  for (const auto& [id, desired] : session.sent) {
    const auto task = tables.task(id);
    if (!task || task->node_id != node) gone.push_back(id);
  }
  return gone;
}

// A node has a secret or config only while one of its tasks needs it. Returns false if there is no
// room for the rest.
bool send_files(const state::Tables& tables, const std::vector<state::Ref<Task>>& tasks,
                Session& session, SessionFlush& flush) {
  std::set<FileId> needed;
  for (const auto& task : tasks) {
    if (task->status.state < TaskState::kAssigned || is_terminal(task->status.state)) continue;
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
  follow(node, session->second, {});
  sessions_.erase(session);
}

void Dispatcher::follow(NodeId node, Session& session, std::set<NetworkId> networks) {
  for (const NetworkId network : session.networks) followers_[network].erase(node);
  for (const NetworkId network : networks) followers_[network].insert(node);
  std::erase_if(followers_, [](const auto& network) { return network.second.empty(); });
  session.networks = std::move(networks);
}

bool Dispatcher::is_current(NodeId node, uint64_t session) const {
  const auto found = sessions_.find(node);
  return found != sessions_.end() &&
         (found->second.number == session || ES_PLANTED(stale_session_accepted));
}

bool Dispatcher::received_report(NodeId node, uint64_t sequence) {
  uint64_t& last = sessions_.at(node).report_sequence;
  if (sequence != last + 1) return false;
  last = sequence;
  return true;
}

void Dispatcher::acknowledged(Instant now, NodeId node, uint64_t sequence) {
  Session& session = sessions_.at(node);
  const bool had_hole = session.has_hole;
  session.acknowledge(now, sequence);
  const bool is_news = !std::exchange(session.is_ready, true) || (had_hole && !session.has_hole);
  if (is_news || (session.is_waiting && !ES_PLANTED(window_stays_shut))) dirty_.insert(node);
}

bool Dispatcher::lost(NodeId node) {
  const auto found = sessions_.find(node);
  if (found == sessions_.end() || found->second.under_way.empty()) return false;
  return !std::exchange(found->second.has_hole, true);
}

wire::SessionState Dispatcher::state(Instant now, NodeId node,
                                     const wire::SessionCheck& check) const {
  const Session& session = sessions_.at(node);
  const bool may_be_lost = session.has_hole || session.is_overdue(now);
  return {session.number, may_be_lost ? session.sequence : session.acknowledged,
          session.report_sequence < check.report_sequence};
}

size_t Dispatcher::waiting() const {
  return static_cast<size_t>(std::count_if(sessions_.begin(), sessions_.end(),
                                           [](const auto& one) { return one.second.is_waiting; }));
}

std::map<NodeId, uint64_t> Dispatcher::sessions() const {
  std::map<NodeId, uint64_t> all;
  for (const auto& [node, session] : sessions_) all.emplace(node, session.number);
  return all;
}

void Dispatcher::notice(const state::Event& event) {
  std::visit([this](const auto& altered) { note(altered); }, event);
}

void Dispatcher::note(const state::Altered<Network>& network) {
  changed_facts_[wire::FactId{network.object().id.bits}].networks.insert(network.object().id);
}

void Dispatcher::note(const state::Altered<Service>& service) {
  const auto before = entry_of(service.before);
  const auto after = entry_of(service.after);
  if (before == after) return;
  const ServiceId id = service.object().id;
  Change& change = changed_facts_[wire::FactId{id.bits}];
  change.service = id;
  for (const auto* entry : {&before, &after}) {
    if (!*entry) continue;
    for (const wire::ServicePlace& place : (*entry)->places) change.networks.insert(place.network);
  }
  const auto is_open = [](const auto& entry) { return entry && !entry->ports.empty(); };
  if (is_open(before) != is_open(after)) opened_or_closed_.insert(id);
}

void Dispatcher::note(const state::Altered<Node>& node) {
  const bool same = node.before && node.after && node.before->data_ip() == node.after->data_ip() &&
                    node.before->network_address == node.after->network_address &&
                    node.before->description.tunnel_key == node.after->description.tunnel_key &&
                    node.before->description.own_addresses == node.after->description.own_addresses;
  if (!same) moved_nodes_.insert(wire::FactId{node.object().id.bits});
  if (node.before && node.after &&
      (node.before->description.ipv6_networks != node.after->description.ipv6_networks ||
       node.before->description.overlay_networks != node.after->description.overlay_networks))
    changed_kernels_.insert(node.object().id);
}

void Dispatcher::note(const state::Altered<Task>& task) {
  const Task& object = task.object();
  if (endpoint_of(task.before) != endpoint_of(task.after)) {
    Change& change = changed_facts_[wire::FactId{object.id.bits}];
    change.service = object.service_id;
    if (!object.host_ports.empty()) change.host = object.node_id;
    for (const NetworkAddress& one : object.addresses) change.networks.insert(one.network);
  }
  if (object.node_id.empty()) return;
  // Do not repeat what the agent itself reported. A global task has its node before the scheduler
  // has confirmed it, so the confirmation is news.
  const bool same = task.before && task.after &&
                    task.before->desired_state == task.after->desired_state &&
                    task.before->node_id == task.after->node_id &&
                    task.before->status.state >= TaskState::kAssigned;
  // The end of a task may also be the node's end in a network.
  const bool left = endpoint_of(task.before) && !endpoint_of(task.after);
  const bool frees_files = is_terminal(object.status.state) && has_files(object.spec->container);
  if (!same || left || frees_files) dirty_.insert(object.node_id);
}

// Finds the sessions that may have to hear of the changes.
void Dispatcher::spread_facts(const state::Tables& tables) {
  for (const ServiceId service : opened_or_closed_) {
    for (const auto& task : tables.tasks_of_service(service))
      changed_facts_[wire::FactId{task->id.bits}].service = service;
  }
  for (const NodeId node : std::exchange(changed_kernels_, {})) {
    // Its session may have begun before the log had its new description.
    if (const auto own = sessions_.find(node); own != sessions_.end()) {
      for (const NetworkId network : own->second.networks)
        own->second.changed_facts.merge(facts_about(tables, network));
      dirty_facts_.insert(node);
    }
    for (const auto& task : tables.tasks_of_node(node)) {
      Change& change = changed_facts_[wire::FactId{task->id.bits}];
      change.service = task->service_id;
      for (const NetworkAddress& one : task->addresses) change.networks.insert(one.network);
    }
  }
  for (const auto& [fact, change] : std::exchange(changed_facts_, {})) spread(tables, fact, change);
  opened_or_closed_.clear();
  if (moved_nodes_.empty()) return;
  for (auto& [node, session] : sessions_) {
    if (session.networks.empty()) continue;
    session.changed_facts.insert(moved_nodes_.begin(), moved_nodes_.end());
    dirty_facts_.insert(node);
  }
  moved_nodes_.clear();
}

void Dispatcher::spread(const state::Tables& tables, wire::FactId fact, const Change& change) {
  if (opened_or_closed_.contains(change.service) || is_for_all(tables, change.service)) {
    // The first published port brings a network to all nodes, and the last one takes it away.
    std::set<NodeId>& dirty = opened_or_closed_.contains(change.service) ? dirty_ : dirty_facts_;
    for (auto& [node, session] : sessions_) {
      session.changed_facts.insert(fact);
      dirty.insert(node);
    }
    return;
  }
  if (const auto host = sessions_.find(change.host); host != sessions_.end()) {
    host->second.changed_facts.insert(fact);
    dirty_.insert(change.host);
  }
  for (const NetworkId network : change.networks) {
    const auto followers = followers_.find(network);
    if (followers == followers_.end()) continue;
    for (const NodeId node : followers->second) {
      sessions_.at(node).changed_facts.insert(fact);
      dirty_facts_.insert(node);
    }
  }
}

std::vector<Outgoing> Dispatcher::flush(Instant now, const state::Tables& tables) {
  std::vector<Outgoing> out;
  spread_facts(tables);
  for (const NodeId node : std::exchange(dirty_facts_, {})) {
    const auto session = sessions_.find(node);
    if (session == sessions_.end() || dirty_.contains(node)) continue;
    if (!session->second.is_complete || session->second.is_waiting || session->second.has_hole) {
      dirty_.insert(node);
      continue;
    }
    SessionFlush flush(now, node, session->second, out);
    if (send_facts(tables, node, session->second, flush)) flush.finish();
  }
  for (const NodeId node : std::exchange(dirty_, {})) {
    const auto session = sessions_.find(node);
    if (session != sessions_.end()) flush_session(now, tables, node, session->second, out);
  }
  return out;
}

// The node's tasks may have changed, and with them its networks.
void Dispatcher::follow_networks(const state::Tables& tables, NodeId node, Session& session) {
  std::set<NetworkId> networks = networks_of(tables, node);
  if (networks == session.networks) return;
  if (session.networks.empty()) {
    for (const auto& [id, other] : tables.rows<Node>())
      session.changed_facts.insert(wire::FactId{id.bits});
  }
  for (const NetworkId network : networks) {
    if (!session.networks.contains(network))
      session.changed_facts.merge(facts_about(tables, network));
  }
  for (const auto& task : tables.tasks_of_node(node)) {
    if (!task->host_ports.empty()) session.changed_facts.insert(wire::FactId{task->id.bits});
  }
  const bool left = !std::ranges::includes(networks, session.networks);
  if (left) session.changed_facts.insert(session.known_facts.begin(), session.known_facts.end());
  follow(node, session, std::move(networks));
}

// Returns false if there is no room for the rest. Removals first, because an address or a port may
// have a new owner.
bool Dispatcher::send_facts(const state::Tables& tables, NodeId node, Session& session,
                            SessionFlush& flush) {
  std::vector<wire::NetworkFact> facts;
  for (auto it = session.changed_facts.begin(); it != session.changed_facts.end();) {
    if (auto fact = fact_for(tables, node, session.networks, *it)) {
      facts.push_back(std::move(*fact));
      ++it;
      continue;
    }
    if (session.known_facts.contains(*it) && !flush.remove(*it)) return false;
    it = session.changed_facts.erase(it);
  }
  for (wire::NetworkFact& fact : facts) {
    const wire::FactId id = wire::id_of(fact);
    if (!flush.put(std::move(fact))) return false;
    session.changed_facts.erase(id);
  }
  return true;
}

// Assignments that do not fit now are sent after an acknowledgement, which makes the node dirty.
// For each 128 KiB or so, this checks all tasks of the node.
void Dispatcher::flush_session(Instant now, const state::Tables& tables, NodeId node,
                               Session& session, std::vector<Outgoing>& out) {
  if (!session.is_ready || session.has_hole) return;
  session.is_waiting = false;
  SessionFlush flush(now, node, session, out);
  // Removals first, because new tasks may need the resources that they free.
  for (const TaskId task : gone_from(tables, node, session)) {
    if (!flush.remove(task)) return;
  }
  // A task can reach others from its first moment.
  follow_networks(tables, node, session);
  if (!send_facts(tables, node, session, flush)) return;
  const std::vector<state::Ref<Task>> tasks = tables.tasks_of_node(node);
  if (!send_files(tables, tasks, session, flush)) return;
  std::vector<state::Ref<Task>> news;
  for (const auto& task : tasks) {
    // Not assigned yet: a global task has its node before the scheduler has confirmed it.
    if (task->status.state < TaskState::kAssigned) continue;
    const auto sent = session.sent.find(task->id);
    if (sent == session.sent.end() || sent->second != task->desired_state) news.push_back(task);
  }
  // The oldest first. Otherwise, on a slow link, the tasks of a service that fails all the time
  // would overtake the others forever.
  std::sort(news.begin(), news.end(), [](const auto& a, const auto& b) {
    return std::tuple(a->meta.created_index, a->id) < std::tuple(b->meta.created_index, b->id);
  });
  for (const auto& task : news) {
    // Send even ended tasks that the agent does not know in this session. Without them, the
    // complete set would make the agent delete their remains (logs) before the history does.
    if (!flush.put(is_terminal(task->status.state) ? slim(*task)
                                                   : with_service_labels(tables, *task)))
      return;
  }
  flush.finish();
}

}  // namespace es::dispatcher
