#include "core/orchestrator/slot_versions.h"

#include <algorithm>

#include "core/model/feature_level.h"
#include "core/model/restart_policy.h"
#include "core/placement/source_check.h"
#include "core/state/bounds.h"
#include "core/state/dirty.h"
#include "core/state/releases.h"
#include "core/wire/codec.h"

namespace es::orchestrator {

namespace {

using state::Ref;

SlotName name_of(const SlotKey& slot) { return {slot.number, slot.node}; }

SlotVersion version_of(const Task& task) {
  return {task.spec_version, task.spec, task.host_ports, {}};
}

void give_version(const SlotVersion& version, Task& task) {
  task.spec = version.spec;
  task.spec_version = version.spec_version;
  task.host_ports = version.host_ports;
}

bool has_started(const Task& task) {
  return !task.status.container.container_id.empty() || task.status.state == TaskState::kRunning ||
         task.status.state == TaskState::kComplete;
}

bool has_untouched_slots(const Service& service) {
  return service.has_spec_failed && is_update_paused(service);
}

// A slot loses its version when another one may have started, because that may have converted its
// data. With start-first, the old task is still there, and so the version stays.
std::optional<SlotVersion> next_version(const Round& round, const Service& service,
                                        const Slot& slot) {
  const SlotVersion* const stored = version_of_slot(service, name_of(slot.key));
  for (const Ref<Task>& task : slot.tasks) {
    if (task->desired_state > TaskState::kRunning ||
        !state::is_dirty(service, *task, round.draft.node(task->node_id).get()))
      continue;
    const bool is_stored = stored != nullptr && stored->spec_version == task->spec_version;
    const bool is_restart = stored == nullptr && (task->attempt > 0 || !is_rolling_out(service));
    if (is_stored || is_restart || may_have_started(*task)) return version_of(*task);
  }
  const auto is_started_successor = [&](const Ref<Task>& task) {
    return task->spec_version == service.spec_version && may_have_started(*task);
  };
  if (stored == nullptr || stored->spec_version == service.spec_version ||
      std::ranges::any_of(slot.tasks, is_started_successor))
    return std::nullopt;
  return SlotVersion{stored->spec_version, stored->spec, stored->host_ports, {}};
}

std::vector<SlotVersion> next_versions(const Round& round, const Service& service) {
  std::vector<SlotVersion> versions;
  if (is_job(service) || !(is_rolling_out(service) || has_untouched_slots(service)))
    return versions;
  for (const Slot& slot : slots_of(service, round.draft.tasks_of_service(service.id))) {
    std::optional<SlotVersion> version = next_version(round, service, slot);
    if (!version) continue;
    auto same = std::ranges::find(versions, version->spec_version, &SlotVersion::spec_version);
    if (same == versions.end()) same = versions.insert(same, std::move(*version));
    same->slots.push_back(name_of(slot.key));
  }
  return versions;
}

// A scheduled job may have its first run in the trial, when it has no rollout.
bool may_be_taken_back(const Service& service) {
  if (!service.rollout) return is_job(service) && service.spec.labels.contains(kStackLabel);
  return service.rollout->undo == UndoAction::kRollBack ||
         service.rollout->undo == UndoAction::kRemove;
}

// An old migration may refuse newer data, so no earlier version stands in for a step.
bool is_step(const state::Draft& draft, const Service& service) {
  const Releases releases =
      state::releases_of(draft, label_value(service.spec.labels, kStackLabel));
  for (size_t i = 0; !releases.empty() && i < releases.back()->plans.size(); ++i) {
    if (releases.back()->services[i].name == service.spec.name)
      return releases.back()->plans[i].is_step;
  }
  return false;
}

// The scheduler's error may be from before the old task gave its room back, so the filters are asked.
bool has_node_for(const Round& round, const placement::Candidates& candidates, const Task& task) {
  const placement::Request request = placement::request_for(round.draft, task);
  std::vector<size_t> passing;
  for (size_t i = 0; i < candidates.all().size(); ++i) {
    const placement::Candidate& node = candidates.all()[i];
    if ((task.node_id.empty() || task.node_id == node.node->id) &&
        !placement::first_failure(request, node))
      passing.push_back(i);
  }
  placement::SourceCheck(round.draft, round.liveness, candidates, task)
      .forbid_empty_copies(passing);
  return !passing.empty();
}

}  // namespace

bool may_have_started(const Task& task) {
  return has_started(task) ||
         (state::holds_reservation(task) && task.desired_state > TaskState::kReady &&
          task.status.wait->kind != WaitKind::kDependency);
}

void record_slot_versions(Round& round, ServiceId id) {
  const Ref<Service> service = round.draft.service(id);
  if (!service || round.draft.base().feature_level() < kSlotVersionLevel) return;
  std::vector<SlotVersion> versions = next_versions(round, *service);
  const auto is_started = [&](const Ref<Task>& task) {
    return task->spec_version == service->spec_version && has_started(*task);
  };
  const bool starts = service->started_version != service->spec_version &&
                      may_be_taken_back(*service) &&
                      std::ranges::any_of(round.draft.tasks_of_service(id), is_started);
  if (!starts && versions == service->slot_versions) return;
  Service changed = *service;
  if (starts) changed.started_version = service->spec_version;
  changed.slot_versions = std::move(versions);
  // A row that fits into no change of the log would stop the leader.
  if (wire::encoded_size(changed) > state::kMaxObjectBytes) changed.slot_versions.clear();
  if (changed != *service) round.draft.put(std::move(changed));
}

void forget_slot_version(Round& round, const SlotKey& slot) {
  Service service = *round.draft.service(slot.service);
  for (SlotVersion& version : service.slot_versions) std::erase(version.slots, name_of(slot));
  std::erase_if(service.slot_versions, [](const SlotVersion& one) { return one.slots.empty(); });
  round.draft.put(std::move(service));
}

void keep_untouched_version(const Round& round, const Service& service, const Task& predecessor,
                            Task& successor) {
  if (!has_untouched_slots(service)) return;
  // A lower level stores no versions, so the last task is all that is known there.
  const SlotVersion last = version_of(predecessor);
  const SlotVersion* const version =
      round.draft.base().feature_level() < kSlotVersionLevel
          ? &last
          : version_of_slot(service, name_of(slot_of(service, successor)));
  if (version != nullptr && version->spec->container != service.spec.task->container)
    give_version(*version, successor);
}

std::optional<Task> new_stand_in(Round& round, const Service& service, const Slot& slot,
                                 const Task& successor) {
  const SlotVersion* const version = version_of_slot(service, name_of(slot.key));
  const auto is_alive = [&](const Ref<Task>& task) {
    return task->id != successor.id && (task->desired_state <= TaskState::kRunning ||
                                        (state::holds_reservation(*task) &&
                                         round.liveness.of(task->node_id) != NodeState::kDown));
  };
  if (version == nullptr || !state::needs_node(successor) || successor.status.err.empty() ||
      std::ranges::any_of(slot.tasks, is_alive) || is_step(round.draft, service))
    return std::nullopt;
  const placement::Candidates candidates(round.draft, round.liveness);
  if (has_node_for(round, candidates, successor)) return std::nullopt;
  Task task = new_task(round, service, slot.key, TaskState::kReady);
  give_version(*version, task);
  task.stands_in_for = service.spec_version;
  task.home_node = successor.home_node;
  return has_node_for(round, candidates, task) ? std::optional(std::move(task)) : std::nullopt;
}

}  // namespace es::orchestrator
