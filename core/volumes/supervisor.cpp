#include "core/volumes/supervisor.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "core/state/image_catalog.h"
#include "core/state/volume_bindings.h"
#include "core/volumes/demotions.h"
#include "core/volumes/failover.h"
#include "core/volumes/groups.h"
#include "core/volumes/old_copies.h"
#include "core/volumes/rivals.h"

namespace es::volumes {
namespace {

using state::Ref;

bool needs_supervision(const VolumeCopy& copy) {
  return copy.state != CopyState::kAbandoned &&
         (copy.is_mirrored() || !copy.mirrors.empty() || copy.wants_failover() ||
          copy.service_mirror || !copy.replacement.empty() || !copy.failover.mirror.empty() ||
          !copy.failover.obstacle.empty());
}

// The mirrors of a group follow those of its first volume, as far as they can. Returns true if that
// leads the copy's mirror to another node than this.
bool belongs_elsewhere(const state::Round& round, const VolumeCopy& copy, NodeId node) {
  const Ref<VolumeCopy> first = state::copy_on(round.draft, copy.group, copy.node_id);
  if (!first || first->id == copy.id || first->mirror_on(node) != nullptr) return false;
  return std::ranges::any_of(first->mirrors, [&](const VolumeMirror& one) {
    const Ref<Node> other = round.draft.node(one.node_id);
    return other && !one.is_discarded && MirrorCheck(round.draft, copy).allows(*other) &&
           why_not_mirror(round.draft, round.liveness, copy, *other).empty();
  });
}

// A failover needs its mirror on a node that could run the volume's tasks. Returns true if this node
// could not, but another one could.
bool disarms_failover(const state::Round& round, const VolumeCopy& copy, NodeId node) {
  if (!copy.wants_failover() || copy.state != CopyState::kBound || copy.move ||
      copy.failover.state == FailoverState::kArmed || round.liveness.of(node) != NodeState::kReady)
    return false;
  const VolumeCopies group = mounted_together(round.draft, round.draft.find<VolumeCopy>(copy.id));
  const OwnerCheck owners(round.draft, round.liveness, group);
  const auto could_own = [&](const Ref<Node>& one) {
    return MirrorCheck(round.draft, copy).allows(*one) &&
           why_not_owner(round.draft, round.liveness, group, owners, *one).empty();
  };
  return !could_own(round.draft.node(node)) && std::ranges::any_of(round.draft.nodes(), could_own);
}

// Returns false if the mirror needs a replacement.
bool is_useful(state::Round& round, const VolumeCopy& copy, const VolumeMirror& mirror) {
  const Ref<Node> node = round.draft.node(mirror.node_id);
  const Ref<VolumeCopy> other = state::copy_on(round.draft, copy.name, mirror.node_id);
  if (mirror.is_discarded || mirror.has_disk_fault || belongs_elsewhere(round, copy, node->id) ||
      node->spec.availability == NodeAvailability::kDrain ||
      (other && other->state != CopyState::kAbandoned) || disarms_failover(round, copy, node->id))
    return false;
  if (round.liveness.of(node->id) != NodeState::kDown) return true;
  const Instant deadline = round.down_since(node->id) + kMirrorReplaceDelay;
  if (round.now >= deadline || !mirror.is_complete) return false;
  round.wake_at(deadline);
  return true;
}

// A new copy has whatever the owner's card returns, so the old mirror is compared before it gives way.
bool awaits_comparison(const state::Round& round, const VolumeCopy& copy, const VolumeMirror& one) {
  return copy.is_mirrored() && one.is_complete && !one.is_discarded && !one.is_failing &&
         !one.has_disk_fault && !is_node_lost(round, one.node_id) &&
         one.findings.comparison < copy.mirror->requested_comparisons;
}

// Prefers a node that could run the volume's tasks, and then the one with the fewest mirrors.
Ref<Node> choose_mirror_node(const state::Round& round, const Ref<VolumeCopy>& copy) {
  // After a promotion, volumes that are mounted together must be on one node again.
  const VolumeCopies group = mounted_together(round.draft, copy);
  const OwnerCheck owners(round.draft, round.liveness, group);
  const MirrorCheck mirrors(round.draft, *copy);
  const auto rank = [&](const Node& node) {
    return std::tuple(
        std::ranges::none_of(group, [&](const auto& one) { return one->mirror_on(node.id); }),
        !why_not_owner(round.draft, round.liveness, group, owners, node).empty(),
        node.description.board.is_impaired() ||
            (copy->failed_over && copy->failed_over->hostname == node.description.hostname),
        round.draft.base().copies_mirrored_on(node.id).size(), node.meta.created_index);
  };
  Ref<Node> best;
  for (const Ref<Node>& node : round.draft.nodes()) {
    if (why_not_mirror(round.draft, round.liveness, *copy, *node).empty() &&
        copy->mirror_on(node->id) == nullptr && mirrors.allows(*node) &&
        !belongs_elsewhere(round, *copy, node->id) && (!best || rank(*node) < rank(*best)))
      best = node;
  }
  return best;
}

// A complete mirror is discarded only if another complete one is left, or none is wanted.
void place_mirrors(state::Round& round, const Ref<VolumeCopy>& known, VolumeCopy& copy) {
  const bool is_wanted =
      copy.is_mirrored() && !copy.has_options && copy.state != CopyState::kExempt;
  const MirrorCheck allowed(round.draft, copy);
  const auto is_target = [&](const VolumeMirror& one) {
    return copy.move && copy.move->to == one.node_id;
  };
  VolumeMirror best;
  for (VolumeMirror& mirror : copy.mirrors) {
    if (!is_target(mirror) && !allowed.allows(*round.draft.node(mirror.node_id)))
      mirror.is_discarded = true;
    if (is_wanted && is_useful(round, copy, mirror) && !mirror.is_failing &&
        (best.id.empty() || (mirror.is_complete && !best.is_complete)))
      best = mirror;
  }
  // The copy of a former owner is complete, but may be weeks old until its first pass.
  const bool is_replaced = best.is_complete && round.liveness.mirror_time(best.node_id, best.id);
  // A failing one stays until then, too, so that its node is not chosen again.
  size_t failing = 0;
  for (VolumeMirror& mirror : copy.mirrors) {
    const bool is_failing = mirror.is_failing && is_useful(round, copy, mirror);
    const bool is_kept = mirror.id == best.id || is_target(mirror) ||
                         awaits_comparison(round, copy, mirror) ||
                         (is_wanted && (mirror.is_complete || is_failing) && !is_replaced);
    mirror.is_discarded = mirror.is_discarded || !is_kept;
    failing += is_failing;
  }
  if (!is_wanted || !best.id.empty() || failing + 1 >= kMaxMirrorsPerCopy) return;
  if (const Ref<Node> node = choose_mirror_node(round, known))
    add_mirror(copy, node->id, round.prng);
}

void reconcile_mirrors(state::Round& round, const Ref<VolumeCopy>& known) {
  VolumeCopy copy = *known;
  std::erase_if(copy.mirrors, [&](const auto& one) { return !round.draft.node(one.node_id); });
  if (!copy.replacement.empty() && !state::copy_on(round.draft, copy.replacement, copy.node_id)) {
    copy.replacement.clear();
    copy.sound_copies.clear();
    if (copy.mirror) ++copy.mirror->requested_passes;
  }
  if (is_node_lost(round, copy.node_id) || copy.is_absent()) {
    for (VolumeMirror& mirror : copy.mirrors) {
      const auto time = round.liveness.mirror_time(mirror.node_id, mirror.id);
      if (!time) continue;
      // An owner that shuts down counts as lost before its last pass.
      const Ref<Node> owner = round.draft.node(copy.node_id);
      const Duration age = round.now - *time;
      if (std::string digest = round.liveness.mirror_digest(mirror.node_id, mirror.id);
          !digest.empty())
        mirror.digest_at_loss = std::move(digest);
      if (!mirror.age_at_loss ||
          (owner && owner->is_shut_down && age + seconds(1) < *mirror.age_at_loss))
        mirror.age_at_loss = age;
    }
  } else if (round.liveness.of(copy.node_id) == NodeState::kReady && copy.exists() &&
             round.liveness.has_inventory(copy.node_id)) {
    for (VolumeMirror& mirror : copy.mirrors) {
      mirror.age_at_loss.reset();
      mirror.digest_at_loss.clear();
      mirror.lineage = {};
      const BoardDescription& board = round.draft.node(mirror.node_id)->description.board;
      mirror.has_disk_fault = board.disk_fault != DiskFault::kNone;
    }
    place_mirrors(round, known, copy);
  }
  if (copy != *known) round.draft.put(std::move(copy));
}

// Returns why the move cannot go on; empty: it can. It waits for an owner that is down.
std::string fault_of_move(const state::Round& round, const VolumeCopies& copies) {
  const NodeId to = copies.front()->move->to;
  const Ref<Node> target = round.draft.node(to);
  if (!round.draft.node(copies.front()->node_id)) return "its node was removed";
  if (!target) return "that node was removed";
  if (round.liveness.of(to) == NodeState::kDown) return "that node is down";
  if (target->spec.availability == NodeAvailability::kDrain) return "that node is drained";
  if (target->description.board.disk_fault != DiskFault::kNone)
    return "the disk of that node has failed";
  for (const Ref<VolumeCopy>& copy : copies) {
    if (copy->mirror_on(to) == nullptr || state::copy_on(round.draft, copy->name, to))
      return "that node has got another volume " + copy->name;
  }
  return {};
}

// Only of loaded images do the tables say where they are.
bool lacks_image(const state::Round& round, const Node& target, ServiceId service) {
  const state::ImageCatalog catalog(round.draft.base());
  const std::string& digest =
      ImagePin::parse(round.draft.service(service)->spec.task->container.image).digest;
  const auto& entries = catalog.find(digest);
  return !entries.empty() && std::ranges::none_of(entries, [&](const auto& entry) {
    return entry.node->id == target.id;
  });
}

}  // namespace

void VolumeSupervisor::track(const VolumeCopy& copy) {
  if (needs_supervision(copy) || copy.demotion || copy.is_provisional) watched_.insert(copy.id);
  is_dirty_ = true;
}

// A job would keep the volume open while the other tasks are stopped.
bool VolumeSupervisor::may_stop_tasks(state::Round& round, const VolumeCopies& copies) {
  const VolumeMove& move = *copies.front()->move;
  const Ref<Node> target = round.draft.node(move.to);
  const Instant deadline =
      caught_up_at_.emplace(move.id, round.now).first->second + kMoveImageTimeout;
  const bool is_early = round.now < deadline;
  if (is_early) round.wake_at(deadline);
  if (round.liveness.of(copies.front()->node_id) != NodeState::kReady ||
      round.liveness.of(move.to) != NodeState::kReady)
    return false;
  for (const Ref<VolumeCopy>& copy : copies) {
    for (const VolumeMirror& one : copy->mirrors) {
      if (one.node_id != move.to && is_early && awaits_comparison(round, *copy, one)) return false;
    }
    for (const Ref<Task>& task : state::tasks_using(round.draft, *copy)) {
      const Ref<Service> service = round.draft.service(task->service_id);
      if (!service || is_one_off(*task->spec)) continue;
      if (!service->spec.mode.replicated) return false;
      if (is_early && lacks_image(round, *target, service->id)) return false;
    }
  }
  return true;
}

void VolumeSupervisor::advance_move(state::Round& round, const VolumeCopies& copies) {
  const VolumeMove move = *copies.front()->move;
  const auto fail = [&](const std::string& why) {
    abort_move(round.draft, copies,
               "the move to " + state::hostname_of(round.draft, move.to) + " has failed: " + why,
               move.to);
  };
  MovePhase phase = MovePhase::kHandedOver;
  for (const Ref<VolumeCopy>& copy : copies) {
    if (!copy->move_error.empty()) return fail(copy->move_error);
    phase = std::min(phase, copy->move->phase);
  }
  if (const std::string fault = fault_of_move(round, copies); !fault.empty())
    return move.is_drain ? abort_move(round.draft, copies, {}) : fail(fault);  // it finds another
  if (move.is_drain && phase < MovePhase::kStopping &&
      round.draft.node(copies.front()->node_id)->spec.availability != NodeAvailability::kDrain)
    return abort_move(round.draft, copies, {});

  if (phase == MovePhase::kCaughtUp && may_stop_tasks(round, copies)) {
    for (const Ref<VolumeCopy>& known : copies) {
      VolumeCopy copy = *known;
      copy.move->phase = MovePhase::kStopping;
      round.draft.put(std::move(copy));
    }
  } else if (phase == MovePhase::kHandedOver) {
    for (const Ref<VolumeCopy>& copy : copies)
      promote_mirror(round.draft, *copy, *copy->mirror_on(move.to), round.wall, round.prng);
  }
}

void VolumeSupervisor::advance_drain(state::Round& round, const Node& node) {
  if (node.spec.availability != NodeAvailability::kDrain)
    return static_cast<void>(retries_.erase(node.id));
  DrainRetries& retries = retries_[node.id];
  VolumeCopies failed = round.draft.copies_on(node.id);
  std::erase_if(failed,
                [](const auto& copy) { return copy->move || copy->move_failed_on.empty(); });
  if (failed.empty())
    retries.due = kNever;
  else if (retries.due == kNever)
    retries.due = round.now + retries.backoff.next();
  if (round.now >= retries.due) {
    retries.due = kNever;
    for (const Ref<VolumeCopy>& copy : failed) ++retries.failures[copy->move_failed_on];
    abort_move(round.draft, failed, {});
  }
  round.wake_at(retries.due);
  start_drain(round.draft, round.liveness, node.id, round.prng, retries.failures);
}

std::set<NodeId> VolumeSupervisor::run(state::Round& round) {
  std::set<NodeId> affected;
  if (!std::exchange(is_dirty_, false) && round.now < deadline_) return affected;
  round.wake = kNever;
  std::set<VolumeMoveId> moves;
  for (const VolumeCopyId id : std::set(watched_)) {
    const Ref<VolumeCopy> copy = round.draft.find<VolumeCopy>(id);
    if (!copy || !copy->move || !moves.insert(copy->move->id).second) continue;
    advance_move(round, copies_of_move(round.draft, *copy));
    if (round.draft.find<VolumeCopy>(id) != copy) affected.insert(copy->node_id);
  }
  std::erase_if(caught_up_at_, [&](const auto& one) { return !moves.contains(one.first); });
  std::erase_if(retries_, [&](const auto& one) { return !round.draft.node(one.first); });
  for (const Ref<Node>& node : round.draft.nodes()) {
    advance_drain(round, *node);
    discard_old_copies(round.draft, *node);
  }
  for (const VolumeCopyId id : std::set(watched_)) {
    const Ref<VolumeCopy> copy = round.draft.find<VolumeCopy>(id);
    if (copy && copy->demotion) {
      reconcile_demotion(round.draft, *copy);
      continue;
    }
    if (copy && copy->is_provisional) confirm_if_in_use(round.draft, *copy);
    if (!copy || !needs_supervision(*copy)) {
      if (!copy || !copy->is_provisional) watched_.erase(id);
      continue;
    }
    if (copy->state == CopyState::kBound)
      reconcile_group(round.draft, round.draft.find<VolumeCopy>(id));
    reconcile_mirrors(round, round.draft.find<VolumeCopy>(id));
    if (reconcile_failover(round, round.draft.find<VolumeCopy>(id))) affected.insert(copy->node_id);
  }
  deadline_ = round.wake;
  return affected;
}

}  // namespace es::volumes
