#include "core/scheduler/node_filter.h"

#include <algorithm>

#include "core/model/stack.h"
#include "core/placement/data_group.h"
#include "core/placement/source_check.h"
#include "core/state/affinity.h"
#include "core/state/constraint.h"
#include "core/state/reservations.h"
#include "core/state/volume_bindings.h"

namespace es::scheduler {

using placement::Candidate, placement::FilterPipeline, placement::Request, state::Ref;

// Each placement of such a slot looks at all tasks of its service, so their number has a bound.
constexpr uint64_t kMaxKeptSlots = 32;

// Returns the newest earlier task of the slot that has left anonymous volumes; null if none has.
Ref<Task> NodeFilter::last_with_kept_volumes(const Task& task) const {
  Ref<Task> last;
  if (!keeps_anonymous_volumes(task) || task.slot == 0 || task.slot > kMaxKeptSlots) return last;
  for (const Ref<Task>& one : draft_.tasks_of_service(task.service_id)) {
    if (one->slot == task.slot && one->id != task.id && one->status.container.has_kept_volumes &&
        (!last || creation_index(*one) > creation_index(*last)))
      last = one;
  }
  return last;
}

void NodeFilter::note_kept_volumes(Task& assigned) const {
  const Ref<Task> last = last_with_kept_volumes(assigned);
  if (!last) return;
  assigned.status.container.has_kept_volumes = true;
  if (last->node_id == assigned.node_id || !state::anonymous_data_of(draft_, assigned).empty())
    return;
  assigned.status.restarts.last_error =
      "it starts with empty anonymous volumes, because those of its slot are on " +
      state::hostname_of(draft_, last->node_id) + ", which " +
      explainer_.fault_of(placement::request_for(draft_, assigned), last->node_id);
}

// The task waits for a node whose state is not known, and for its predecessor's resources.
void NodeFilter::stay_with_kept_volumes(const Request& request, FilterResult& found) const {
  using enum placement::Filter;
  const Ref<Task> last = last_with_kept_volumes(request.task);
  const auto index = last ? candidates_.index_of(last->node_id) : std::nullopt;
  if (!index) return;
  const Candidate& home = candidates_.all()[*index];
  const bool is_undecided = home.state != NodeState::kDown &&
                            home.node->spec.availability == NodeAvailability::kActive &&
                            (!home.is_available() || state::holds_reservation(*last));
  if (std::ranges::count(found.passing, *index) > 0) {
    found.passing = {*index};
  } else if (is_undecided &&
             (last->desired_state > TaskState::kComplete ||
              request.task.desired_state == TaskState::kReady) &&
             !first_failure(request, home, {kAvailable, kResources, kHostPorts, kMaxReplicas})) {
    found.passing.clear();
    found.pending_reason.text = "waiting for " + state::hostname_of(draft_, last->node_id) +
                                ", which has its anonymous volumes";
  }
}

// Narrows the choice for a task that no volume or path ties yet.
void NodeFilter::follow_data(const Request& request, FilterResult& found) const {
  // Services that share a network follow their newest task, so this one can stay with its data.
  if (state::shares_network(draft_, request.task) ||
      state::affinity_node(draft_, request.task).empty())
    stay_with_kept_volumes(request, found);
  if (found.passing.empty()) return;
  found.pending_reason.text =
      placement::keep_with_group(draft_, request.task, candidates_, found.passing);
}

// Any node can claim to have a device. So a slot stays on the node of its last task while that has
// the devices, is not down, and is wanted for it.
std::optional<size_t> NodeFilter::holder_of_devices(const Request& request) const {
  const Task& task = request.task;
  if (request.devices.devices.empty() || request.devices.binding) return std::nullopt;
  Ref<Task> last;
  for (const Ref<Task>& other : draft_.tasks_of_service(task.service_id)) {
    if (other->status.state > TaskState::kAssigned &&
        (other->slot == task.slot || task.job_iteration) &&
        (!last || creation_index(*other) > creation_index(*last)))
      last = other;
  }
  const auto index = last ? candidates_.index_of(last->node_id) : std::nullopt;
  if (!index || !request.volumes.allows(last->node_id)) return std::nullopt;
  const Candidate& one = candidates_.all()[*index];
  const bool holds = one.state != NodeState::kDown &&
                     one.node->spec.availability != NodeAvailability::kDrain &&
                     request.devices.is_present_on(*one.node) &&
                     state::meets_constraints(task.spec->placement.constraints, *one.node);
  return holds ? index : std::nullopt;
}

// A slot that can go nowhere else stays on a node that has lost its data path, or an update or a
// crash would end what still serves there.
void NodeFilter::stay_without_data_path(const Request& request, FilterResult& found) const {
  const Task& task = request.task;
  for (size_t i = 0; i < candidates_.all().size(); ++i) {
    const Candidate& one = candidates_.all()[i];
    if (!one.is_isolated || (!task.node_id.empty() && task.node_id != one.node->id)) continue;
    const bool has_run_there =
        std::ranges::any_of(draft_.tasks_of_node(one.node->id), [&](const Ref<Task>& other) {
          return other->service_id == task.service_id && other->slot == task.slot &&
                 other->status.state >= TaskState::kRunning;
        });
    if (has_run_there && !placement::first_failure(request, one, {placement::Filter::kDataPath}))
      found.passing = {i};
  }
}

// A task of a global service already has its node, but this node must pass, too.
FilterResult NodeFilter::filter_nodes(const Task& task) const {
  FilterResult found;
  FilterPipeline pipeline;
  const Request request = placement::request_for(draft_, task);
  const auto check = [&](size_t i) {
    if (pipeline.passes(request, candidates_.all()[i])) found.passing.push_back(i);
  };
  if (!task.node_id.empty()) {
    if (const auto index = candidates_.index_of(task.node_id)) check(*index);
    if (found.passing.empty()) stay_without_data_path(request, found);
    if (found.passing.empty()) found.pending_reason.text = pipeline.explanation();
    if (!request.volumes.conflict.empty()) {
      found.pending_reason = request.volumes.conflict;
      found.pending_reason.reason = TaskReason::kVolume;
    }
    if (request.devices.in_use.contains(task.node_id))
      found.pending_reason.text = "the node " + request.devices.in_use.at(task.node_id);
    return found;
  }
  const bool is_tied = !request.volumes.copies.empty();
  if (awaits_reports_ && request.devices.awaits_report(candidates_.all())) return found;
  const placement::SourceCheck sources(draft_, liveness_, candidates_, task);
  if (awaits_reports_ && sources.awaits_report()) return found;
  for (size_t i = 0; i < candidates_.all().size(); ++i) check(i);
  if (found.passing.empty()) stay_without_data_path(request, found);
  std::optional<size_t> holder = holder_of_devices(request);
  // A shared network counts for more than the node whose /dev/net/tun a VPN has used before.
  if (!is_tied && !found.passing.empty() && state::shares_network(draft_, task)) {
    found.pending_reason.text = sources.forbid_empty_copies(found.passing);
    if (!found.passing.empty()) follow_data(request, found);
    if (holder && std::ranges::count(found.passing, *holder) == 0) holder.reset();
  }
  if (holder) {
    std::erase_if(found.passing, [&](size_t i) { return i != *holder; });
    const NodeId node = candidates_.all()[*holder].node->id;
    if (found.passing.empty() && !is_tied)
      return {{},
              {"no suitable node (" + request.devices.text() + " on " +
               state::hostname_of(draft_, node) + ", which " + explainer_.fault_of(request, node) +
               ")"}};
  }
  const auto last = candidates_.index_of(request.devices.last_node);
  if (last && std::ranges::count(found.passing, *last) > 0) found.passing = {*last};
  if (!is_tied && !found.passing.empty()) follow_data(request, found);
  if (!found.passing.empty())
    found.pending_reason.text = sources.forbid_empty_copies(found.passing);
  if (!is_tied) sources.prefer(found.passing);
  if (!found.passing.empty() || !found.pending_reason.empty()) return found;
  const placement::VolumeConstraint& volumes = request.volumes;
  if (!volumes.conflict.empty() || !volumes.copies.empty()) {
    found.pending_reason =
        volumes.conflict.empty() ? explainer_.volume_reason(request) : volumes.conflict;
    found.pending_reason.reason = TaskReason::kVolume;
  } else if (!request.devices.devices.empty()) {
    found.pending_reason.text = explainer_.device_reason(request, pipeline.explanation());
  } else {
    const std::string why = pipeline.explanation();
    found.pending_reason.text = why.empty() ? "no suitable node" : "no suitable node (" + why + ")";
  }
  return found;
}

}  // namespace es::scheduler
