#include "core/volumes/transitions.h"

#include <algorithm>

#include "core/model/limits.h"
#include "core/state/volume_bindings.h"
#include "core/volumes/demotions.h"
#include "core/volumes/old_copies.h"

namespace es::volumes {

using state::Ref;

void mark_bound(VolumeCopy& copy, const std::vector<VolumeClaim>& claims) {
  ES_ASSERT(copy.state == CopyState::kUnbound || copy.state == CopyState::kBound);
  copy.state = CopyState::kBound;
  copy.discard_reason = DiscardReason::kNone;
  for (const VolumeClaim& claim : claims) {
    if (!copy.has_claim(claim)) copy.claims.push_back(claim);
    if (copy.claims.size() > kMaxTasksPerNode) copy.claims.erase(copy.claims.begin());
  }
}

void mark_bindable(VolumeCopy& copy, bool is_bindable) {
  if (copy.state == CopyState::kAbandoned || is_bindable != (copy.state == CopyState::kExempt))
    return;
  copy.state = is_bindable ? CopyState::kUnbound : CopyState::kExempt;
  copy.claims.clear();
}

void set_directory_aside(state::Draft& draft, const VolumeCopy& copy, const SetAside& set_aside) {
  ES_ASSERT(copy.is_host_path());
  fence_users(draft, copy);
  VolumeCopy unused = copy;
  unused.state = CopyState::kUnbound;
  unused.claims.clear();
  unused.is_provisional = false;
  unused.set_aside = set_aside;
  draft.put(std::move(unused));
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
  abandoned.is_provisional = false;
  abandoned.barred_versions.clear();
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
  mark_bound(promoted, copy.claims);
  promoted.lineage = snapshot_of(copy.lineage, 0);
  promoted.barred_versions = copy.barred_versions;
  // A move or a promotion does not choose between rivals, so a split brain stays one.
  promoted.is_provisional =
      std::ranges::any_of(draft.copies_named(copy.name),
                          [&](const auto& other) { return is_split_brain(copy, *other); });
  promoted.created_at = wall == copy.created_at ? wall + milliseconds(1) : wall;
  promoted.traits = copy.traits;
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
      promoted.mirrors.emplace_back(other).is_held = false;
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

}  // namespace es::volumes
