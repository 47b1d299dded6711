#include "core/orchestrator/survivors.h"

#include <algorithm>
#include <set>
#include <utility>

#include "core/allocator/address_pool.h"
#include "core/model/limits.h"
#include "core/model/removed_nodes.h"
#include "core/model/restart_policy.h"
#include "core/orchestrator/slot.h"
#include "core/placement/filter.h"
#include "core/state/bounds.h"
#include "core/state/new_task.h"
#include "core/state/volume_bindings.h"
#include "core/volumes/binding.h"
#include "core/volumes/rivals.h"
#include "core/volumes/surviving_copies.h"

namespace es::orchestrator {
namespace {

using state::Ref;

// Adopts the tasks of one report.
class TaskAdoption {
 public:
  TaskAdoption(state::Draft& draft, const Node& node, const wire::SurvivorReport& report)
      : draft_(draft), node_(node) {
    for (const Task& task : report.tasks) live_.insert(task.id);
  }

  void adopt(Task reported);

 private:
  bool fits_service(const Task& reported, const Service& service) const;
  bool may_hold(const Task& reported, const Service& service) const;
  std::set<NetworkId> allowed_networks(const Service& service) const;
  bool has_valid_addresses(const Task& reported, const Service& service) const;
  bool free_addresses(const Task& reported);

