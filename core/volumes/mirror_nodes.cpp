#include "core/volumes/mirror_nodes.h"

#include <algorithm>
#include <tuple>

#include "core/state/volume_bindings.h"
#include "core/volumes/moves.h"

namespace es::volumes {
namespace {

using state::Ref;

// The mirrors of a group follow those of its first volume, as far as they can. Returns true if that
// leads the copy's mirror to another node than this.
bool belongs_elsewhere(const state::Round& round, Lookups& lookups, const VolumeCopy& copy,
                       NodeId node) {
  const Ref<VolumeCopy> first = state::copy_on(round.draft, copy.group, copy.node_id);
  if (!first || first->id == copy.id || first->mirror_on(node) != nullptr) return false;
  return std::ranges::any_of(first->mirrors, [&](const VolumeMirror& one) {
    const Ref<Node> other = round.draft.node(one.node_id);
    return other && !one.is_discarded && lookups.mirror_check(copy).allows(*other) &&
           why_not_mirror(round.draft, round.liveness, copy, *other).empty();
  });
}

// A failover needs its mirror on a node that could run the volume's tasks. Returns true if this node
// could not, but another one could.
bool disarms_failover(const state::Round& round, Lookups& lookups, const VolumeCopy& copy,
                      NodeId node) {
  if (!copy.wants_failover() || copy.state != CopyState::kBound || copy.move ||
      copy.failover.state == FailoverState::kArmed || round.liveness.of(node) != NodeState::kReady)
    return false;
  const VolumeCopies group = lookups.group_of(round.draft.find<VolumeCopy>(copy.id));
  const OwnerCheck owners = lookups.owner_check(group);
  const auto could_own = [&](const Ref<Node>& one) {
    return lookups.mirror_check(copy).allows(*one) &&
           why_not_owner(round.draft, round.liveness, group, owners, *one).empty();
  };
  return !could_own(round.draft.node(node)) && std::ranges::any_of(round.draft.nodes(), could_own);
}

// Returns false if the mirror needs a replacement.
bool is_useful(state::Round& round, Lookups& lookups, const VolumeCopy& copy,
               const VolumeMirror& mirror) {
  const Ref<Node> node = round.draft.node(mirror.node_id);
  const Ref<VolumeCopy> other = state::copy_on(round.draft, copy.name, mirror.node_id);
  if (mirror.is_discarded || mirror.has_disk_fault ||
      belongs_elsewhere(round, lookups, copy, node->id) ||
      node->spec.availability == NodeAvailability::kDrain ||
      (other && other->state != CopyState::kAbandoned) ||
      disarms_failover(round, lookups, copy, node->id))
    return false;
  if (round.liveness.of(node->id) != NodeState::kDown) return true;
  const Instant deadline = round.down_since(node->id) + kMirrorReplaceDelay;
  if (round.now >= deadline || !mirror.is_complete) return false;
  round.wake_at(deadline);
  return true;
}

// Only a first pass shows whether a volume fits on a disk. If it does not, another node gets its turn at
// once, unless old copies are about to give way.
bool is_stuck(const state::Round& round, const VolumeMirror& mirror) {
  return mirror.is_failing ||
         (mirror.lacks_room && !mirror.is_complete &&
          std::ranges::none_of(round.draft.copies_on(mirror.node_id), &VolumeCopy::is_discarded));
}

// The tasks stay where a promotion starts them, so the scheduler chooses among the nodes that suit best.
// Of equal nodes, the one with the fewest mirrors wins. Returns an empty ID if no node can keep one.
NodeId choose_mirror_node(const state::Round& round, Lookups& lookups,
                          const Ref<VolumeCopy>& copy) {
  const MirrorCheck mirrors = lookups.mirror_check(*copy);
  std::vector<Ref<Node>> nodes = round.draft.nodes();
  std::erase_if(nodes, [&](const Ref<Node>& node) {
    return !why_not_mirror(round.draft, round.liveness, *copy, *node).empty() ||
           copy->mirror_on(node->id) != nullptr || !mirrors.allows(*node) ||
           belongs_elsewhere(round, lookups, *copy, node->id);
  });
  if (nodes.size() <= 1) return nodes.empty() ? NodeId() : nodes.front()->id;
  const VolumeCopies group = lookups.group_of(copy);
  const OwnerCheck owners = lookups.owner_check(group);
  const auto faults_of = [&](const Node& node) {
    const bool can_own = why_not_owner(round.draft, round.liveness, group, owners, node).empty();
    // After a promotion, volumes that are mounted together must be on one node again.
    return std::tuple(
        std::ranges::none_of(group, [&](const auto& one) { return one->mirror_on(node.id); }),
        !can_own && copy->wants_failover(),
        round.liveness.is_disk_low(node.id) || node.description.board.lacks_room, !can_own,
        copy->failed_over && copy->failed_over->hostname == node.description.hostname);
  };
  std::vector<std::tuple<decltype(faults_of(Node())), size_t, uint64_t, NodeId>> ranked;
  ranked.reserve(nodes.size());
  for (const Ref<Node>& node : nodes)
    ranked.emplace_back(faults_of(*node), round.draft.base().copies_mirrored_on(node->id).size(),
                        node->meta.created_index, node->id);
  std::ranges::sort(ranked);
  std::vector<NodeId> best;
  for (const auto& [faults, count, age, id] : ranked) {
    if (faults == std::get<0>(ranked.front())) best.push_back(id);
  }
  return owners.best_of(best);
}

// A complete mirror is discarded only if another complete one is left, or none is wanted.
void place_mirrors(state::Round& round, Lookups& lookups, const Ref<VolumeCopy>& known,
                   VolumeCopy& copy) {
  const bool is_wanted =
      copy.is_mirrored() && !copy.has_options && copy.state != CopyState::kExempt;
  const MirrorCheck allowed = lookups.mirror_check(copy);
  const auto is_target = [&](const VolumeMirror& one) {
    return copy.move && copy.move->to == one.node_id;
  };
  VolumeMirror best;
  for (VolumeMirror& mirror : copy.mirrors) {
    if (!is_target(mirror) && !allowed.allows(*round.draft.node(mirror.node_id)))
      mirror.is_discarded = true;
    if (is_wanted && is_useful(round, lookups, copy, mirror) && !is_stuck(round, mirror) &&
        (best.id.empty() || (mirror.is_complete && !best.is_complete)))
      best = mirror;
  }
  // The copy of a former owner is complete, but may be weeks old until its first pass.
  const bool is_replaced = best.is_complete && round.liveness.mirror_time(best.node_id, best.id);
  // A failing one stays until then, too, so that its node is not chosen again.
  size_t failing = 0;
  for (VolumeMirror& mirror : copy.mirrors) {
    const bool is_failing = is_stuck(round, mirror) && is_useful(round, lookups, copy, mirror);
    const bool is_kept = mirror.id == best.id || is_target(mirror) ||
                         awaits_comparison(round, copy, mirror) ||
                         (is_wanted && (mirror.is_complete || is_failing) && !is_replaced);
    mirror.is_discarded = mirror.is_discarded || !is_kept;
    failing += is_failing;
  }
  if (!is_wanted || !best.id.empty() || failing + 1 >= kMaxMirrorsPerCopy) return;
  // A mirror that would be discarded at once must not be made.
  const NodeId node = choose_mirror_node(round, lookups, known);
  if (!node.empty() && !(failing > 0 && disarms_failover(round, lookups, copy, node)))
    add_mirror(copy, node, round.prng);
}

}  // namespace

bool awaits_comparison(const state::Round& round, const VolumeCopy& copy, const VolumeMirror& one) {
  return copy.is_mirrored() && one.is_complete && !one.is_discarded && !one.is_failing &&
         !one.has_disk_fault && !is_node_lost(round, one.node_id) &&
         one.findings.comparison < copy.mirror->requested_comparisons;
}

void reconcile_mirrors(state::Round& round, Lookups& lookups, const Ref<VolumeCopy>& known) {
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
    place_mirrors(round, lookups, known, copy);
  }
  if (copy != *known) round.draft.put(std::move(copy));
}

}  // namespace es::volumes
