#include "core/node/leader/succession.h"

#include <algorithm>
#include <utility>

#include "core/model/manager_policy.h"
#include "core/orchestrator/commands/size.h"
#include "core/orchestrator/node_names.h"
#include "core/state/device_bindings.h"

namespace es::node {

namespace {

// A manager of a locked cluster looks down while it waits for its key. A node that has not reported
// since a restore is left to `restore`, which also brings its data back.
bool may_be_succeeded(const Cluster& cluster, const Node& node) {
  return !node.is_unconfirmed && !(cluster.spec.auto_lock && node.manager);
}

void pass_backups_on(state::Draft& draft, NodeId from, NodeId to) {
  Cluster cluster = *draft.cluster();
  if (!cluster.backup || cluster.backup->spec.node != from) return;
  cluster.backup->spec.node = to;
  draft.put(std::move(cluster));
}

void succeed(state::Draft& draft, Node old, Node spare) {
  for (const auto& [key, value] : old.spec.labels) {
    if (key != kManagerCandidateLabel) spare.spec.labels.emplace(key, value);
  }
  if (spare.spec.name.empty()) spare.spec.name = old.spec.name;
  old.spec.name.clear();
  if (!orchestrator::checked_size(spare).ok()) return;
  // A cluster that keeps a number of managers changes the roles by its own rules.
  if (spare.spec.role == NodeRole::kManager &&
      manager_policy_of(draft.cluster()->spec.labels).count == 0)
    old.spec.role = NodeRole::kWorker;
  if (old.description.wanted_name.empty()) orchestrator::add_name_suffix(draft, old);
  spare.description.hostname = std::exchange(spare.description.wanted_name, {});
  old.is_succeeded = true;
  old.is_spare = spare.is_spare = false;
  state::change_device_bindings(draft, old.id,
                                [&](DeviceBinding& binding) { binding.node_id = spare.id; });
  pass_backups_on(draft, old.id, spare.id);
  draft.put(std::move(old));
  draft.put(std::move(spare));
}

}  // namespace

void Succession::mark_dirty(const state::Tables& tables) {
  is_dirty_ = is_dirty_ || !down_since_.empty() ||
              std::ranges::any_of(tables.rows<Node>(),
                                  [](const auto& row) { return row.second->is_spare; });
}

void Succession::process(Instant now, state::Draft& draft, const state::Liveness& liveness) {
  if (!has_work(now)) return;
  is_dirty_ = false;
  next_deadline_ = kNever;
  const std::map<NodeId, Instant> earlier_since = std::exchange(down_since_, {});
  const Duration delay = manager_policy_of(draft.cluster()->spec.labels).replace_delay;
  for (const state::Ref<Node>& spare : draft.nodes()) {
    if (!spare->is_spare || liveness.of(spare->id) != NodeState::kReady) continue;
    const state::Ref<Node> old =
        orchestrator::holder_of_name(draft, spare->description.wanted_name, spare->id);
    if (!old || liveness.of(old->id) != NodeState::kDown ||
        !may_be_succeeded(*draft.cluster(), *old))
      continue;
    const auto known = earlier_since.find(old->id);
    const Instant since = down_since_[old->id] = known == earlier_since.end() ? now : known->second;
    if (now >= since + delay)
      succeed(draft, *old, *spare);
    else
      next_deadline_ = earlier(next_deadline_, since + delay);
  }
}

}  // namespace es::node
