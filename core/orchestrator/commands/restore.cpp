#include "core/orchestrator/commands/restore.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "core/base/amount.h"
#include "core/base/ascii.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/model/manager_policy.h"
#include "core/orchestrator/commands/size.h"
#include "core/orchestrator/commands/validate.h"
#include "core/orchestrator/node_names.h"
#include "core/orchestrator/owner_check.h"
#include "core/orchestrator/volume_disputes.h"
#include "core/orchestrator/volume_moves.h"
#include "core/state/volume_bindings.h"

namespace es::orchestrator {
namespace {

constexpr size_t kMaxRestoreWarnings = 32;
constexpr size_t kMaxNodesInWaitReason = 4;

// Returns the record that the backup's data may replace. Errors: kConflict with the reason.
Result<state::Ref<VolumeCopy>> lost_copy(const state::Draft& draft, const std::string& name,
                                         NodeId node) {
  if (draft.cluster()->restored_at == WallTime{} && !draft.cluster()->is_restoring)
    return conflict("no restore is in progress");
  const state::Ref<VolumeCopy> copy = state::copy_on(draft, name, node);
  if (!copy || copy->state == CopyState::kAbandoned)
    return conflict("the cluster no longer expects it there");
  if (!is_lost(draft, *copy)) return conflict("that board still has it");
  for (const state::Ref<VolumeCopy>& other : draft.copies_named(name)) {
    if (other->is_disputed && copy->competes_with(*other))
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

// Returns the board that has joined since the restore under the name of a lost node; null if there is
// none. Two such boards are none, because either could be the wrong one.
state::Ref<Node> replacement_of(const state::Draft& draft, NodeId lost, const std::string& name) {
  if (const state::Ref<Node> old = draft.node(lost); old && !old->is_unconfirmed) return nullptr;
  std::vector<state::Ref<Node>> nodes = draft.nodes();
  std::erase_if(nodes, [&](const state::Ref<Node>& node) {
    return node->is_unconfirmed || node->is_joining ||
           node->meta.created_at < draft.cluster()->restored_at ||
           !equal_ignoring_case(node->description.board_hostname(), name);
  });
  return nodes.size() == 1 ? nodes.front() : nullptr;
}

// Returns the bound volumes that must be on one node with `copy`, which is the first of them.
VolumeCopies needed_together(const state::Draft& draft, const state::Ref<VolumeCopy>& copy) {
  VolumeCopies group{copy};
  for (size_t known = 0; std::exchange(known, group.size()) != group.size();) {
    const std::vector<VolumeClaim> claims = live_claims(draft, group);
    for (const state::Ref<VolumeCopy>& other : draft.all<VolumeCopy>()) {
      const auto is_claimed = [&](const VolumeClaim& claim) { return other->has_claim(claim); };
      if (other->state == CopyState::kBound && other->name != copy->name &&
          std::ranges::count(group, other) == 0 && std::ranges::any_of(claims, is_claimed))
        group.push_back(other);
    }
  }
  return group;
}

// Says why nodes cannot take some data of a backup.
class TargetCheck {
 public:
  TargetCheck(const state::Draft& draft, const RestoreRequest& request, const VolumeCopies& group)
      : draft_(draft), request_(request) {
    std::set<std::string> names{request.name};
    for (const state::Ref<VolumeCopy>& copy : group) {
      if (copy->node_id == request.from && is_lost(draft, *copy)) names.insert(copy->name);
    }
    for (const auto& [name, bytes] : request.size_bytes)
      size_bytes_ += names.contains(name) ? bytes : 0;
  }

  // Returns an empty text if the disk has at most the room `worst` left afterwards.
  std::string why_no_room(NodeId node, Room worst) const {
    const auto disk = request_.disks.find(node);
    if (disk == request_.disks.end()) return "does not answer";
    if (disk->second.room(size_bytes_) <= worst) return {};
    return "has no room for " + human_size(static_cast<uint64_t>(size_bytes_));
  }
  std::string why_not(NodeId node, Room worst) const {
    if (node != request_.from && state::copy_on(draft_, request_.name, node))
      return "has another volume of this name";
    return why_no_room(node, worst);
  }
  RestoreTarget target(NodeId node, const std::string& fault) const {
    if (fault.empty()) return {node};
    return {{}, state::hostname_of(draft_, node) + " " + fault};
  }

 private:
  const state::Draft& draft_;
  const RestoreRequest& request_;
  int64_t size_bytes_ = 0;  // of the volume, and of those that must follow it
};

// `copy` is null if the tables do not know the volume.
RestoreTarget target_of_unbound(const state::Draft& draft, const RestoreRequest& request,
                                const VolumeCopy* copy, const Node* replacement) {
  const TargetCheck check(draft, request, {});
  if (replacement != nullptr && !state::copy_on(draft, request.name, replacement->id))
    return check.target(replacement->id, check.why_no_room(replacement->id, Room::kLow));
  const state::Ref<Node> manager = draft.node(request.manager);
  const RestoreTarget target =
      check.target(request.manager, check.why_no_room(request.manager, Room::kEnough));
  const bool suits = copy == nullptr || (manager && suits_manager(draft, *copy, *manager));
  return suits ? target : RestoreTarget{{}, target.wait_reason};
}

// The board that has had the data, or has its name, may be as full as the old one was. Any other must
// keep enough room for its own.
RestoreTarget target_of_bound(const state::Draft& draft, const RestoreRequest& request,
                              const state::Ref<VolumeCopy>& copy, const Node* replacement) {
  const VolumeCopies group = needed_together(draft, copy);
  const TargetCheck check(draft, request, group);
  for (const state::Ref<VolumeCopy>& other : group) {
    if (!is_lost(draft, *other))
      return check.target(other->node_id, check.why_not(other->node_id, Room::kLow));
  }
  if (replacement != nullptr && check.why_not(replacement->id, Room::kLow).empty())
    return {replacement->id};
  const state::Liveness confirmed = confirmed_nodes(draft);
  const OwnerCheck owners(draft, confirmed, group);
  std::vector<state::Ref<Node>> nodes = draft.nodes();
  std::erase_if(nodes, [](const state::Ref<Node>& node) { return node->is_unconfirmed; });
  std::ranges::stable_sort(nodes, std::greater(), [&](const state::Ref<Node>& node) {
    return std::tuple(node->id == request.from, node.get() == replacement,
                      node->id == request.manager);
  });
  std::vector<std::string> reasons;
  for (const state::Ref<Node>& node : nodes) {
    std::string fault =
        check.why_not(node->id, node->id == request.from ? Room::kLow : Room::kEnough);
    if (fault.empty()) fault = owners.why_ineligible(node->id);
    if (fault.empty()) return {node->id};
    if (reasons.size() < kMaxNodesInWaitReason)
      reasons.push_back(check.target(node->id, fault).wait_reason);
  }
  return {{}, reasons.empty() ? "no node has reported" : joined_with(reasons, "; ")};
}

}  // namespace

Result<RestoreTarget> restore_target(const state::Draft& draft, const RestoreRequest& request) {
  const bool is_first_run = draft.cluster()->is_restoring;
  const state::Ref<Node> replacement = replacement_of(draft, request.from, request.from_name);
  // A state from a damaged disk may be older than its volumes, and `node rm` forgets unbound ones.
  if (draft.copies_named(request.name).empty() && (is_first_run || replacement))
    return target_of_unbound(draft, request, nullptr, replacement.get());
  ES_TRY(const state::Ref<VolumeCopy> copy, lost_copy(draft, request.name, request.from));
  if (copy->state != CopyState::kBound) {
    if (!is_first_run && !replacement) return conflict("no task needs it");
    return target_of_unbound(draft, request, copy.get(), replacement.get());
  }
  // An interrupted restore has imported it there. A copy that the node had before is in the backup's
  // tables, or disputed. After the first run, a task or a user may have made an empty one.
  const state::Ref<VolumeCopy> imported = state::copy_on(draft, request.name, request.manager);
  if (is_first_run && imported && imported->state == CopyState::kUnbound &&
      draft.node(request.manager) &&
      imported->meta.created_index >= draft.node(request.manager)->meta.created_index)
    return RestoreTarget{request.manager};
  return target_of_bound(draft, request, copy, replacement.get());
}

// Anybody with the worker token can choose a name, so a name never brings the role of a manager.
Result<CommandResult> replace_lost_node(const ReplaceLostNode& command, state::Draft& draft) {
  const state::Ref<Node> found = draft.cluster()->restored_at == WallTime{}
                                     ? nullptr
                                     : replacement_of(draft, command.lost, command.name);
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
  return CommandResult{found->id.to_string(), {}};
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
