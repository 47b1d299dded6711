#include "tests/sim/convergence.h"

#include <algorithm>
#include <set>

#include "core/model/dependency.h"
#include "core/orchestrator/slot.h"

namespace es::sim {

namespace {

const Board* board_of(Cluster& cluster, const Task& task) {
  const auto on = cluster.world().boards_by_node.find(task.node_id);
  return on == cluster.world().boards_by_node.end() ? nullptr : &cluster.board(on->second.back());
}

// Whether the task's container runs on the board that the tables name.
bool runs(Cluster& cluster, const Task& task) {
  const Board* board = board_of(cluster, task);
  return board != nullptr && board->id() == task.node_id && board->runtime().runs(task.id);
}

std::string kind_of(const state::Tables& tables, wire::NetworkStateId id) {
  if (tables.node(NodeId{id.bits})) return "node";
  if (tables.service(ServiceId{id.bits})) return "service";
  if (tables.task(TaskId{id.bits})) return "task";
  return tables.rows<es::Network>().contains(NetworkId{id.bits}) ? "network" : "nothing";
}

// Whether the board knows exactly the tasks that its own ones can reach, and where they are.
std::string network_divergence(const Board& board, const state::Tables& tables) {
  std::set<NetworkId> networks;
  for (const auto& task : tables.tasks_of_node(board.id())) {
    if (task->status.state < TaskState::kAssigned || is_terminal(task->status.state)) continue;
    for (const NetworkAddress& one : task->addresses) {
      if (one.prefix_bits < 32) networks.insert(one.network);
    }
  }
  // Every node serves published ports.
  std::set<ServiceId> published;
  for (const auto& [id, service] : tables.rows<Service>()) {
    if (!service->endpoint.ports.empty()) published.insert(id);
  }
  if (!published.empty()) networks.insert(tables.network_by_name(kIngressName)->id);
  std::set<wire::NetworkStateId> expected;
  for (const NetworkId network : networks) {
    if (tables.rows<es::Network>().contains(network))
      expected.insert(wire::NetworkStateId{network.bits});
  }
  if (!networks.empty()) {
    for (const auto& [id, node] : tables.rows<es::Node>())
      expected.insert(wire::NetworkStateId{id.bits});
  }
  for (const auto& [id, task] : tables.rows<Task>()) {
    if (task->status.state < TaskState::kAssigned || is_terminal(task->status.state)) continue;
    const bool shares = std::ranges::any_of(task->addresses, [&](const NetworkAddress& one) {
      return one.prefix_bits < 32 && networks.contains(one.network);
    });
    const bool is_published = published.contains(task->service_id) && !task->addresses.empty();
    if (shares || is_published) expected.insert(wire::NetworkStateId{id.bits});
  }
  for (const auto& [id, service] : tables.rows<Service>()) {
    if (published.contains(id)) expected.insert(wire::NetworkStateId{id.bits});
    for (const NetworkId network : networks) {
      if (is_attached_to(*service->spec.task, network.to_string()))
        expected.insert(wire::NetworkStateId{id.bits});
    }
  }
  std::set<wire::NetworkStateId> known;
  for (const auto& [id, item] : board.runtime().network_state()) {
    known.insert(id);
    const auto* endpoint = std::get_if<wire::Endpoint>(&item);
    const auto task = endpoint != nullptr ? tables.task(endpoint->id) : nullptr;
    if (task && endpoint->is_running != is_serving(task->status))
      return "board " + board.name() + " does not know the state of task " + task->id.to_string();
  }
  if (known == expected) return {};
  std::string difference;
  for (const auto* one : {&known, &expected}) {
    for (const wire::NetworkStateId id : *one) {
      const auto& other = one == &known ? expected : known;
      if (!other.contains(id))
        difference += (one == &known ? " +" : " -") + kind_of(tables, id) + " " + id.to_string();
    }
  }
  return "board " + board.name() + " has wrong network state:" + difference;
}

bool has_exactly_needed_secrets(const Board& board, const state::Tables& tables) {
  std::set<FileId> needed;
  for (const auto& task : tables.tasks_of_node(board.id())) {
    if (task->status.state < TaskState::kAssigned || is_terminal(task->status.state)) continue;
    for (const auto& secret : task->spec->container.secrets) needed.insert(secret.id);
  }
  return std::ranges::equal(needed, board.node()->agent().files().files(), {}, {},
                            [](const auto& file) { return file.first; });
}

// Each address and port is freed with its owner: the allocator counts exactly those that objects
// have.
std::string leak_in(const state::Tables& tables) {
  state::Addresses addresses;
  std::map<PortKey, ServiceId> ports;
  const auto count = [&](const NetworkAddress& one) { ++addresses[one.network][one.address]; };
  for (const auto& [id, node] : tables.rows<es::Node>()) state::each_address(*node, count);
  for (const auto& [id, task] : tables.rows<Task>()) {
    if (!is_terminal(task->status.state)) std::ranges::for_each(task->addresses, count);
  }
  for (const auto& [id, service] : tables.rows<Service>()) {
    std::ranges::for_each(service->endpoint.vips, count);
    for (const PublishedPort& port : service->endpoint.ports) {
      if (port.mode == PublishMode::kIngress) ports[key_of(port)] = id;
    }
  }
  if (addresses != tables.addresses())
    return "the addresses in use differ from those that objects have";
  if (ports != tables.published_ports())
    return "the ports in use differ from those that services have";
  return {};
}

std::string divergence_of(const Board& board, const Board& leader) {
  if (!board.is_up()) return "board " + board.name() + " never joined";
  // The board tries its disk again after a backoff, and serves no requests until then.
  if (board.disk().is_faulty() || board.node()->disk_error())
    return "the disk of board " + board.name() + " does not work yet";
  if (leader.node()->liveness(board.id()) != NodeState::kReady)
    return "board " + board.name() + " is not ready";
  const state::Ref<es::Node> node = leader.node()->tables()->node(board.id());
  const bool manages = board.node()->tables() != nullptr;
  if (node && manages != (node->spec.role == NodeRole::kManager)) {
    return "board " + board.name() + (manages ? " is a manager still" : " is no manager yet");
  }
  if (manages && !raft::is_voter(leader.node()->replica()->raft().config(),
                                 node->manager ? node->manager->raft_id : 0)) {
    return "board " + board.name() + " is not in raft yet";
  }
  if (!has_exactly_needed_secrets(board, *leader.node()->tables()))
    return "board " + board.name() + " has other secrets than its tasks need";
  return network_divergence(board, *leader.node()->tables());
}

// Whether the slot used up its restart attempts and stays down.
bool has_given_up(const orchestrator::Slot& slot) {
  const Task& newest = *slot.tasks.back();
  const uint64_t max_attempts = newest.spec->restart.max_attempts;
  return max_attempts > 0 && newest.attempt + newest.status.restarts.local_count >= max_attempts &&
         is_terminal(newest.status.state);
}

bool is_served(Cluster& cluster, const Service& service, const orchestrator::Slot& slot) {
  return std::any_of(slot.tasks.begin(), slot.tasks.end(), [&](const state::Ref<Task>& task) {
    if (orchestrator::is_job(service)) {
      return task->status.state == TaskState::kComplete &&
             task->job_iteration.value_or(0) == service.job_status->iteration.index;
    }
    return task->desired_state == TaskState::kRunning &&
           task->status.state == TaskState::kRunning && runs(cluster, *task);
  });
}

size_t wanted(const Service& service, size_t boards) {
  const ServiceMode& mode = service.spec.mode;
  if (mode.replicated_job)
    return mode.replicated_job->total_completions.value_or(
        mode.replicated_job->max_concurrent.value_or(1));
  return mode.replicated ? mode.replicated->replicas.value_or(1) : boards;
}

std::string text_of(Cluster& cluster, const Task& task) {
  const Board* at = board_of(cluster, task);
  std::string text = "\n    slot " + std::to_string(task.slot) + " " +
                     task.id.to_string().substr(0, 8) + " on " + (at ? at->name() : "-") +
                     " desired " + std::string(to_string(task.desired_state)) + " observed " +
                     std::string(to_string(task.status.state)) + " " + task.status.message +
                     task.status.err;
  if (at == nullptr || !at->is_up()) return text;
  const auto local = at->node()->agent().tasks().find(task.id);
  if (local == at->node()->agent().tasks().end()) return text;
  return text + " (container " + std::to_string(static_cast<int>(local->second.container)) +
         ", agent " + std::string(to_string(local->second.status.state)) + ")";
}

// A task may wait for ever for a dependency that does not keep running.
bool may_wait_for_ever(const state::Tables& tables, const TaskSpec& spec) {
  for (const Dependency& dependency : dependencies_of(spec.container.labels)) {
    const auto other = tables.service_by_name(dependency.service);
    if (!other || std::ranges::none_of(tables.tasks_of_service(other->id), [](const auto& task) {
          return is_serving(task->status) && task->spec->container.image == "steady";
        }))
      return true;
  }
  return false;
}

std::string divergence_of(Cluster& cluster, const state::Tables& tables, const Service& service) {
  if (may_wait_for_ever(tables, *service.spec.task)) return {};
  if (service.spec.labels.contains(kStackLabel)) return {};  // ReleaseWorkload checks these
  size_t served = 0;
  size_t given_up = 0;
  bool is_ambiguous = false;  // a slot has more than one task, or one that waits for a decision
  const auto tasks = tables.tasks_of_service(service.id);
  for (const orchestrator::Slot& slot :
       orchestrator::slots_of(service, {tasks.begin(), tasks.end()})) {
    const auto unfinished = std::ranges::count_if(
        slot.tasks, [](const auto& task) { return !is_terminal(task->status.state); });
    if (unfinished > 1 || std::ranges::any_of(slot.tasks, &Task::may_resume))
      is_ambiguous = true;
    else if (is_served(cluster, service, slot))
      ++served;
    else if (has_given_up(slot))
      ++given_up;
  }
  // A scheduled job that has not run yet needs no tasks.
  const bool is_waiting = service.job_status && service.job_status->is_idle && tasks.empty();
  const size_t wants = is_waiting ? 0 : wanted(service, cluster.size());
  // A board that was removed and joined again is a new node: jobs that ran before do not include
  // it.
  const bool may_be_fewer = service.spec.mode.global_job.has_value();
  if (!is_ambiguous && served <= wants && (served + given_up >= wants || may_be_fewer)) return {};
  std::string text = "service " + service.spec.name + " runs, or has completed, " +
                     std::to_string(served) + " of " + std::to_string(wants) + ", and " +
                     std::to_string(given_up) + " may not be restarted";
  for (const auto& task : tasks) text += text_of(cluster, *task);
  return text;
}

std::string container_divergence(Cluster& cluster, const state::Tables& tables) {
  std::set<TaskId> running;
  for (size_t i = 0; i < cluster.size(); ++i) {
    for (const TaskId id : cluster.board(i).runtime().running()) {
      const state::Ref<Task> task = tables.task(id);
      const std::string name =
          cluster.board(i).name() + " runs a container of task " + id.to_string();
      if (!running.insert(id).second) return name + ", as another board does";
      if (!task) return name + ", which does not exist";
      if (task->node_id != cluster.board(i).id()) return name + ", which is another node's";
      if (task->status.state != TaskState::kRunning)
        return name + ", which is " + std::string(to_string(task->status.state));
    }
  }
  for (const auto& [id, task] : tables.rows<Task>()) {
    // After a reboot. Its state cannot go back, but its status must say that it does not serve.
    const bool waits = is_interrupted(task->status) && may_wait_for_ever(tables, *task->spec) &&
                       task->status.wait->kind == WaitKind::kDependency;
    if (task->status.state == TaskState::kRunning && !running.contains(id) && !waits)
      return "there is no container of task" + text_of(cluster, *task);
  }
  return {};
}

}  // namespace

std::string not_converged(Cluster& cluster) {
  Board* leader = cluster.leader();
  if (leader == nullptr) return "nobody leads";
  const state::Tables& tables = *leader->node()->tables();
  for (size_t i = 0; i < cluster.size(); ++i) {
    if (std::string missing = divergence_of(cluster.board(i), *leader); !missing.empty())
      return missing;
  }
  for (const auto& [id, service] : tables.rows<Service>()) {
    if (std::string missing = divergence_of(cluster, tables, *service); !missing.empty())
      return missing;
  }
  if (std::string leak = leak_in(tables); !leak.empty()) return leak;
  return container_divergence(cluster, tables);
}

}  // namespace es::sim
