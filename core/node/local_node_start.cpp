// The first records of a node, and its start from the content of its disk.

#include <algorithm>
#include <utility>

#include "core/node/local_node.h"
#include "core/node/manager/replica.h"
#include "core/node/membership/local_membership.h"
#include "core/node/storage/agent_records.h"
#include "core/ports/store.h"
#include "core/wire/codec.h"
#include "core/wire/join.h"

namespace es::node {
namespace {

// `init --force-new-cluster`: restarts a cluster when most managers are lost for good. Everything
// on this manager's disk is kept. An entry may have been acknowledged even if this manager does not
// know whether a majority had it, so it counts.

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
      node.demote();
    }
    if (!(node == *known)) change.actions.emplace_back(std::move(node));
  }
  return change;
}

// Returns the batch that makes the manager with this membership and this disk the only one.
// `address`: its new address; empty: unchanged. Errors: kCorrupt; kPrecondition if it never had the
// tables.
Result<ports::Batch> only_manager_batch(wire::Membership membership, const ports::Loaded& loaded,
                                        const SocketAddress& address, WallTime wall) {
  ES_TRY(state::Tables tables, Replica::tables_on(loaded));
  if (!tables.cluster() || !tables.node(membership.node))
    return precondition(
        "cannot force a new cluster: this node has not received the cluster's state yet");
  // Other entries after the last change (no-ops, configurations) have an index, too.
  uint64_t last_index = tables.index();
  if (loaded.snapshot) last_index = std::max(last_index, loaded.snapshot->index);
  if (!loaded.entries.empty()) last_index = std::max(last_index, loaded.entries.back().index);
  const state::Change change = only_manager(tables, membership.node, address, wall);
  if (const state::Applied applied = tables.apply(last_index + 1, change); applied.refused)
    return *applied.refused;

  const auto self = tables.node(membership.node);
  membership.raft_id = self->manager->raft_id;
  // An earlier --advertise-addr would bring the old address back.
  if (!address.empty() && address != membership.address) membership.advertise.clear();
  membership.address = self->address;
  if (!address.empty()) membership.initial_ip.clear();
  membership.is_fenced = false;  // the operator has chosen this card
  membership.role = NodeRole::kManager;
  membership.lost_raft_id = 0;
  membership.managers = {{self->id, self->manager->raft_id, self->address}};
  membership.gossip_keys = tables.cluster()->gossip_keys;
  ports::Batch batch = Replica::only_member_batch(membership.raft_id, tables, loaded);
  batch.records[kMembershipRecord] = wire::encode(membership);
  return batch;
}

// Gossip also numbers the starts; see gossip::ReplayGuard.
gossip::Options gossip_options(const LocalNodeOptions& options, const LocalMembership& membership) {
  gossip::Options out;
  out.self = membership.record().node;
  out.cluster = membership.record().cluster;
  out.address = {options.address.ip, options.gossip_port};
  out.seed = options.seed;
  out.start = membership.start_count();
  return out;
}

bool knows_other_manager(const wire::Membership& membership) {
  return std::ranges::any_of(membership.managers,
                             [&](const auto& one) { return one.node != membership.node; });
}

// Corrupt entries are restored from a leader, so there must be another manager. The log may not be
// readable up to the entry that adds it, so the membership is checked, too.
Status check_can_heal(const Replica& replica, const wire::Membership& membership) {
  if (!replica.raft().is_healing() || replica.raft().config().voters.size() > 1) return {};
  if (knows_other_manager(membership)) return {};
  return corrupt("log entries up to " + std::to_string(replica.raft().hard_state().lost_index) +
                 " are corrupt on disk, and this node knows no other manager to get them from");
}

Result<Starts> starts_on(const ports::Loaded& loaded) {
  const auto row = loaded.records.find(kStartsRecord);
  if (row == loaded.records.end()) return Starts{};
  return wire::decode<Starts>(row->second);
}

}  // namespace

ports::Batch LocalNode::first_manager(const Cluster& cluster, const es::Node& self, WallTime wall,
                                      std::string advertise, SocketAddress listen,
                                      std::string data_path) {
  ES_ASSERT(self.manager.has_value());
  state::Change change;
  change.id = {self.id, 1};
  change.stamped_at = wall;
  Cluster first_cluster = cluster;
  es::Node first_node = self;
  first_cluster.feature_level = first_node.feature_level = kFeatureLevel;
  change.actions = {std::move(first_cluster), std::move(first_node)};
  ports::Batch batch = Replica::first_batch(self.manager->raft_id, change);
  wire::Membership membership;
  membership.cluster = cluster.id;
  membership.node = self.id;
  membership.role = NodeRole::kManager;
  membership.raft_id = self.manager->raft_id;
  membership.address = self.address;
  membership.managers = {{self.id, self.manager->raft_id, self.address}};
  membership.gossip_keys = cluster.gossip_keys;
  membership.time_floor = wall;
  membership.feature_level = kFeatureLevel;
  membership.advertise = std::move(advertise);
  membership.listen = std::move(listen);
  membership.data_path = std::move(data_path);
  batch.records[kMembershipRecord] = wire::encode(membership);
  batch.records[kStartsRecord] = wire::encode(Starts{0, self.incarnation});
  return batch;
}

