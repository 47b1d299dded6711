#include "core/volumes/rivals.h"

#include <algorithm>

#include "core/model/feature_level.h"
#include "core/state/constraint.h"
#include "core/state/volume_bindings.h"
#include "core/volumes/comparison.h"
#include "core/volumes/moves.h"

namespace es::volumes {
namespace {

using state::Ref;

enum class Winner : uint8_t { kIncumbent, kChallenger, kNeither };

// A challenger, and one of its rivals on another node.
struct Contest {
  const Challenger* challenger;
  Ref<VolumeCopy> copy;  // This is the challenger's row, with all its claims.
  Ref<VolumeCopy> incumbent;
  LineageVerdict verdict = {};  // This says what the challenger's group is to the incumbent's.
  Winner winner = Winner::kNeither;

  // Returns false if the two copies have only some slots in common, and may each serve others.
  bool is_about_all_slots() const {
    return challenger->claims.empty() || lineage_of(*copy).data == lineage_of(*incumbent).data;
  }
};

bool has_running_task(const state::Draft& draft, const VolumeCopy& copy) {
  return !is_lost(draft, copy) &&
         std::ranges::any_of(state::tasks_using(draft, copy), [](const Ref<Task>& task) {
           return task->desired_state <= TaskState::kComplete && container_runs(task->status);
         });
}

// A task is about to create the copy, so it has no data that could be lost.
bool is_placeholder(const VolumeCopy& copy) {
  return copy.presence == CopyPresence::kExpected && copy.promoted_from.empty();
}

// Any worker can claim to have a volume. That must not bring it a task that may not run there.
bool may_serve(const state::Draft& draft, NodeId node, const VolumeClaim& claim) {
  const Ref<Service> service = draft.service_by_name(claim.service);
  return !service ||
         state::meets_constraints(service->spec.task->placement.constraints, *draft.node(node));
}

bool contests(const Challenger& challenger, const VolumeCopy& copy, const VolumeCopy& other) {
  if (other.node_id == copy.node_id) return false;
  // The service may be from after the backup, so that neither copy is bound.
  if (other.state == CopyState::kUnbound)
    return other.is_provisional && !challenger.claims.empty() && are_rivals(copy, other);
  return other.state == CopyState::kBound &&
         (are_rivals(copy, other) || challenger.is_unexplained ||
          (challenger.is_of_job && other.claims.empty()));
}

// A lost copy has only what a backup has saved, and the restore compares that by itself. So each state
// of its generation that a board still has counts as newer. So does a copy with a stamp beside a snapshot
// without one: that backup is from before the first pass, and the copy has come with a later move.
LineageVerdict compare_copies(const state::Draft& draft, const VolumeCopy& copy,
                              const VolumeCopy& incumbent) {
  LineageVerdict verdict = compare(lineage_of(copy), lineage_of(incumbent));
  const bool has_only_stamp = verdict.rule == LineageRule::kNoStamps && lineage_of(copy).stamp != 0;
  if (has_only_stamp || (is_lost(draft, incumbent) && verdict.rule > LineageRule::kGenerations))
    verdict = {Kinship::kDescendant, LineageRule::kOriginal};
  return verdict;
}

void decide(const state::Draft& draft, const std::vector<Contest>& all, Contest& contest) {
  const VolumeCopies group = mounted_together(draft, contest.incumbent);
  bool is_in_use = false;
  bool is_open = false;
  bool has_data = false;
  bool is_allowed = true;
  for (const Contest& member : all) {
    if (std::ranges::count(group, member.incumbent->id, &VolumeCopy::id) == 0) continue;
    for (const VolumeCopy* one : {member.copy.get(), member.incumbent.get()}) {
      for (const VolumeClaim& claim : one->claims)
        is_allowed = is_allowed && may_serve(draft, member.copy->node_id, claim);
    }
    if (is_placeholder(*member.incumbent)) continue;
    has_data = true;
    is_in_use = is_in_use || !member.incumbent->is_provisional;
    is_open = is_open || has_running_task(draft, *member.incumbent);
    contest.verdict =
        combine(contest.verdict, compare_copies(draft, *member.copy, *member.incumbent));
  }
  const Kinship kinship = contest.verdict.kinship;
  const bool is_older = kinship == Kinship::kAncestor || kinship == Kinship::kSame;
  if (is_in_use)
    contest.winner = Winner::kIncumbent;
  else if ((kinship == Kinship::kDescendant || !has_data) && is_allowed)
    contest.winner = Winner::kChallenger;
  else
    contest.winner = is_older || is_open ? Winner::kIncumbent : Winner::kNeither;
}

std::vector<Contest> find_contests(const state::Draft& draft,
                                   const std::vector<Challenger>& challengers) {
  std::vector<Contest> all;
  for (const Challenger& challenger : challengers) {
    VolumeCopy copy = *draft.find<VolumeCopy>(challenger.id);
    copy.claims = challenger.claims;
    const auto claimed = std::make_shared<const VolumeCopy>(std::move(copy));
    for (const Ref<VolumeCopy>& other : draft.copies_named(claimed->name)) {
      if (contests(challenger, *claimed, *other)) all.push_back({&challenger, claimed, other});
    }
  }
  for (Contest& contest : all) decide(draft, all, contest);
  return all;
}

void set_loser_aside(state::Draft& draft, const VolumeCopy& copy, const LineageVerdict& verdict) {
  SetAside set_aside{SetAsideReason::kReplaced, copy.name};
  if (knows_lineage(draft)) set_aside.verdict = verdict;
  const Ref<Node> node = draft.node(copy.node_id);
  // Without a row, the copy of a board that returns later is compared with the one that is bound then.
  if (!node || node->is_unconfirmed || copy.is_missing()) {
    fence_users(draft, copy);
    draft.remove<VolumeCopy>(copy.id);
  } else if (copy.is_host_path() && !is_placeholder(copy)) {
    set_directory_aside(draft, copy, set_aside);
  } else {
    abandon_copy(draft, copy, set_aside);
  }
}

void drop_claims_of(const VolumeCopy& other, std::vector<VolumeClaim>& claims) {
  std::erase_if(claims, [&](const VolumeClaim& claim) { return other.has_claim(claim); });
}

LineageVerdict reversed(LineageVerdict verdict) {
  if (verdict.kinship == Kinship::kDescendant) verdict.kinship = Kinship::kAncestor;
  return verdict;
}

// The challenger takes the place of the incumbent, or only its slots if that serves others, too.
void displace(state::Draft& draft, const Contest& contest, VolumeCopy incumbent, VolumeCopy& copy) {
  if (!contest.is_about_all_slots()) drop_claims_of(*contest.copy, incumbent.claims);
  if (!contest.is_about_all_slots() && !incumbent.claims.empty()) {
    fence_users(draft, incumbent);
    return draft.put(std::move(incumbent));
  }
  if (incumbent.state == CopyState::kBound) mark_bound(copy, incumbent.claims);
  if (!copy.mirror) copy.mirror = incumbent.mirror;
  if (!copy.service_mirror) copy.service_mirror = incumbent.service_mirror;
  set_loser_aside(draft, incumbent, reversed(contest.verdict));
}

// The tasks of the slots that the two copies have in common find both, and so wait.
void split(state::Draft& draft, const Contest& contest, const VolumeCopy& incumbent,
           VolumeCopy& copy) {
  if (incumbent.state != CopyState::kBound) return;
  std::vector<VolumeClaim> claims = incumbent.claims;
  if (!contest.is_about_all_slots())
    std::erase_if(claims,
                  [&](const VolumeClaim& claim) { return !contest.copy->has_claim(claim); });
  mark_bound(copy, claims);
  fence_users(draft, incumbent);
  fence_users(draft, copy);
}

void apply_contests(state::Draft& draft, const Challenger& challenger,
                    const std::vector<Contest>& all) {
  const Ref<VolumeCopy> known = draft.find<VolumeCopy>(challenger.id);
  VolumeCopy copy = *known;
  std::vector<VolumeClaim> claims = challenger.claims;
  for (const Contest& contest : all) {
    if (contest.challenger != &challenger || contest.winner != Winner::kIncumbent) continue;
    drop_claims_of(*contest.incumbent, claims);
    drop_claims_of(*contest.incumbent, copy.claims);
    if (contest.is_about_all_slots() || claims.empty())
      return set_loser_aside(draft, copy, contest.verdict);
  }
  std::erase_if(claims, [&](const VolumeClaim& claim) {
    return !draft.service_by_name(claim.service) || !may_serve(draft, copy.node_id, claim);
  });
  if (!claims.empty() || challenger.is_of_job) mark_bound(copy, claims);
  for (const Contest& contest : all) {
    if (contest.challenger != &challenger || contest.winner == Winner::kIncumbent) continue;
    const Ref<VolumeCopy> incumbent = draft.find<VolumeCopy>(contest.incumbent->id);
    if (contest.winner == Winner::kChallenger)
      displace(draft, contest, *incumbent, copy);
    else
      split(draft, contest, *incumbent, copy);
  }
  copy.is_provisional = copy.state == CopyState::kBound || !challenger.claims.empty();
  if (copy != *known) draft.put(std::move(copy));
}

}  // namespace

void resolve_rivals(state::Draft& draft, const std::vector<Challenger>& challengers) {
  const std::vector<Contest> all = find_contests(draft, challengers);
  for (const Challenger& challenger : challengers) apply_contests(draft, challenger, all);
}

void confirm_if_in_use(state::Draft& draft, const VolumeCopy& copy) {
  if (!has_running_task(draft, copy) || split_brain_rival(draft, copy)) return;
  VolumeCopy used = copy;
  used.is_provisional = false;
  draft.put(std::move(used));
}

Ref<VolumeCopy> split_brain_rival(const state::Draft& draft, const VolumeCopy& copy) {
  for (const Ref<VolumeCopy>& other : draft.copies_named(copy.name)) {
    if (is_split_brain(copy, *other)) return other;
  }
  return nullptr;
}

bool is_lost(const state::Draft& draft, const VolumeCopy& copy) {
  const Ref<Node> owner = draft.node(copy.node_id);
  return !owner || owner->is_unconfirmed || copy.is_missing() || copy.is_absent();
}

bool knows_lineage(const state::Draft& draft) {
  return draft.cluster() && draft.cluster()->feature_level >= kLineageLevel;
}

}  // namespace es::volumes
