#include "core/node/restore/restored_cluster.h"

#include <algorithm>
#include <utility>

#include "core/base/ascii.h"
#include "core/model/manager_policy.h"
#include "core/model/removed_nodes.h"
#include "core/node/manager/replica.h"
#include "core/node/membership/local_membership.h"
#include "core/orchestrator/channels.h"
#include "core/orchestrator/image_pins.h"
#include "core/orchestrator/node_names.h"
#include "core/orchestrator/survivors.h"
#include "core/wire/codec.h"

namespace es::node {

namespace {

// The cluster may have given out more Raft IDs after the backup, and none may be used twice.
constexpr uint64_t kSkippedRaftIds = 1'000;

// Returns the new manager as it is in the draft.
state::Ref<es::Node> replace_managers(state::Draft& draft, es::Node self, WallTime restored_at) {
  Cluster cluster = *draft.cluster();
  cluster.restored_at = restored_at;
  cluster.is_restoring = true;
  if (cluster.feature_level < kSlotVersionLevel) orchestrator::await_missing_pins(draft);
  cluster.feature_level = kFeatureLevel;
  cluster.upgrade = {};  // the boards may have carried out later orders
  cluster.reboot = {};
  const bool keeps_managers = manager_policy_of(cluster.spec.labels).count > 0;
  cluster.next_raft_id += kSkippedRaftIds;
  self.manager = ManagerInfo{cluster.next_raft_id++};
  draft.put(std::move(cluster));
  orchestrator::settle_channels(draft);
  for (const state::Ref<es::Node>& known : draft.nodes()) {
    es::Node node = *known;
    // A board that replaces another under its name also gets its place in constraints.
    if (equal_ignoring_case(node.description.hostname, self.description.hostname)) {
      self.spec.labels = node.spec.labels;
      orchestrator::add_name_suffix(draft, node);
    }
    if (equal_ignoring_case(node.spec.name, self.description.hostname)) node.spec.name.clear();
    if (keeps_managers && node.spec.role == NodeRole::kManager)
      node.spec.labels.emplace(kManagerCandidateLabel, "true");
    node.spec.role = NodeRole::kWorker;
    node.demote();
    node.is_unconfirmed = true;
    draft.put(std::move(node));
  }
  self.spec.role = self.certificate_role = NodeRole::kManager;
  self.feature_level = kFeatureLevel;
  const NodeId id = self.id;
  orchestrator::add_unconfirmed_node(draft, std::move(self));
  return draft.node(id);
}

}  // namespace

WallTime restore_time(const Cluster& cluster, WallTime wall, uint64_t noise) {
  const Duration fraction{static_cast<int64_t>(noise % static_cast<uint64_t>(seconds(1).ns))};
  return std::max(wall, std::max(cluster.time_floor, cluster.restored_at) + seconds(1) + fraction);
}

Result<ports::Batch> restored_manager_batch(state::Tables tables, es::Node self,
                                            wire::Membership membership, WallTime restored_at) {
  for (const NodeId id : tables.managers()) add_removed(membership.former_managers, id);
  state::Draft draft(tables);
  const state::Ref<es::Node> manager = replace_managers(draft, std::move(self), restored_at);
  // How far a move has come since is unknown. If its target has the volume, their records decide.
  for (const state::Ref<VolumeCopy>& known : draft.all<VolumeCopy>()) {
    VolumeCopy copy = *known;
    copy.move.reset();
    copy.is_provisional = copy.state == CopyState::kBound;
    for (VolumeMirror& mirror : copy.mirrors) mirror.lineage = {};
    draft.put(std::move(copy));
  }
  for (std::vector<state::Action>& actions : state::split(draft.take_actions())) {
    const state::Change change{{manager->id, 0}, restored_at, std::move(actions)};
    if (const state::Applied applied = tables.apply(tables.index() + 1, change); applied.refused)
      return *applied.refused;
  }

  const state::Ref<Cluster> cluster = tables.cluster();
  membership.cluster = cluster->id;
  membership.node = manager->id;
  membership.role = NodeRole::kManager;
  membership.raft_id = manager->manager->raft_id;
  membership.address = manager->address;
  membership.managers = {{manager->id, membership.raft_id, manager->address}};
  membership.gossip_keys = cluster->gossip_keys;
  membership.time_floor = membership.restored_at = restored_at;
  ports::Batch batch = Replica::only_member_batch(membership.raft_id, tables, {});
  batch.records[kMembershipRecord] = wire::encode(membership);
  batch.records[kStartsRecord] = wire::encode(Starts{0, manager->incarnation});
  return batch;
}

}  // namespace es::node
