#include "core/volumes/failover.h"

#include <algorithm>

#include "core/state/image_catalog.h"
#include "core/state/planned_downtime.h"
#include "core/state/volume_bindings.h"
#include "core/volumes/moves.h"

namespace es::volumes {
namespace {

using state::Ref;

// When a switch returns, the owner may reach the leader a moment later than the others do.
constexpr Duration kMinOwnerDownTime = seconds(10);
constexpr int64_t kMinFailoverManagers = 3;
constexpr const char* kTooFewManagers = "the cluster has fewer than three managers";

void start_epoch(VolumeFailover& failover, VolumeMirrorId mirror) {
  failover = {mirror.empty() ? FailoverState::kOff : FailoverState::kArming, failover.epoch + 1,
              mirror};
}

// Prefers the one that is in use. Null if no mirror could be promoted.
const VolumeMirror* mirror_for_failover(const state::Round& round, const VolumeCopy& copy) {
  const auto rank = [&](const VolumeMirror& one) {
    return std::pair(!is_node_lost(round, one.node_id) && !one.has_disk_fault,
                     one.id == copy.failover.mirror);
  };
  const VolumeMirror* best = nullptr;
  for (const VolumeMirror& one : copy.mirrors) {
    if (one.is_complete && !one.is_discarded && !one.is_adopted && round.draft.node(one.node_id) &&
        (best == nullptr || rank(one) > rank(*best)))
      best = &one;
  }
  return best;
}

bool has_images(const state::Draft& draft, const VolumeCopy& copy, NodeId node) {
  const std::vector<StoredImage>& stored = draft.node(node)->images;
  return std::ranges::all_of(state::images_of_users(draft.base(), copy), [&](const auto& image) {
    return std::ranges::any_of(stored, [&](const StoredImage& one) {
      return image.ends_with(one.digest) && one.state != ImageState::kFailed;
    });
  });
}

bool has_enough_managers(const state::Draft& draft) {
  return std::ranges::count_if(draft.nodes(), [](const auto& node) { return !!node->manager; }) >=
         kMinFailoverManagers;
}

// Without this, nobody could promote the mirror, and the lease would only tie the tasks to a second
// node. A manager of which a new leader has not heard yet does not disarm.
bool has_quorum_without_owner(const state::Round& round, const VolumeCopy& copy) {
  const auto managers = round.draft.managers();
  return 2 * std::ranges::count_if(managers,
                                   [&](const Ref<Node>& one) {
                                     const NodeState state = round.liveness.of(one->id);
                                     return one->id != copy.node_id &&
                                            one->description.board.disk_fault == DiskFault::kNone &&
                                            (copy.failover.mirror.empty()
                                                 ? state == NodeState::kReady
                                                 : state != NodeState::kDown);
                                   }) >
         std::ssize(managers);
}

// Returns why the other volumes of the group could not fail over to the node; empty: they could.
std::string obstacle_in_group(const state::Round& round, const VolumeCopies& group,
                              const VolumeMirror* mirror) {
  if (!fits_one_pass(group))
    return "its tasks have more than " + std::to_string(kMaxVolumesPerMove) + " volumes";
  for (size_t i = 1; i < group.size(); ++i) {
    const VolumeCopy& other = *group[i];
    const std::string subject = "a task has data in " + other.title() + ", too";
    if (other.has_options) return subject + ", which cannot be mirrored";
    if (!other.wants_failover() || !other.is_mirrored())
      return subject + "; give its service --failover";
    const VolumeMirror* const beside = mirror_for_failover(round, other);
    if (mirror != nullptr &&
        (other.group.empty() || beside == nullptr || beside->node_id != mirror->node_id))
      return subject + ", whose mirror is not beside this one yet";
    // The volumes of a move are handed over one by one.
    if (mirror != nullptr && other.move && other.stops_tasks() && other.move->to == mirror->node_id)
      return "it is being handed over";
  }
  return {};
}

// Returns why the failover cannot be armed; empty: it can.
std::string obstacle_of(const state::Round& round, Lookups& lookups, const VolumeCopies& group,
                        const VolumeMirror* mirror) {
  const Ref<VolumeCopy>& copy = group.front();
  const state::Draft& draft = round.draft;
  if (!copy->is_mirrored()) return std::string("it has no label ") + kMirrorLabel;
  if (!has_enough_managers(draft)) return kTooFewManagers;
  if (draft.cluster()->spec.auto_lock) return "the cluster has autolock";
  if (copy->state != CopyState::kBound) return "no task has mounted it yet";
  if (std::string why = obstacle_in_group(round, group, mirror); !why.empty()) return why;
  if (mirror == nullptr) return "it has no complete mirror";
  const Ref<Node> node = draft.node(mirror->node_id);
  std::string fault =
      why_not_owner(draft, round.liveness, group, lookups.owner_check(group), *node);
  for (const Ref<VolumeCopy>& one : group) {
    if (fault.empty() && !has_images(draft, *one, node->id))
      fault = "has not fetched the image of the service yet";
  }
  if (!fault.empty()) return "its mirror is on " + node->description.hostname + ", which " + fault;
  return has_quorum_without_owner(round, *copy)
             ? ""
             : "without " + copy->hostname + ", the managers that are up would have no quorum";
}

bool is_owner_gone(state::Round& round, const VolumeCopy& copy) {
  const Ref<Node> owner = round.draft.node(copy.node_id);
  if (!owner) return true;
  // After a reboot, a disk may appear late. A system on trial may lack it, and then the old one returns.
  const Duration downtime = planned_downtime(round.draft, *owner);
  if (copy.is_absent() && downtime == Duration()) return true;
  // The end of a rolling reboot changes neither the node nor the volume.
  if (downtime != Duration()) round.wake_at(round.now + kMinOwnerDownTime);
  if (round.liveness.of(copy.node_id) != NodeState::kDown) return false;
  const Instant due = round.down_since(copy.node_id) + std::max(downtime, kMinOwnerDownTime);
  if (round.now < due) round.wake_at(due);
  return round.now >= due;
}

void apply_report(VolumeFailover& failover, const LeaseReport& report, bool is_from_owner) {
  // After a restore, the owner may know of an epoch that the tables have lost.
  if (is_from_owner && report.epoch > failover.epoch) {
    failover.epoch = report.epoch;
    return start_epoch(failover, failover.mirror);
  }
  if (report.epoch != failover.epoch) return;
  const bool is_armed = failover.state == FailoverState::kArmed;
  if (report.state == LeaseState::kWithdrawn)
    start_epoch(failover, failover.mirror);
  else if (report.state == LeaseState::kOverdue && !is_from_owner && is_armed)
    failover.lost_span = report.lost_span;
  else if (report.state == LeaseState::kPromised && is_from_owner && !failover.mirror.empty())
    failover.state = FailoverState::kArmed;
}

}  // namespace

void record_leases(state::Draft& draft, NodeId node, const std::vector<LeaseReport>& reports) {
  const auto record = [&](const Ref<VolumeCopy>& known, bool is_owner) {
    VolumeCopy copy = *known;
    if (!is_owner) copy.failover.lost_span.reset();
    const auto report = std::ranges::find(reports, copy.name, &LeaseReport::name);
    if (report != reports.end()) apply_report(copy.failover, *report, is_owner);
    if (copy != *known) draft.put(std::move(copy));
  };
  for (const Ref<VolumeCopy>& listed : draft.base().copies_mirrored_on(node)) {
    const Ref<VolumeCopy> copy = draft.find<VolumeCopy>(listed->id);
    const VolumeMirror* const mirror = copy ? copy->mirror_on(node) : nullptr;
    if (mirror != nullptr && mirror->id == copy->failover.mirror) record(copy, false);
  }
  if (reports.empty()) return;
  for (const Ref<VolumeCopy>& copy : draft.copies_on(node)) {
    if (copy->state != CopyState::kAbandoned) record(copy, true);
  }
}

bool reconcile_failover(state::Round& round, Lookups& lookups, const Ref<VolumeCopy>& known) {
  const bool is_wanted = known->wants_failover();
  if (!is_wanted && known->failover.mirror.empty() && known->failover.obstacle.empty())
    return false;
  // A restore or a forced new cluster has one manager, and may have lost the entry that has freed the
  // owner. So this must not wait until the owner is back.
  if (!known->failover.mirror.empty() && !has_enough_managers(round.draft)) {
    VolumeCopy copy = *known;
    start_epoch(copy.failover, {});
    copy.failover.obstacle = kTooFewManagers;
    round.draft.put(std::move(copy));
    return false;
  }
  const VolumeMirror* const mirror = mirror_for_failover(round, *known);
  // A new leader must hear from the mirror's node first.
  if (mirror != nullptr && !is_node_lost(round, mirror->node_id) &&
      !(round.liveness.of(mirror->node_id) == NodeState::kReady &&
        round.liveness.has_inventory(mirror->node_id)))
    return false;
  const VolumeCopies group = lookups.group_of(known);
  const std::string obstacle = is_wanted ? obstacle_of(round, lookups, group, mirror) : "";
  const VolumeMirrorId usable =
      is_wanted && mirror != nullptr && obstacle.empty() ? mirror->id : VolumeMirrorId();
  VolumeCopy copy = *known;
  const auto is_overdue = [&](const Ref<VolumeCopy>& one) {
    return one->failover.lost_span && one->failover.mirror == mirror_for_failover(round, *one)->id;
  };
  if (!usable.empty() && std::ranges::all_of(group, is_overdue) && is_owner_gone(round, copy)) {
    for (const Ref<VolumeCopy>& one : group)
      promote_mirror(
          round.draft, *one, *mirror_for_failover(round, *one), round.wall, round.prng,
          PastFailover{set_aside_name(*one), one->hostname, *one->failover.lost_span, copy.fault});
    return true;
  }
  // To disarm only frees the owner. While that is away, the mirror's node may yet return, so only the
  // obstacle is recorded.
  const bool is_owner_away =
      is_node_lost(round, copy.node_id) || std::ranges::any_of(group, [](const auto& one) {
        return one->is_absent() && one->wants_failover();
      });
  if (is_owner_away ? copy.failover.mirror.empty()
                    : round.liveness.of(copy.node_id) != NodeState::kReady)
    return false;
  if (!is_owner_away && usable != copy.failover.mirror) start_epoch(copy.failover, usable);
  copy.failover.obstacle = obstacle;
  if (copy != *known) round.draft.put(std::move(copy));
  return false;
}

}  // namespace es::volumes
