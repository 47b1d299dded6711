#include "core/orchestrator/volume_moves.h"

#include <algorithm>
#include <tuple>

#include "core/orchestrator/old_copies.h"
#include "core/orchestrator/slot.h"
#include "core/orchestrator/volume_demotions.h"
#include "core/state/reservations.h"
#include "core/state/volume_bindings.h"

namespace es::orchestrator {
namespace {

using state::Ref;

// The tasks of a job claim no volumes, but its next run needs all of them on one node.
bool job_mounts_both(const state::Draft& draft, const std::string& first,
                     const std::string& second) {
  return std::ranges::any_of(draft.services(), [&](const Ref<Service>& service) {
    const auto mounts = [&](const std::string& name) {
      return std::ranges::any_of(service->spec.task->container.mounts, [&](const Mount& one) {
        return one.is_volume() && one.source == name;
      });
    };
    return service->spec.mode.replicated_job && mounts(first) && mounts(second);
  });
}

// Prefers a node that has most of the data already, and then the one whose memory is least full.
Ref<Node> choose_new_owner(const state::Draft& draft, const state::Liveness& liveness,
                           const VolumeCopies& copies, const std::map<NodeId, uint32_t>& failures) {
  const auto rank = [&](const Node& node) {
    return std::tuple(
        failures.contains(node.id) ? failures.at(node.id) : 0,
        copies.front()->mirror_on(node.id) == nullptr, node.description.board.is_impaired(),
        state::memory_share(node, draft.base().usage_of(node.id).expected_memory_bytes +
                                      state::expected_memory_bytes({})),
        node.meta.created_index);
  };
  const OwnerCheck owners(draft, liveness, copies);
  Ref<Node> best;
  for (const Ref<Node>& node : draft.nodes()) {
    if ((!best || rank(*node) < rank(*best)) &&
        why_not_owner(draft, liveness, copies, owners, *node).empty())
      best = node;
  }
  return best;
}

}  // namespace

VolumeCopies mounted_together(const state::Draft& draft, const Ref<VolumeCopy>& copy) {
  VolumeCopies group{copy};
  const VolumeCopies others = draft.copies_on(copy->node_id);
  for (size_t i = 0; i < group.size() && group.size() <= 10 * kMaxVolumesPerMove; ++i) {
    const std::vector<VolumeClaim> claims = live_claims(draft, {group[i]});
    for (const Ref<VolumeCopy>& other : others) {
      if (other->state == CopyState::kBound &&
          std::ranges::none_of(group, [&](const auto& one) { return one->id == other->id; }) &&
          (std::ranges::any_of(claims,
                               [&](const auto& claim) { return other->has_claim(claim); }) ||
           (!other->has_options && job_mounts_both(draft, group[i]->name, other->name))))
        group.push_back(other);
    }
  }
  return group;
}

std::string why_not_mirror(const state::Draft& draft, const state::Liveness& liveness,
                           const VolumeCopy& copy, const Node& node) {
  if (liveness.of(node.id) == NodeState::kDown) return "is down";
  if (liveness.of(node.id) != NodeState::kReady) return "is not ready";
  if (node.spec.availability == NodeAvailability::kDrain) return "is drained";
  if (!state::runs_tasks(node)) return "runs no tasks";
  if (const DiskFault fault = node.description.board.disk_fault; fault != DiskFault::kNone)
    return std::string("has a disk that ") + disk_fault_text(fault);
  if (state::copy_on(draft, copy.name, node.id)) return "has a volume " + copy.name + " already";
  return {};
}

std::string why_not_owner(const state::Draft& draft, const state::Liveness& liveness,
                          const VolumeCopies& copies, const OwnerCheck& owners, const Node& node) {
  for (const Ref<VolumeCopy>& copy : copies) {
    if (std::string why = why_not_mirror(draft, liveness, *copy, node); !why.empty()) return why;
  }
  return owners.why_ineligible(node.id);
}

Status check_no_host_path(const VolumeCopies& copies) {
  for (const Ref<VolumeCopy>& copy : copies) {
    if (!copy->is_host_path()) continue;
    return precondition(copy->title() + " ties the same task to " + copy->hostname +
                        "; copy it yourself, and then run `edgeswarm volume abandon " + copy->name +
                        "`");
  }
  return {};
}

Status check_movable(const state::Draft& draft, const state::Liveness& liveness,
                     const VolumeCopies& copies) {
  ES_CHECK(check_no_host_path(copies));
  for (const Ref<VolumeCopy>& copy : copies) {
    const auto refuse = [&](const std::string& why) {
      return precondition("volume " + copy->name + " " + why);
    };
    const Ref<Node> owner = draft.node(copy->node_id);
    const std::string where = "is on " + state::hostname_of(draft, *copy) + ", which ";
    if (!owner || liveness.of(owner->id) != NodeState::kReady) {
      return refuse(where + (owner ? "is not ready" : "was removed") + "; bring it back" +
                    (state::newest_mirror(*copy) != nullptr
                         ? ", or run `edgeswarm volume promote " + copy->name + "`"
                         : ""));
    }
    if (copy->has_options)
      return refuse("has driver options, so it cannot move; copy its files yourself");
    if (copy->fault != DiskFault::kNone)
      return refuse(where + "has a failed disk; use `edgeswarm volume promote " + copy->name + "`");
    if (!copy->replacement.empty()) return refuse("is being restored; try again afterwards");
    if (copy->is_absent()) return refuse("is missing on its node; connect its disk");
    if (!copy->exists()) return refuse("is still being created; try again in a moment");
    if (copy->move)
      return refuse("is already moving to " + state::hostname_of(draft, copy->move->to));
    if (copies.size() > kMaxVolumesPerMove)
      return refuse("is mounted together with too many others; at most " +
                    std::to_string(kMaxVolumesPerMove) + " volumes can move at once");
    for (const Ref<Task>& task : state::tasks_using(draft, *copy)) {
      const Ref<Service> service = draft.service(task->service_id);
      if (service && is_global(*service) && owner->spec.availability != NodeAvailability::kDrain)
        return refuse("is mounted by the global service " + service->spec.name +
                      ", whose task cannot follow it; drain its node instead");
    }
  }
  return {};
}

void add_mirror(VolumeCopy& copy, NodeId node, Prng& prng) {
  if (copy.mirror_on(node) != nullptr) return;
  if (copy.is_mirrored() && state::newest_mirror(copy)) ++copy.mirror->requested_comparisons;
  // Its node sets a mirror aside that the cluster has forgotten.
  if (copy.mirrors.size() >= kMaxMirrorsPerCopy) {
    const auto discarded = std::ranges::find(copy.mirrors, true, &VolumeMirror::is_discarded);
    copy.mirrors.erase(discarded == copy.mirrors.end() ? discarded - 1 : discarded);
  }
  copy.mirrors.push_back({VolumeMirrorId::draw(prng), node});
}

void start_move(state::Draft& draft, const VolumeCopies& copies, NodeId to, bool is_drain,
                Prng& prng) {
  const VolumeMove move{VolumeMoveId::draw(prng), to, MovePhase::kCopying, is_drain};
  for (const Ref<VolumeCopy>& known : copies) {
    VolumeCopy copy = *known;
    copy.move = move;
    copy.move_error.clear();
    copy.move_failed_on = {};
    add_mirror(copy, to, prng);
    draft.put(std::move(copy));
  }
}

void start_drain(state::Draft& draft, const state::Liveness& liveness, NodeId id, Prng& prng,
                 const std::map<NodeId, uint32_t>& failures) {
  const Ref<Node> node = draft.node(id);
  if (!node || node->spec.availability != NodeAvailability::kDrain) return;
  for (const Ref<VolumeCopy>& listed : draft.copies_on(id)) {
    const Ref<VolumeCopy> copy = draft.find<VolumeCopy>(listed->id);
    if (copy->state != CopyState::kBound || copy->move || !copy->move_error.empty()) continue;
    const VolumeCopies copies = mounted_together(draft, copy);
    if (!check_movable(draft, liveness, copies).ok()) continue;
    if (const Ref<Node> to = choose_new_owner(draft, liveness, copies, failures))
      start_move(draft, copies, to->id, true, prng);
  }
}

VolumeCopies copies_of_move(const state::Draft& draft, const VolumeCopy& copy) {
  VolumeCopies copies = draft.copies_on(copy.node_id);
  std::erase_if(copies,
                [&](const auto& one) { return !one->move || one->move->id != copy.move->id; });
  return copies;
}

void abort_move(state::Draft& draft, const VolumeCopies& copies, const std::string& error,
                NodeId failed_on) {
  for (const Ref<VolumeCopy>& known : copies) {
    VolumeCopy copy = *known;
    copy.move.reset();
    copy.move_error = error;
    copy.move_failed_on = failed_on;
    draft.put(std::move(copy));
  }
}

void fence_users(state::Draft& draft, const VolumeCopy& copy) {
  for (const Ref<Task>& user : state::tasks_using(draft, copy)) {
    Task fenced = *user;
    fenced.connectivity = Connectivity::kFenced;
    fenced.desired_state = std::max(fenced.desired_state, TaskState::kShutdown);
    draft.put(std::move(fenced));
  }
}

void abandon_copy(state::Draft& draft, const VolumeCopy& copy, const SetAside& set_aside) {
  fence_users(draft, copy);
  if (copy.is_host_path()) return draft.remove<VolumeCopy>(copy.id);  // its files are the user's
  VolumeCopy abandoned = copy;
  abandoned.state = CopyState::kAbandoned;
  abandoned.set_aside = set_aside;
  if (set_aside.reason == SetAsideReason::kFormerOwner)
    abandoned.promotion_number = next_promotion_number(draft.base());
  abandoned.sound_copies.clear();
  abandoned.claims.clear();
  abandoned.mirrors.clear();
  abandoned.move.reset();
  abandoned.replacement.clear();
  abandoned.failover = {};
  abandoned.move_error.clear();
  draft.put(std::move(abandoned));
}

void promote_mirror(state::Draft& draft, const VolumeCopy& copy, const VolumeMirror& mirror,
                    WallTime wall, Prng& prng, std::optional<PastFailover> failover) {
  VolumeCopy promoted;
  promoted.id = VolumeCopyId::draw(prng);
  promoted.name = copy.name;
  promoted.node_id = mirror.node_id;
  promoted.hostname = state::hostname_of(draft, mirror.node_id);
  promoted.state = CopyState::kBound;
  promoted.claims = copy.claims;
  promoted.is_disputed = copy.is_disputed;
  promoted.created_at = wall == copy.created_at ? wall + milliseconds(1) : wall;
  promoted.mirror = copy.mirror;
  promoted.service_mirror = copy.service_mirror;
  promoted.sound_copies = copy.sound_copies;  // a later mirror has the damage, too
  promoted.promoted_from = mirror.id;
  promoted.ancestor = copy.ancestor.empty() ? copy.id : copy.ancestor;
  const bool is_handed_over =
      copy.move && copy.move->phase == MovePhase::kHandedOver && copy.move->to == mirror.node_id;
  promoted.failed_over = std::move(failover);
  if (!is_handed_over && copy.failover.mirror == mirror.id)
    promoted.leased_epoch = copy.failover.epoch;
  for (const VolumeMirror& other : copy.mirrors) {
    // The next pass would overwrite it. Without a record, its node sets it aside.
    const bool may_be_newer = !is_handed_over && other.is_complete && !other.is_discarded &&
                              !(mirror.age_at_loss && other.age_at_loss > mirror.age_at_loss);
    if (other.id != mirror.id && !other.is_adopted && !may_be_newer)
      promoted.mirrors.push_back(other);
  }
  if (is_handed_over) promoted.mirrors.push_back({demoted_id(copy), copy.node_id, true});
  // A user may promote a mirror that is older than the copies of earlier owners.
  if (is_handed_over || promoted.failed_over) redirect_demotions(draft, copy, promoted);
  VolumeCopy former = copy;
  former.ancestor = promoted.ancestor;
  const bool is_sound = !copy.is_absent() && !mirror.damage && !mirror.findings.is_of_owner &&
                        copy.sound_copies.empty();
  if (!is_handed_over && is_sound && !mirror.digest_at_loss.empty())
    former.demotion = PendingDemotion{promoted.created_at, mirror.digest_at_loss};
  abandon_copy(draft, former, {SetAsideReason::kFormerOwner, copy.name, mirror.damage});
  fence_users(draft, promoted);  // these have another volume with its name
  draft.put(std::move(promoted));
  // The tasks may have crashed again and again on a dying card, which says nothing about this one.
  for (const VolumeClaim& claim : live_claims(draft, {std::make_shared<const VolumeCopy>(copy)})) {
    for (const Ref<Task>& known :
         draft.tasks_of_service(draft.service_by_name(claim.service)->id)) {
      if (known->slot != claim.slot || known->desired_state > TaskState::kRunning) continue;
      Task task = *known;
      if (is_terminal(task.status.state)) task.desired_state = TaskState::kShutdown;
      task.start_delay = {};
      task.status.restarts.failure_streak = 0;
      if (task != *known) draft.put(std::move(task));
    }
  }
}

}  // namespace es::orchestrator
