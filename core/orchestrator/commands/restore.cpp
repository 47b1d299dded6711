#include "core/orchestrator/commands/restore.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "core/orchestrator/volume_disputes.h"
#include "core/orchestrator/volume_moves.h"
#include "core/state/volume_bindings.h"

namespace es::orchestrator {
namespace {

constexpr size_t kMaxRestoreWarnings = 32;

// Returns the record that the backup's data may replace. Errors: kConflict with the reason.
Result<state::Ref<VolumeCopy>> lost_copy(const state::Draft& draft, const std::string& name,
                                         NodeId node) {
  if (!draft.cluster()->is_restoring) return conflict("no restore is in progress");
  const state::Ref<VolumeCopy> copy = state::copy_on(draft, name, node);
  if (!copy) return conflict("the cluster no longer expects it there");
  if (!is_lost(draft, *copy)) return conflict("that board still has it");
  for (const state::Ref<VolumeCopy>& other : draft.copies_named(name)) {
    const bool is_rival =
        copy->claims.empty() || std::ranges::any_of(copy->claims, [&](const VolumeClaim& claim) {
          return other->has_claim(claim);
        });
    if (other->is_disputed && is_rival)
      return conflict(state::hostname_of(draft, *other) + " has a copy that may be newer");
  }
  for (const VolumeMirror& mirror : copy->mirrors) {
    const state::Ref<Node> holder = draft.node(mirror.node_id);
    if (mirror.is_complete && !mirror.is_discarded && holder && !holder->is_unconfirmed) {
      return conflict(holder->description.hostname +
                      " has a mirror that may be newer; to use it, run "
                      "`edgeswarm volume promote " +
                      name + "`");
    }
  }
  return copy;
}

// A node counts as ready if it has reported since the restore began.
state::Liveness confirmed_nodes(const state::Draft& draft) {
  state::Liveness liveness;
  for (const state::Ref<Node>& node : draft.nodes()) {
    if (!node->is_unconfirmed) liveness.set(node->id, NodeState::kReady);
  }
  return liveness;
}

// An unbound copy belongs to its board, as that of a global service does. The new manager gets
// that of the board with its name, or else any.
bool suits_manager(const state::Draft& draft, const VolumeCopy& copy, const Node& manager) {
  const auto is_of_namesake = [&](const VolumeCopy& one) {
    const state::Ref<Node> node = draft.node(one.node_id);
    return (node ? node->description.board_hostname() : one.hostname) ==
           manager.description.hostname;
  };
  return std::ranges::none_of(draft.copies_named(copy.name), [&](const auto& other) {
    const bool is_better = is_of_namesake(*other) && !is_of_namesake(copy);
    return other->state == CopyState::kBound || other->node_id == manager.id || is_better;
  });
}

// A node sets a mirror aside if the tables cannot tell whose it is.
bool is_mirror_of_restored(const state::Draft& draft, const VolumeCopy& copy) {
  return copy.is_old_copy(SetAsideReason::kFormerMirror) &&
         copy.replaced_created_at == WallTime{} &&
         std::ranges::any_of(
             draft.copies_named(copy.set_aside->original_name),
             [](const auto& one) { return one->replaced_created_at != WallTime{}; });
}

}  // namespace

Result<NodeId> restore_target(const state::Draft& draft, const std::string& name, NodeId from,
                              NodeId manager) {
  // A state from a damaged disk may be older than its volumes.
  if (draft.copies_named(name).empty()) return manager;
  ES_TRY(const state::Ref<VolumeCopy> copy, lost_copy(draft, name, from));
  if (copy->state != CopyState::kBound) {
    const state::Ref<Node> node = draft.node(manager);
    return node && suits_manager(draft, *copy, *node) ? manager : NodeId();
  }
  // An interrupted restore has imported it there. A copy that the node had before is in the backup's
  // tables, or disputed.
  const state::Ref<VolumeCopy> imported = state::copy_on(draft, name, manager);
  if (imported && imported->state == CopyState::kUnbound && draft.node(manager) &&
      imported->meta.created_index >= draft.node(manager)->meta.created_index)
    return manager;
  const state::Liveness confirmed = confirmed_nodes(draft);
  const OwnerCheck owners(draft, confirmed, {copy});
  NodeId best;
  std::tuple<bool, bool, bool> best_rank;
  for (const state::Ref<Node>& node : draft.nodes()) {
    if (node->is_unconfirmed || (node->id != from && state::copy_on(draft, name, node->id)))
      continue;
    // The other volumes of its task may still be with an owner that has lost only this one.
    const std::tuple rank(owners.why_ineligible(node->id).empty(), node->id == from,
                          node->id == manager);
    if (!best.empty() && rank <= best_rank) continue;
    best = node->id;
    best_rank = rank;
  }
  return best;
}

Result<CommandResult> restore_volume(const RestoreVolume& command, state::Draft& draft) {
  const state::Ref<VolumeCopy> imported = state::copy_on(draft, command.name, command.to);
  // An inventory from before the import would delete a record that is bound too early.
  if (!imported || !imported->exists())
    return not_found("volume " + command.name + " has not been reported by its new node");
  VolumeCopy copy = *imported;
  copy.replaced_created_at = copy.created_at;
  if (command.to != command.from && state::copy_on(draft, command.name, command.from)) {
    ES_TRY(const state::Ref<VolumeCopy> lost, lost_copy(draft, command.name, command.from));
    fence_users(draft, *lost);
    draft.remove<VolumeCopy>(lost->id);
    copy.state = lost->state;
    copy.claims = lost->claims;
    copy.replaced_created_at = lost->created_at;
    if (lost->mirror) copy.mirror = lost->mirror;
  }
  draft.put(copy);
  return CommandResult{copy.id.to_string(), {}};
}

Result<CommandResult> finish_restore(state::Draft& draft) {
  Cluster cluster = *draft.cluster();
  CommandResult result{cluster.id.to_string(), {}};
  cluster.is_restoring = false;
  draft.put(std::move(cluster));
  for (const state::Ref<VolumeCopy>& copy : draft.all<VolumeCopy>()) {
    if (result.warnings.size() == kMaxRestoreWarnings) break;
    const std::string place = copy->title() + " on " + state::hostname_of(draft, *copy);
    if (is_mirror_of_restored(draft, *copy))
      result.warnings.push_back(place + " was a mirror, and may be newer than the restored data");
    if (copy->state != CopyState::kBound) continue;
    if (copy->is_disputed)
      result.warnings.push_back(place + " is not the copy that the backup knows; its tasks wait");
    else if (is_lost(draft, *copy))
      result.warnings.push_back(place + " has not been found or restored; its tasks wait");
  }
  return result;
}

}  // namespace es::orchestrator
