#include "core/node/manager/forced_cluster.h"

#include <algorithm>
#include <utility>

#include "core/node/manager/replica.h"
#include "core/node/membership/local_membership.h"
#include "core/wire/codec.h"

namespace es::node {

namespace {

// The other managers become workers. This node gets a new Raft ID, so that late messages of the old
// group do not fit it.
state::Change only_manager(const state::Tables& tables, NodeId self, const SocketAddress& address,
                           WallTime wall) {
  state::Change change;
  change.id = {self, 0};
  change.stamped_at = wall;
  Cluster cluster = *tables.cluster();
  const uint64_t raft_id = cluster.next_raft_id++;
  change.actions.emplace_back(std::move(cluster));
  for (const auto& [id, known] : tables.rows<es::Node>()) {
    es::Node node = *known;
    if (id == self) {
      node.spec.role = NodeRole::kManager;
      node.certificate_role = NodeRole::kManager;
      node.manager = ManagerInfo{raft_id};
      if (!address.empty()) node.address = address;
    } else {
      node.spec.role = NodeRole::kWorker;
      node.manager.reset();
    }
    if (!(node == *known)) change.actions.emplace_back(std::move(node));
  }
  return change;
}

}  // namespace

Result<ports::Batch> only_manager_batch(wire::Membership membership, const ports::Loaded& loaded,
                                        const SocketAddress& address, WallTime wall) {
  ES_TRY(state::Tables tables, Replica::tables_on(loaded));
  if (!tables.cluster() || !tables.node(membership.node))
    return precondition(
        "cannot force a new cluster: this manager has not received the cluster's state yet");
  // Other entries after the last change (no-ops, configurations) have an index, too.
  uint64_t last_index = tables.index();
  if (loaded.snapshot) last_index = std::max(last_index, loaded.snapshot->index);
  if (!loaded.entries.empty()) last_index = std::max(last_index, loaded.entries.back().index);
  const state::Change change = only_manager(tables, membership.node, address, wall);
  if (const state::Applied applied = tables.apply(last_index + 1, change); applied.refused)
    return *applied.refused;

  const auto self = tables.node(membership.node);
  membership.raft_id = self->manager->raft_id;
  membership.address = self->address;
  if (!address.empty()) membership.initial_ip.clear();
  membership.managers = {{self->id, self->manager->raft_id, self->address}};
  membership.gossip_keys = tables.cluster()->gossip_keys;
  ports::Batch batch = Replica::only_member_batch(membership.raft_id, tables, loaded);
  batch.records[kMembershipRecord] = wire::encode(membership);
  return batch;
}

}  // namespace es::node
