#include "core/orchestrator/releases/image_pulls.h"

#include <algorithm>

#include "core/model/config_archive.h"
#include "core/model/restart_policy.h"
#include "core/orchestrator/releases/service_progress.h"
#include "core/orchestrator/slot.h"

namespace es::orchestrator {

namespace {

// The slot is the position of the service in the release, from 1. Without a node, the scheduler
// chooses one.
Task new_pull_task(Round& round, const StackRelease& release, uint64_t slot, NodeId node) {
  const TaskSpec& wanted = *release.services[slot - 1].task;
  Service owner;
  owner.id = pull_owner(release);
  owner.spec_version = {slot};
  owner.spec.name = kPullTaskName;
  TaskSpec& spec = owner.spec.task.own();
  spec.container.image = wanted.container.image;
  spec.container.login = wanted.container.login;
  spec.container.labels = wanted.container.labels;
  std::erase_if(spec.container.labels,
                [](const auto& label) { return !label.first.starts_with(kFileImageLabelPrefix); });
  spec.placement = wanted.placement;
  spec.placement.max_replicas = 0;
  spec.networks = {{kNoNetwork, {}}};
  return new_task(round, owner, {owner.id, slot, node}, TaskState::kReady);
}

// Returns the nodes on which the slots of the service are, or an empty ID if there is none.
std::set<NodeId> nodes_of_slots(const Round& round, const Service* service) {
  std::set<NodeId> nodes;
  for (const Slot& slot : service ? slots_of(*service, round.draft.tasks_of_service(service->id))
                                  : std::vector<Slot>()) {
    for (const state::Ref<Task>& task : slot.tasks) {
      if ((task == slot.tasks.back() || container_runs(task->status)) &&
          !is_node_lost(round, task->node_id))
        nodes.insert(task->node_id);
    }
  }
  return nodes.empty() ? std::set{NodeId()} : nodes;
}

bool has_loaded(const Node& node, const std::string& image) {
  const std::string digest = ImagePin::parse(image).digest;
  return std::ranges::any_of(node.images, [&](const StoredImage& one) {
    return one.digest == digest && one.state != ImageState::kFailed;
  });
}

}  // namespace

PullProgress pull_progress(const state::Draft& draft, const state::Liveness& liveness,
                           const StackRelease& release) {
  PullProgress progress;
  for (const state::Ref<Task>& task : draft.tasks_of_service(pull_owner(release))) {
    const TaskStatus& status = task->status;
    const NodeState node = liveness.of(task->node_id);
    const bool is_unplaced = state::needs_node(*task) && !status.err.empty();
    const bool is_lost = task->node_id.empty()
                             ? is_unplaced
                             : !draft.node(task->node_id) || node == NodeState::kDown ||
                                   (is_unplaced && node != NodeState::kUnknown);
    if (task->desired_state != TaskState::kReady || status.state == TaskState::kReady || is_lost)
      continue;
    const std::string& service = release.services[task->slot - 1].name;
    if (awaits_image(draft, liveness, *task))
      progress.wait_reason = service + ": " + cause_of(draft, *task);
    else if (status.state == TaskState::kRejected && !has_failed_in_outage(status))
      progress.failure = service + ": " + cause_of(draft, *task);
    else if (is_terminal(status.state))
      continue;
    else if (!status.restarts.last_error.empty())
      progress.wait_reason = service + ": " + status.restarts.last_error;
    progress.messages[service] =
        status.state < TaskState::kPreparing ? "preparing" : status.message;
    progress.is_done = false;
  }
  return progress;
}

void pull_images(Round& round, const StackRelease& release,
                 std::map<TaskId, Instant>& retry_times) {
  std::set<std::pair<std::vector<std::string>, NodeId>> requested;
  for (const state::Ref<Task>& task : round.draft.tasks_of_service(pull_owner(release))) {
    for (const NodeId node : {task->node_id, NodeId()})
      requested.emplace(images_of(task->spec->container), node);
    if (!awaits_image(round.draft, round.liveness, *task)) continue;
    const Instant due =
        retry_times.emplace(task->id, round.now + restart_delay({}, task->attempt + 1))
            .first->second;
    if (round.now < due) {
      round.wake_at(due);
      continue;
    }
    Task next = new_pull_task(round, release, task->slot, task->node_id);
    next.attempt = task->attempt + 1;
    next.status.restarts.last_error = cause_of(round.draft, *task);
    round.draft.put(std::move(next));
    round.draft.remove(task->id);
    retry_times.erase(task->id);
  }
  for (size_t i = 0; i < release.plans.size(); ++i) {
    const state::Ref<Service> service = round.draft.service_by_name(release.services[i].name);
    const std::vector<std::string> images = images_of(release.services[i].task->container);
    if (!release.plans[i].has_new_version() || slot_count_of(release.services[i].mode) == 0 ||
        (service && images_of(service->spec.task->container) == images))
      continue;
    for (const NodeId id : nodes_of_slots(round, service.get())) {
      const state::Ref<Node> node = round.draft.node(id);
      const auto is_there = [&](const std::string& one) { return node && has_loaded(*node, one); };
      if (!std::ranges::all_of(images, is_there) && requested.emplace(images, id).second)
        round.draft.put(new_pull_task(round, release, i + 1, id));
    }
  }
}

}  // namespace es::orchestrator