ports::Batch LocalNode::joined(const wire::Membership& membership, uint64_t incarnation) {
  ports::Batch batch;
  batch.reset_log = true;
  batch.records[kMembershipRecord] = wire::encode(membership);
  batch.records[kStartsRecord] = wire::encode(Starts{0, incarnation});
  return batch;
}

Result<ports::Batch> LocalNode::rejoined(wire::Membership membership) {
  if (membership.role == NodeRole::kManager) {
    if (!knows_other_manager(membership))
      return precondition("this node knows no other manager to get the cluster's state from");
    membership.role = NodeRole::kWorker;
    membership.lost_raft_id = std::exchange(membership.raft_id, 0);
  }
  ports::Batch batch;
  batch.records[kMembershipRecord] = wire::encode(membership);
  return batch;
}

// The other board has voted and acknowledged entries in this node's name, so this one returns like a
// manager that has lost its store. One of two managers keeps its log: the second one could not add it
// again alone, but was part of every majority, and so remembers all that the other board has promised.
Result<ports::Batch> LocalNode::unfenced(const ports::Loaded& loaded) {
  ES_TRY(std::optional<wire::Membership> membership, membership_on(loaded));
  if (!membership) return precondition("this node is not part of a cluster");
  ports::Batch batch;
  membership->is_fenced = false;
  if (membership->role == NodeRole::kWorker || membership->managers.size() > 2) {
    // The log stays, unused, until a leader answers, because it may be the last one.
    membership->role = NodeRole::kWorker;
    membership->raft_id = 0;
    membership->lost_raft_id = wire::kAnyRaftId;
  }
  batch.records[kMembershipRecord] = wire::encode(*membership);
  return batch;
}

Result<std::optional<wire::Membership>> LocalNode::membership_on(const ports::Loaded& loaded) {
  const auto row = loaded.records.find(kMembershipRecord);
  if (row == loaded.records.end()) return std::optional<wire::Membership>();
  ES_TRY(wire::Membership membership, wire::decode<wire::Membership>(row->second));
  return std::optional(std::move(membership));
}

Result<ports::Batch> LocalNode::forced_new_cluster(const ports::Loaded& loaded,
                                                   const SocketAddress& address, WallTime wall) {
  ES_TRY(std::optional<wire::Membership> membership, membership_on(loaded));
  if (membership &&
      (membership->role == NodeRole::kManager || membership->lost_raft_id == wire::kAnyRaftId))
    return only_manager_batch(std::move(*membership), loaded, address, wall);
  return precondition(
      "only a manager can force a new cluster; this node does not have the cluster's state");
}

LocalNode::LocalNode(LocalNodeOptions options, wire::Membership record, const Starts& starts,
                     Instant now)
    : options_(std::move(options)),
      prng_(options_.seed),
      disk_(writes_),
      membership_(std::move(record), starts, options_.seed, writes_),
      gossip_(gossip_options(options_, membership_), now),
      agent_(options_.description, membership_.record().node),
      session_(options_, membership_, writes_, disk_, agent_),
      manager_(options_, prng_, membership_, writes_, disk_, gossip_),
      renewer_(membership_.record(), options_.description,
               options_.certificate_role.value_or(membership_.record().role)),
      authorizer_(membership_.record(), session_.link(), manager_, now),
      discovery_(options_.gossip_port, membership_, gossip_, session_, manager_, paths_),
      arbiter_(manager_),
      resolver_(membership_, gossip_, session_, manager_, now) {}

Result<std::unique_ptr<LocalNode>> LocalNode::start(
    LocalNodeOptions options, Instant now, WallTime wall, const ports::Loaded& loaded,
    const std::vector<ports::AdoptedContainer>& containers) {
  ES_TRY(std::optional<wire::Membership> membership, membership_on(loaded));
  if (!membership) return invalid("this node is not part of a cluster");
  ES_TRY(const Starts starts, starts_on(loaded));
  auto node = std::unique_ptr<LocalNode>(
      new LocalNode(std::move(options), std::move(*membership), starts, now));
  ES_CHECK(node->manager_.start(loaded));
  if (node->replica()) ES_CHECK(check_can_heal(*node->replica(), node->membership()));
  ES_CHECK(restore_agent(node->agent_, now, wall, loaded, containers));
  node->fencing_.start(now, loaded);
  node->restore_.directories().start(loaded);
  node->discovery_.start(now, node->options_.address);
  return node;
}

}  // namespace es::node
