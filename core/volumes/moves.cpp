#include "core/volumes/moves.h"

#include <algorithm>
#include <ranges>
#include <tuple>

#include "core/state/reservations.h"
#include "core/state/volume_bindings.h"
#include "core/volumes/mount_index.h"

namespace es::volumes {
namespace {

using state::Ref;

// Prefers a node that has most of the data already. Among equal ones, the scheduler chooses.
NodeId choose_new_owner(const state::Draft& draft, const state::Liveness& liveness,
                        const VolumeCopies& copies, const std::map<NodeId, uint32_t>& failures) {
  const OwnerCheck owners(draft, liveness, copies);
  std::map<std::pair<uint32_t, bool>, std::vector<NodeId>> ranked;
  std::vector<Ref<Node>> nodes = draft.nodes();
  std::ranges::sort(nodes, {}, [](const Ref<Node>& node) { return node->meta.created_index; });
  for (const Ref<Node>& node : nodes) {
    if (!why_not_owner(draft, liveness, copies, owners, *node).empty()) continue;
    ranked[{failures.contains(node->id) ? failures.at(node->id) : 0,
            copies.front()->mirror_on(node->id) == nullptr}]
        .push_back(node->id);
  }
  return ranked.empty() ? NodeId() : owners.best_of(ranked.begin()->second);
}

bool awaits_drain(const VolumeCopy& copy) {
  return copy.state == CopyState::kBound && !copy.move && copy.move_error.empty();
}

// The largest tasks choose first, as with the scheduler.
VolumeCopies copies_to_drain(const state::Draft& draft, NodeId node) {
  std::multimap<int64_t, Ref<VolumeCopy>, std::greater<>> sorted;
  for (const Ref<VolumeCopy>& copy : draft.copies_on(node)) {
    if (!awaits_drain(*copy)) continue;
    int64_t bytes = 0;
    for (const Ref<Task>& task : state::tasks_using(draft, *copy))
      bytes = std::max(bytes, state::expected_memory_bytes(*task, draft.cluster().get()));
    sorted.emplace(bytes, copy);
  }
  return std::ranges::to<VolumeCopies>(std::views::values(sorted));
}

}  // namespace

VolumeCopies mounted_together(const state::Draft& draft, const Ref<VolumeCopy>& copy) {
  return MountIndex(draft).group_of(copy);
}

bool fits_one_pass(const VolumeCopies& group) {
  const auto named = std::ranges::count_if(
      group, [](const Ref<VolumeCopy>& one) { return !owner_of_kept_volume(one->name); });
  return static_cast<size_t>(named) <= kMaxVolumesPerMove && group.size() <= kMaxVolumesPerPass;
}

std::string why_not_mirror(const state::Draft& draft, const state::Liveness& liveness,
                           const VolumeCopy& copy, const Node& node) {
  if (liveness.of(node.id) == NodeState::kDown) return "is down";
  if (liveness.of(node.id) != NodeState::kReady) return "is not ready";
  if (node.spec.availability == NodeAvailability::kDrain) return "is drained";
  if (!state::runs_tasks(node)) return "runs no tasks";
  if (const DiskFault fault = node.description.board.disk_fault; fault != DiskFault::kNone)
    return std::string("has a disk that ") + disk_fault_text(fault);
  if (state::copy_on(draft, copy.name, node.id)) return "has a volume " + copy.name + " already";
  return {};
}

std::string why_not_owner(const state::Draft& draft, const state::Liveness& liveness,
                          const VolumeCopies& copies, const OwnerCheck& owners, const Node& node) {
  for (const Ref<VolumeCopy>& copy : copies) {
    if (std::string why = why_not_mirror(draft, liveness, *copy, node); !why.empty()) return why;
  }
  return owners.why_ineligible(node.id);
}

Status check_no_host_path(const VolumeCopies& copies) {
  for (const Ref<VolumeCopy>& copy : copies) {
    if (!copy->is_host_path()) continue;
    return precondition(
        copy->title() + " ties the same task to " + copy->hostname +
        "; stop its service, copy it yourself, and then run `edgeswarm volume abandon " +
        copy->name + "`");
  }
  return {};
}

Status check_movable(const state::Draft& draft, const state::Liveness& liveness,
                     const VolumeCopies& copies) {
  ES_CHECK(check_no_host_path(copies));
  for (const Ref<VolumeCopy>& copy : copies) {
    const auto refuse = [&](const std::string& why) {
      return precondition("volume " + copy->name + " " + why);
    };
    const Ref<Node> owner = draft.node(copy->node_id);
    const std::string where = "is on " + state::hostname_of(draft, *copy) + ", which ";
    if (!owner || liveness.of(owner->id) != NodeState::kReady) {
      return refuse(where + (owner ? "is not ready" : "was removed") + "; bring it back" +
                    (state::newest_mirror(*copy) != nullptr
                         ? ", or run `edgeswarm volume promote " + copy->name + "`"
                         : ""));
    }
    if (copy->has_options)
      return refuse("has driver options, so it cannot move; copy its files yourself");
    if (copy->fault != DiskFault::kNone)
      return refuse(where + "has a failed disk; use `edgeswarm volume promote " + copy->name + "`");
    if (!copy->replacement.empty()) return refuse("is being restored; try again afterwards");
    if (copy->is_absent()) return refuse("is missing on its node; connect its disk");
    if (!copy->exists()) return refuse("is still being created; try again in a moment");
    if (copy->move)
      return refuse("is already moving to " + state::hostname_of(draft, copy->move->to));
    if (!fits_one_pass(copies))
      return refuse("is mounted together with too many others; at most " +
                    std::to_string(kMaxVolumesPerMove) + " volumes can move at once");
    for (const Ref<Task>& task : state::tasks_using(draft, *copy)) {
      const Ref<Service> service = draft.service(task->service_id);
      if (service && (service->spec.mode.global || service->spec.mode.global_job) &&
          owner->spec.availability != NodeAvailability::kDrain)
        return refuse("is mounted by the global service " + service->spec.name +
                      ", whose task cannot follow it; drain its node instead");
    }
  }
  return {};
}

std::vector<VolumeMirror> promotable_mirrors(const state::Draft& draft,
                                             const state::Liveness& liveness,
                                             const VolumeCopy& copy) {
  std::vector<VolumeMirror> found(copy.mirrors.rbegin(), copy.mirrors.rend());
  std::erase_if(found, [&](const VolumeMirror& one) {
    return !one.is_complete || one.is_discarded || !draft.node(one.node_id) ||
           liveness.of(one.node_id) != NodeState::kReady;
  });
  std::ranges::stable_sort(found, std::greater(), [&](const VolumeMirror& one) {
    return std::tuple(-one.age_at_loss.value_or(Duration{INT64_MAX}).ns, one.lineage.stamp,
                      !state::copy_on(draft, copy.name, one.node_id));
  });
  return found;
}

void add_mirror(VolumeCopy& copy, NodeId node, Prng& prng) {
  if (copy.mirror_on(node) != nullptr) return;
  if (copy.is_mirrored() && state::newest_mirror(copy)) ++copy.mirror->requested_comparisons;
  // Its node sets a mirror aside that the cluster has forgotten.
  if (copy.mirrors.size() >= kMaxMirrorsPerCopy) {
    const auto discarded = std::ranges::find(copy.mirrors, true, &VolumeMirror::is_discarded);
    copy.mirrors.erase(discarded == copy.mirrors.end() ? discarded - 1 : discarded);
  }
  copy.mirrors.push_back({VolumeMirrorId::draw(prng), node});
}

void start_move(state::Draft& draft, const VolumeCopies& copies, NodeId to, bool is_drain,
                Prng& prng) {
  const VolumeMove move{VolumeMoveId::draw(prng), to, MovePhase::kCopying, is_drain};
  for (const Ref<VolumeCopy>& known : copies) {
    VolumeCopy copy = *known;
    copy.move = move;
    copy.move_error.clear();
    copy.move_failed_on = {};
    add_mirror(copy, to, prng);
    draft.put(std::move(copy));
  }
}

void start_drain(state::Draft& draft, const state::Liveness& liveness, NodeId id, Prng& prng,
                 const std::map<NodeId, uint32_t>& failures) {
  const Ref<Node> node = draft.node(id);
  if (!node || node->spec.availability != NodeAvailability::kDrain) return;
  MountIndex mounts(draft);
  for (const Ref<VolumeCopy>& listed : copies_to_drain(draft, id)) {
    const Ref<VolumeCopy> copy = draft.find<VolumeCopy>(listed->id);
    if (!awaits_drain(*copy)) continue;
    const VolumeCopies copies = mounts.group_of(copy);
    if (!check_movable(draft, liveness, copies).ok()) continue;
    if (const NodeId to = choose_new_owner(draft, liveness, copies, failures); !to.empty())
      start_move(draft, copies, to, true, prng);
  }
}

VolumeCopies copies_of_move(const state::Draft& draft, const VolumeCopy& copy) {
  VolumeCopies copies = draft.copies_on(copy.node_id);
  std::erase_if(copies,
                [&](const auto& one) { return !one->move || one->move->id != copy.move->id; });
  return copies;
}

void abort_move(state::Draft& draft, const VolumeCopies& copies, const std::string& error,
                NodeId failed_on) {
  for (const Ref<VolumeCopy>& known : copies) {
    VolumeCopy copy = *known;
    copy.move.reset();
    copy.move_error = error;
    copy.move_failed_on = failed_on;
    draft.put(std::move(copy));
  }
}

}  // namespace es::volumes
