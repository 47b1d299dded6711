#include "core/volumes/restore_target.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "core/base/amount.h"
#include "core/base/ascii.h"
#include "core/base/text.h"
#include "core/state/volume_bindings.h"
#include "core/volumes/comparison.h"
#include "core/volumes/in_place.h"
#include "core/volumes/moves.h"
#include "core/volumes/rivals.h"

namespace es::volumes {
namespace {

constexpr size_t kMaxNodesInWaitReason = 4;

bool is_gone(const state::Draft& draft, const RestoreRequest& request, const VolumeCopy& copy) {
  return is_lost(draft, copy) || (request.is_requested && !request.disks.contains(copy.node_id));
}

// A node counts as ready if it has reported since the restore began.
state::Liveness confirmed_nodes(const state::Draft& draft) {
  state::Liveness liveness;
  for (const state::Ref<Node>& node : draft.nodes()) {
    if (!node->is_unconfirmed) liveness.set(node->id, NodeState::kReady);
  }
  return liveness;
}

// Returns the copy on which the first run of a restore finds the data that was saved under this name.
state::Ref<VolumeCopy> present_copy(const state::Draft& draft, const std::string& name,
                                    const Lineage& saved) {
  for (const state::Ref<VolumeCopy>& copy : draft.copies_named(name)) {
    if (copy->is_provisional && !is_lost(draft, *copy) && lineage_of(*copy).data == saved.data &&
        !split_brain_rival(draft, *copy))
      return copy;
  }
  return nullptr;
}

// Returns the step for a volume that a board has, if that is this restore's own import, or is older than
// the backup.
std::optional<RestoreTarget> target_with_copy(const state::Draft& draft,
                                              const RestoreRequest& request) {
  const auto saved = request.saved.find(request.name);
  const auto own =
      saved == request.saved.end() ? nullptr : present_copy(draft, request.name, saved->second);
  if (!own) return std::nullopt;
  if (own->lineage == saved->second) return RestoreTarget{own->node_id, {}, RestoreStep::kNone};
  LineageVerdict verdict;
  for (const auto& [name, lineage] : request.saved) {
    if (const auto member = present_copy(draft, name, lineage))
      verdict = combine(verdict, compare(lineage_of(*member), lineage));
  }
  if (verdict.kinship != Kinship::kAncestor || !draft.cluster()->is_restoring || own->has_options)
    return std::nullopt;
  return RestoreTarget{own->node_id, {}, RestoreStep::kReplace};
}

// Returns the node whose mirrors are newer than the backup, and can serve the tasks; empty if there is
// none. Errors: kConflict if a mirror may be newer, and the user must decide.
Result<NodeId> newer_mirror(const state::Draft& draft, const RestoreRequest& request,
                            const state::Ref<VolumeCopy>& copy) {
  const VolumeCopies group = mounted_together(draft, copy);
  const state::Liveness confirmed = confirmed_nodes(draft);
  const std::vector<VolumeMirror> mirrors = promotable_mirrors(draft, confirmed, *copy);
  for (const VolumeMirror& mirror : mirrors) {
    LineageVerdict verdict;
    bool has_group = true;
    for (const state::Ref<VolumeCopy>& member : group) {
      const VolumeMirror* const beside = member->mirror_on(mirror.node_id);
      const auto saved = request.saved.find(member->name);
      has_group = has_group && beside != nullptr && beside->is_complete &&
                  !state::copy_on(draft, member->name, mirror.node_id);
      if (beside != nullptr && saved != request.saved.end())
        verdict = combine(verdict, compare(beside->lineage, saved->second));
    }
    // A backup reads the stamp before the files, so a mirror with the same stamp has nothing newer.
    if (verdict.kinship == Kinship::kAncestor || verdict.rule == LineageRule::kEqualStamps)
      continue;
    if (verdict.kinship == Kinship::kDescendant && has_group && &mirror == mirrors.data() &&
        OwnerCheck(draft, confirmed, group).why_ineligible(mirror.node_id).empty())
      return mirror.node_id;
    return conflict(state::hostname_of(draft, mirror.node_id) +
                    " has a mirror that may be newer; to use it, run `edgeswarm volume promote " +
                    copy->name + "`");
  }
  return NodeId();
}

// Returns true if an earlier volume of the group has got the backup's data. Its stamp has then decided
// against the mirrors, and the other volumes have none.
bool has_begun_group(const state::Draft& draft, const RestoreRequest& request) {
  return std::ranges::any_of(request.saved, [&](const auto& saved) {
    const auto member = present_copy(draft, saved.first, saved.second);
    return member && member->lineage == saved.second;
  });
}

// Returns true if an interrupted restore has imported this data on the manager. An import of the same
// name may also be that of another replica, whose board has returned meanwhile.
bool is_imported_on_manager(const state::Draft& draft, const RestoreRequest& request) {
  const state::Ref<VolumeCopy> copy = state::copy_on(draft, request.name, request.manager);
  const state::Ref<Node> manager = draft.node(request.manager);
  const auto saved = request.saved.find(request.name);
  return copy && manager && copy->state == CopyState::kUnbound &&
         copy->meta.created_index >= manager->meta.created_index &&
         (copy->lineage.data == 0 || saved == request.saved.end() ||
          copy->lineage.data == saved->second.data);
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
      if (copy->node_id == request.from && is_gone(draft, request, *copy)) names.insert(copy->name);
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
    if ((node != request_.from || request_.is_requested) &&
        state::copy_on(draft_, request_.name, node))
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
    if (!is_gone(draft, request, *other))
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

Result<state::Ref<VolumeCopy>> lost_copy(const state::Draft& draft, const std::string& name,
                                         NodeId node) {
  if (draft.cluster()->restored_at == WallTime{} && !draft.cluster()->is_restoring)
    return conflict("no restore is in progress");
  const state::Ref<VolumeCopy> copy = state::copy_on(draft, name, node);
  if (!copy || copy->state == CopyState::kAbandoned) {
    for (const state::Ref<VolumeCopy>& other : draft.copies_named(name)) {
      if (other->state == CopyState::kBound)
        return conflict(state::hostname_of(draft, *other) + " has a newer copy");
    }
    return conflict("the cluster no longer expects it there");
  }
  if (!is_lost(draft, *copy)) return conflict("that board still has it");
  if (const state::Ref<VolumeCopy> rival = split_brain_rival(draft, *copy))
    return conflict(state::hostname_of(draft, *rival) + " has a copy that may be newer");
  return copy;
}

Result<RestoreTarget> restore_target(const state::Draft& draft, const RestoreRequest& request) {
  if (request.is_requested) {
    const state::Ref<VolumeCopy> copy = state::copy_on(draft, request.name, request.from);
    if (!copy || !is_gone(draft, request, *copy)) return conflict("its node is not lost");
    state::Draft moved = draft;
    for (const state::Ref<Node>& node : draft.nodes()) {
      if (request.disks.contains(node->id)) move_in_place_stacks_to_namesake(moved, *copy, *node);
    }
    return target_of_bound(moved, request, copy, nullptr);
  }
  const bool is_first_run = draft.cluster()->is_restoring;
  if (const auto settled = target_with_copy(draft, request)) return *settled;
  const state::Ref<Node> replacement = replacement_of(draft, request.from, request.from_name);
  // A state from a damaged disk may be older than its volumes, and `node rm` forgets unbound ones.
  if (draft.copies_named(request.name).empty() && (is_first_run || replacement))
    return target_of_unbound(draft, request, nullptr, replacement.get());
  ES_TRY(const state::Ref<VolumeCopy> copy, lost_copy(draft, request.name, request.from));
  if (copy->state != CopyState::kBound) {
    if (!is_first_run && !replacement) return conflict("no task needs it");
    return target_of_unbound(draft, request, copy.get(), replacement.get());
  }
  if (!has_begun_group(draft, request)) {
    ES_TRY(const NodeId holder, newer_mirror(draft, request, copy));
    if (!holder.empty()) return RestoreTarget{holder, {}, RestoreStep::kPromote};
  }
  // After the first run, a task or a user may have made an empty one.
  if (is_first_run && is_imported_on_manager(draft, request)) return RestoreTarget{request.manager};
  return target_of_bound(draft, request, copy, replacement.get());
}

}  // namespace es::volumes
