#include "core/orchestrator/commands/restore.h"

#include <algorithm>
#include <utility>

#include "core/base/ascii.h"
#include "core/base/utf8.h"
#include "core/model/manager_policy.h"
#include "core/orchestrator/commands/size.h"
#include "core/orchestrator/commands/validate.h"
#include "core/orchestrator/node_names.h"
#include "core/state/volume_bindings.h"
#include "core/volumes/in_place.h"
#include "core/volumes/restore_target.h"
#include "core/volumes/rivals.h"
#include "core/volumes/transitions.h"

namespace es::orchestrator {
namespace {

constexpr size_t kMaxRestoreWarnings = 32;

// Returns the row of the copy that a user has given up for the data of a backup.
Result<state::Ref<VolumeCopy>> given_up_copy(const RestoreVolume& command,
                                             const state::Draft& draft,
                                             const state::Liveness& liveness) {
  const state::Ref<VolumeCopy> copy = state::copy_on(draft, command.name, command.from);
  if (!copy || copy->state == CopyState::kAbandoned || copy->state == CopyState::kExempt)
    return conflict("the cluster no longer expects it there");
  if (!volumes::is_lost(draft, *copy) && liveness.of(copy->node_id) == NodeState::kReady)
    return conflict("its node has returned");
  return copy;
}

// No inventory lists host directories, so the row of the lost one passes to the node that has the files.
Result<CommandResult> restore_directory(const RestoreVolume& command, state::Draft& draft,
                                        const CommandContext& context) {
  ES_TRY(const state::Ref<VolumeCopy> lost,
         command.is_requested ? given_up_copy(command, draft, context.liveness)
                              : volumes::lost_copy(draft, command.name, command.from));
  const state::Ref<Node> node = draft.node(command.to);
  if (!node || (command.to != command.from && state::copy_on(draft, command.name, command.to)))
    return conflict("that node is gone, or has such a directory of its own");
  volumes::fence_users(draft, *lost);
  if (command.is_requested) volumes::move_in_place_stacks_to_namesake(draft, *lost, *node);
  VolumeCopy copy = *lost;
  copy.node_id = node->id;
  copy.hostname = node->description.hostname;
  copy.presence = CopyPresence::kPresent;
  copy.is_provisional = !command.is_requested;
  if (volumes::knows_lineage(draft)) copy.lineage = snapshot_of(lineage_of(*lost), 0);
  draft.put(copy);
  return CommandResult{copy.id.to_string(), {}};
}

// Returns true if a board has returned with newer data, for which the import has been set aside already.
bool has_import_lost(const RestoreVolume& command, const state::Draft& draft) {
  return !state::copy_on(draft, command.name, command.from) &&
         std::ranges::any_of(draft.copies_on(command.to), [&](const state::Ref<VolumeCopy>& copy) {
           return copy->set_aside && copy->set_aside->verdict &&
                  copy->set_aside->original_name == command.name;
         });
}

}  // namespace

// Anybody with the worker token can choose a name, so a name never brings the role of a manager.
Result<CommandResult> replace_lost_node(const ReplaceLostNode& command, state::Draft& draft) {
  const state::Ref<Node> found = draft.cluster()->restored_at == WallTime{}
                                     ? nullptr
                                     : volumes::replacement_of(draft, command.lost, command.name);
  if (!found) return not_found("no board has joined under the name " + shortened(command.name));
  Node node = *found;
  for (const auto& [key, value] : command.labels) {
    if (key != kManagerCandidateLabel) node.spec.labels.emplace(key, value);
  }
  ES_CHECK(validate(node.spec));
  ES_CHECK(checked_size(node));
  const state::Ref<Node> holder = holder_of_name(draft, command.name, node.id);
  if (holder && holder->id == command.lost) {
    Node lost = *holder;
    if (equal_ignoring_case(lost.spec.name, command.name)) lost.spec.name.clear();
    add_name_suffix(draft, lost);
    draft.put(std::move(lost));
  }
  if (!node.description.wanted_name.empty() && !holder_of_name(draft, command.name, node.id))
    node.description.hostname = std::exchange(node.description.wanted_name, {});
  if (node != *found) draft.put(std::move(node));
  volumes::move_in_place_stacks(draft, command.lost, found->id);
  return CommandResult{found->id.to_string(), {}};
}

Result<CommandResult> restore_volume(const RestoreVolume& command, state::Draft& draft,
                                     const CommandContext& context) {
  if (command.name.starts_with('/')) return restore_directory(command, draft, context);
  const state::Ref<VolumeCopy> imported = state::copy_on(draft, command.name, command.to);
  if (!imported && has_import_lost(command, draft))
    return conflict("another copy has taken its place");
  // An inventory from before the import would delete a record that is bound too early.
  if (!imported || !imported->exists())
    return not_found("volume " + command.name + " has not been reported by its new node");
  if (imported->state == CopyState::kAbandoned || imported->state == CopyState::kExempt)
    return conflict("another copy has taken its place");
  VolumeCopy copy = *imported;
  copy.is_provisional = !command.is_requested;
  if (command.is_requested ||
      (command.to != command.from && state::copy_on(draft, command.name, command.from))) {
    const auto found = command.is_requested ? given_up_copy(command, draft, context.liveness)
                                            : volumes::lost_copy(draft, command.name, command.from);
    // A board has returned with the data during the import. Under its name, a task could open that.
    if (!found.ok() && !command.is_requested && imported->state == CopyState::kUnbound &&
        draft.cluster()->restored_at != WallTime{}) {
      volumes::abandon_copy(draft, *imported, {SetAsideReason::kRestored, command.name});
      return CommandResult{copy.id.to_string(), {found.error().message}};
    }
    ES_TRY(const state::Ref<VolumeCopy> lost, found);
    if (lost->id == copy.id || (command.is_requested && volumes::split_brain_rival(draft, *lost)))
      return conflict("another board has a copy; see `edgeswarm status`");
    // Only a user's choice holds whatever the old board brings. Otherwise, the records decide.
    if (command.is_requested) {
      volumes::abandon_copy(draft, *lost, {SetAsideReason::kReplaced, lost->name});
      if (const state::Ref<Node> node = draft.node(command.to))
        volumes::move_in_place_stacks_to_namesake(draft, *lost, *node);
    } else {
      volumes::fence_users(draft, *lost);
      draft.remove<VolumeCopy>(lost->id);
    }
    if (lost->state == CopyState::kBound) volumes::mark_bound(copy, lost->claims);
    if (lost->mirror) copy.mirror = lost->mirror;
    copy.service_mirror = lost->service_mirror;
  }
  draft.put(copy);
  return CommandResult{copy.id.to_string(), {}};
}

Result<CommandResult> finish_restore(state::Draft& draft) {
  Cluster cluster = *draft.cluster();
  CommandResult result{cluster.id.to_string(), {}};
  const WallTime restored_at = cluster.restored_at;
  cluster.is_restoring = false;
  draft.put(std::move(cluster));
  for (const state::Ref<VolumeCopy>& copy : draft.all<VolumeCopy>()) {
    if (result.warnings.size() == kMaxRestoreWarnings) break;
    const std::string place = copy->title() + " on " + state::hostname_of(draft, *copy);
    if (copy->is_old_copy(SetAsideReason::kFormerMirror) && copy->meta.created_at >= restored_at)
      result.warnings.push_back(place + " was a mirror, and may be newer than the restored data");
    if (copy->state != CopyState::kBound) continue;
    if (volumes::split_brain_rival(draft, *copy))
      result.warnings.push_back(place + " has diverged from another copy; its tasks wait");
    else if (volumes::is_lost(draft, *copy))
      result.warnings.push_back(place + " has not been found or restored; its tasks wait");
  }
  return result;
}

}  // namespace es::orchestrator
