#include "core/volumes/owner_check.h"

#include <algorithm>

#include "core/placement/ranking.h"
#include "core/state/affinity.h"
#include "core/state/constraint.h"
#include "core/state/new_task.h"
#include "core/state/reservations.h"

namespace es::volumes {
namespace {

using placement::Filter;

// Returns the task that the slot would get now.
Task next_task_of(const state::Draft& draft, const VolumeClaim& claim) {
  Task task = state::new_task_of(*draft.service_by_name(claim.service), {}, {});
  task.slot = claim.slot;
  task.desired_state = TaskState::kRunning;
  return task;
}

// Checks the task against the node, and counts it there if it passes. The filter for volumes is
// skipped, because the question is what the node could do once it has them.
std::optional<Filter> try_to_place(const placement::Request& request,
                                   placement::Candidate& candidate) {
  if (const auto failed = placement::first_failure(request, candidate, {Filter::kVolumes}))
    return failed;
  Task assigned = request.task;
  assigned.node_id = candidate.node->id;
  assigned.status.state = TaskState::kAssigned;
  candidate.add(assigned);
  return std::nullopt;
}

}  // namespace

std::vector<VolumeClaim> live_claims(const state::Draft& draft, const VolumeCopies& copies) {
  std::vector<VolumeClaim> claims;
  for (const state::Ref<VolumeCopy>& copy : copies) {
    for (const VolumeClaim& claim : copy->claims) {
      const state::Ref<Service> service = draft.service_by_name(claim.service);
      if (service && service->spec.mode.replicated &&
          claim.slot <=
              std::max<uint64_t>(service->spec.mode.replicated->replicas.value_or(1), 1) &&
          std::ranges::count(claims, claim) == 0)
        claims.push_back(claim);
    }
  }
  for (size_t i = claims.size(); i-- > 0;) {
    for (const auto& other :
         state::affinity_group(draft, draft.service_by_name(claims[i].service)->spec)) {
      const VolumeClaim claim{other->spec.name, 1};
      if (other->spec.mode.replicated && std::ranges::count(claims, claim) == 0)
        claims.push_back(claim);
    }
  }
  return claims;
}

OwnerCheck::OwnerCheck(std::shared_ptr<PossibleOwners> nodes, const VolumeCopies& copies)
    : nodes_(std::move(nodes)), claims_(live_claims(nodes_->draft(), copies)) {
  const state::Draft& draft = nodes_->draft();
  for (const VolumeClaim& claim : claims_)
    requests_.push_back(
        placement::request_without_volumes(draft, tasks_.emplace_back(next_task_of(draft, claim))));
}

NodeId OwnerCheck::best_of(const std::vector<NodeId>& nodes) const {
  const placement::Candidates& candidates = nodes_->candidates();
  std::vector<size_t> indexes;
  indexes.reserve(nodes.size());
  for (const NodeId node : nodes) indexes.push_back(*candidates.index_of(node));
  const auto largest =
      std::ranges::max_element(tasks_, {}, [cluster = nodes_->draft().cluster()](const Task& one) {
        return state::expected_memory_bytes(one, cluster.get());
      });
  const size_t best =
      placement::best_candidate(largest == tasks_.end() ? Task() : *largest, candidates.all(),
                                indexes, [](NodeId) { return size_t{0}; });
  return candidates.all()[best].node->id;
}

std::string OwnerCheck::why_ineligible(NodeId node) const {
  const auto index = nodes_->candidates().index_of(node);
  if (!index) return "runs no tasks";
  placement::Candidate candidate = nodes_->candidates().all()[*index];
  // A volume without a task also belongs on a node that takes new tasks.
  if (!candidate.is_available()) return placement::why_unavailable(candidate);
  nodes_->add_expected_tasks(candidate, claims_);
  for (const placement::Request& request : requests_) {
    if (const auto failed = try_to_place(request, candidate))
      return placement::why_ineligible(*failed, request, candidate);
    for (const BindSource& source : bind_sources(*request.task.spec)) {
      const HostPath* const found = find_path(nodes_->liveness().paths_of(node), source.path);
      if (!source.is_written && found != nullptr && found->kind == HostPathKind::kMissing &&
          !found->lacks_disk)
        return "lacks " + source.path + " for service " + request.task.service_name;
    }
  }
  return {};
}

const PossibleOwners::Slots& PossibleOwners::slots_on(NodeId node) {
  const auto [known, is_new] = slots_.try_emplace(node);
  Slots& slots = known->second;
  if (!is_new) return slots;
  VolumeCopies expected = draft_.all<VolumeCopy>();
  std::erase_if(expected, [&](const auto& one) {
    return (one->move ? one->move->to : one->node_id) != node;
  });
  slots.waiting = live_claims(draft_, expected);
  for (const state::Ref<Task>& task : draft_.tasks_of_node(node)) {
    slots.tasks.emplace(std::pair(task->service_name, task->slot), task);
    if (state::holds_reservation(*task))
      std::erase(slots.waiting, VolumeClaim{task->service_name, task->slot});
  }
  return slots;
}

// Other tasks may have yet to follow their volumes to the node: during or just after a move, a
// promotion or a restore. They come first. The present tasks of the checked slots do not count,
// because their successors replace them.
void PossibleOwners::add_expected_tasks(placement::Candidate& candidate,
                                        const std::vector<VolumeClaim>& checked) {
  const Slots& slots = slots_on(candidate.node->id);
  for (const VolumeClaim& claim : checked) {
    for (auto [one, end] = slots.tasks.equal_range({claim.service, claim.slot}); one != end; ++one)
      candidate.drafted.remove(*one->second);
  }
  for (const VolumeClaim& claim : slots.waiting) {
    if (std::ranges::count(checked, claim) > 0) continue;
    const Task task = next_task_of(draft_, claim);
    try_to_place(placement::request_without_volumes(draft_, task), candidate);
  }
}

bool MirrorCheck::allows(const Node& node) const {
  return std::ranges::all_of(services_, [&](const state::Ref<Service>& service) {
    const Placement& one = service->spec.task->placement;
    return state::may_hold_bytes(one.constraints, node, managers_) &&
           placement::suits_platform(one, node);
  });
}

}  // namespace es::volumes
