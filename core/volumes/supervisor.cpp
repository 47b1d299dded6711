#include "core/volumes/supervisor.h"

#include <algorithm>
#include <utility>

#include "core/model/feature_level.h"
#include "core/state/image_catalog.h"
#include "core/state/volume_bindings.h"
#include "core/volumes/demotions.h"
#include "core/volumes/failover.h"
#include "core/volumes/groups.h"
#include "core/volumes/mirror_nodes.h"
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

// A repair must know whether a stranded volume has been in use since, also after an election.
void count_outages(state::Round& round, NodeId node) {
  if (round.draft.base().feature_level() < kRepairLevel) return;
  const NodeState state = round.liveness.of(node);
  for (const Ref<VolumeCopy>& known : round.draft.copies_on(node)) {
    const bool is_away = state == NodeState::kDown || known->is_absent() || known->is_missing();
    if (known->state != CopyState::kBound || is_away == known->is_stranded() ||
        (!is_away && state != NodeState::kReady))
      continue;
    VolumeCopy copy = *known;
    ++copy.outage_count;
    round.draft.put(std::move(copy));
  }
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
    count_outages(round, node->id);
  }
  reconcile_copies(round, affected);
  deadline_ = round.wake;
  return affected;
}

void VolumeSupervisor::reconcile_copies(state::Round& round, std::set<NodeId>& affected) {
  Lookups lookups(round);
  std::set<VolumeCopyId> grouped;
  has_lost_owner_ = false;
  for (const VolumeCopyId id : std::set(watched_)) {
    const auto current = [&] { return round.draft.find<VolumeCopy>(id); };
    const Ref<VolumeCopy> copy = current();
    if (copy && copy->demotion) {
      reconcile_demotion(round.draft, *copy);
      continue;
    }
    if (copy && copy->is_provisional) confirm_if_in_use(round.draft, *copy);
    if (!copy || !needs_supervision(*copy)) {
      if (!copy || !copy->is_provisional) watched_.erase(id);
      continue;
    }
    has_lost_owner_ = has_lost_owner_ || is_node_lost(round, copy->node_id) || copy->is_absent();
    if (copy->state == CopyState::kBound) clear_way_for_mirror(round.draft, *copy);
    if (copy->state == CopyState::kBound && !grouped.contains(id)) {
      const VolumeCopies group = lookups.group_of(current());
      for (const Ref<VolumeCopy>& member : group) grouped.insert(member->id);
      reconcile_group(round.draft, group);
    }
    reconcile_mirrors(round, lookups, current());
    if (reconcile_failover(round, lookups, current())) {
      affected.insert(copy->node_id);
      lookups.forget_all();
    } else if (!copy->failover.mirror.empty() || !current()->failover.mirror.empty()) {
      if (current() != copy) lookups.forget_owners();
    }
  }
}

}  // namespace es::volumes