  state::Draft& draft_;
  const Node& node_;
  std::set<TaskId> live_;
};

bool TaskAdoption::fits_service(const Task& reported, const Service& service) const {
  using enum placement::Filter;
  const Task fresh = state::new_task_of(service, reported.id, {});
  // The tables still have the backup's tasks and devices of the node, so these cannot be judged.
  const auto outdated = {kResources, kHostPorts, kMaxTasks, kDevices, kFreeDevices};
  return reported.job_iteration == fresh.job_iteration &&
         (reported.slot == 0) == is_global(service) && reported.slot <= state::kMaxRows &&
         placement::may_stay(placement::request_for(draft_, fresh),
                             placement::candidate_without(draft_, draft_.node(node_.id), fresh),
                             outdated);
}

// Any node can make up a specification, so such a task takes no slot from a node that has reported.
bool TaskAdoption::may_hold(const Task& reported, const Service& service) const {
  return volumes::knows_lineage(draft_) && !is_of_job(reported) &&
         std::ranges::none_of(draft_.tasks_of_service(service.id), [&](const Ref<Task>& other) {
           const Ref<Node> node = draft_.node(other->node_id);
           return reported.slot != 0 && other->slot == reported.slot && node &&
                  node->id != node_.id && !node->is_unconfirmed &&
                  other->desired_state <= TaskState::kRunning && state::holds_reservation(*other);
         });
}

std::set<NetworkId> TaskAdoption::allowed_networks(const Service& service) const {
  std::set<NetworkId> allowed;
  for (const NetworkId id : networks_of(*service.spec.task)) allowed.insert(id);
  if (const auto ingress = draft_.network_by_name(kIngressName)) allowed.insert(ingress->id);
  return allowed;
}

bool TaskAdoption::has_valid_addresses(const Task& reported, const Service& service) const {
  std::set<NetworkId> allowed = allowed_networks(service);
  return std::ranges::all_of(reported.addresses, [&](const NetworkAddress& one) {
    const Ref<Network> network = draft_.find<Network>(one.network);
    return network && allowed.erase(one.network) == 1 &&
           one.address > network->subnet.address + 1 && one.address < network->subnet.last() &&
           one.is_internal == network->spec.internal && one.is_encrypted == network->spec.encrypted;
  });
}

// A task of the backup whose address or host port was given to another one has ended since. Returns
// false if something else has one of them.
bool TaskAdoption::free_addresses(const Task& reported) {
  const auto has_one = [&](const auto& object) {
    bool is_found = false;
    state::each_address(object, [&](const NetworkAddress& held) {
      for (const NetworkAddress& one : reported.addresses)
        is_found = is_found || (one.network == held.network && one.address == held.address);
    });
    return is_found;
  };
  const auto is_reported_port = [&](const PublishedPort& held) {
    return std::ranges::any_of(reported.host_ports,
                               [&](const auto& one) { return key_of(one) == key_of(held); });
  };
  for (const Ref<Node>& node : draft_.nodes()) {
    if (has_one(*node)) return false;
  }
  for (const Ref<Service>& service : draft_.services()) {
    if (has_one(*service)) return false;
  }
  std::vector<TaskId> ended;
  for (const Ref<Task>& task : draft_.tasks()) {
    const bool has_port = task->node_id == node_.id && task->id != reported.id &&
                          state::holds_reservation(*task) &&
                          std::ranges::any_of(task->host_ports, is_reported_port);
    if (!has_one(*task) && !has_port) continue;
    const Ref<Node> node = draft_.node(task->node_id);
    if (task->node_id == node_.id ? live_.contains(task->id) : node && !node->is_unconfirmed)
      return false;
    ended.push_back(task->id);
  }
  for (const TaskId id : ended) draft_.remove(id);
  return true;
}

// A specification names its secrets and networks by their random IDs. So a node cannot get at a secret by
// claiming a task, unless it has had one with that secret. A task with another specification is only held.
void TaskAdoption::adopt(Task reported) {
  const Ref<Service> service = draft_.service(reported.service_id);
  const Ref<Task> known = draft_.task(reported.id);
  // A task that the backup knows may still have been waiting for a node.
  if (known && (known->status.state >= TaskState::kAssigned ||
                known->service_id != reported.service_id || known->slot != reported.slot))
    return;
  if (!service || reported.id.empty() || state::is_full<Task>(draft_) ||
      !fits_service(reported, *service) || volumes::mounts_unusable_copy(draft_, node_, reported))
    return;
  const Task fresh = state::new_task_of(*service, reported.id, {});
  const bool is_held =
      *reported.spec != *fresh.spec || reported.host_ports.size() != fresh.host_ports.size();
  if (is_held) {
    if (!may_hold(reported, *service)) return;
    std::erase_if(reported.addresses, [allowed = allowed_networks(*service)](const auto& one) {
      return !allowed.contains(one.network);
    });
  }
  if (!has_valid_addresses(reported, *service) || !free_addresses(reported)) return;

  Task task = known ? *known : fresh;
  task.is_held = is_held;
  task.slot = reported.slot;
  task.node_id = node_.id;
  task.status = reported.status;
  task.addresses = reported.addresses;
  for (size_t i = 0; i < std::min(task.host_ports.size(), reported.host_ports.size()); ++i) {
    if (task.host_ports[i].published == 0)
      task.host_ports[i].published = reported.host_ports[i].published;
  }
  const bool is_waiting = reported.desired_state <= TaskState::kReady;
  task.desired_state =
      std::max(task.desired_state, is_waiting ? TaskState::kReady : working_state(*service));
  for (const Ref<Task>& other : draft_.tasks_of_service(service->id)) {
    // Two tasks of a slot on this node are part of an update, which the control loop continues.
    if (slot_of(*service, *other) != slot_of(*service, task) || live_.contains(other->id) ||
        (other->desired_state >= TaskState::kShutdown && !other->may_resume()))
      continue;
    Task replaced = *other;
    replaced.desired_state = std::max(replaced.desired_state, TaskState::kShutdown);
    replaced.connectivity = Connectivity::kConnected;
    draft_.put(std::move(replaced));
  }
  if (state::may_be_bound(*service)) volumes::bind_volumes(draft_, *service, task);
  draft_.put(std::move(task));
}

// The node would start such a task again, as after a reboot, although its slot may run elsewhere.
void forget_absent_tasks(state::Draft& draft, NodeId node, const wire::SurvivorReport& report) {
  std::set<TaskId> present(report.other_tasks.begin(), report.other_tasks.end());
  for (const Task& task : report.tasks) present.insert(task.id);
  for (const Ref<Task>& task : draft.tasks_of_node(node)) {
    if (state::holds_reservation(*task) && !present.contains(task->id)) draft.remove(task->id);
  }
}

}  // namespace

bool may_have_joined_after_backup(const Cluster& cluster, NodeId node) {
  // A full list has forgotten nodes that were removed.
  return cluster.restored_at != WallTime{} && cluster.removed_nodes.size() < kMaxRemovedNodes &&
         !is_removed(cluster.removed_nodes, node);
}

// The allocator counts upwards, so its next addresses are those of tasks that were created after
// the backup.
void add_unconfirmed_node(state::Draft& draft, Node node) {
  node.is_unconfirmed = true;
  if (const Ref<Network> ingress = draft.network_by_name(kIngressName)) {
    const Subnet subnet = ingress->subnet;
    const uint32_t distant = subnet.last() - (subnet.last() - subnet.address) / 4;
    if (const auto address = allocator::AddressPool(draft).allocate(*ingress, distant))
      node.network_address = allocator::address_in(*ingress, *address);
  }
  draft.put(std::move(node));
}

void record_survivor(state::Draft& draft, NodeId id, const wire::SurvivorReport& report,
                     Prng& prng) {
  const Ref<Node> known = draft.node(id);
  if (!known || !known->is_unconfirmed) return;
  Node node = *known;
  node.is_unconfirmed = false;
  draft.put(node);
  forget_absent_tasks(draft, id, report);
  volumes::record_surviving_copies(draft, node, report, prng);
  TaskAdoption adoption(draft, node, report);
  for (size_t i = 0; i < std::min(report.tasks.size(), kMaxTasksPerNode); ++i)
    adoption.adopt(report.tasks[i]);
}

}  // namespace es::orchestrator
