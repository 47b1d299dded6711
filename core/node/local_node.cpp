#include "core/node/local_node.h"

#include <algorithm>
#include <utility>

#include "core/base/overloaded.h"
#include "core/wire/codec.h"

namespace es::node {

namespace {

constexpr std::string_view kTaskRecordPrefix = "task/";
constexpr const char* kStartsRecord = "starts";

constexpr std::string_view kNetworkRecordPrefix = "network/";
constexpr std::string_view kFileRecordPrefix = "file/";

// Returns the records that this version can read.
template <class Record>
std::vector<Record> records_on(const ports::Loaded& loaded, std::string_view prefix) {
  std::vector<Record> records;
  for (auto row = loaded.records.lower_bound(std::string(prefix));
       row != loaded.records.end() && row->first.starts_with(prefix); ++row) {
    auto record = wire::decode<Record>(row->second);
    if (record.ok()) records.push_back(std::move(record).value());
  }
  return records;
}

std::string task_record_name(TaskId task) {
  return std::string(kTaskRecordPrefix) + task.to_string();
}

GossipState gossip_state_of(gossip::MemberState state) {
  switch (state) {
    case gossip::MemberState::kAlive:
    case gossip::MemberState::kSuspect:
      return GossipState::kAlive;
    case gossip::MemberState::kDead:
      return GossipState::kDead;
    case gossip::MemberState::kLeft:
      return GossipState::kLeft;
  }
  ES_ASSERT(false);
}

// The seed is new at each start, so the incarnation is, too. 0 means "none".
uint64_t draw_incarnation(uint64_t seed) { return std::max<uint64_t>(Prng(~seed).next(), 1); }

// Gossip also numbers the starts; see gossip::ReplayGuard.
gossip::Options gossip_options(const LocalNodeOptions& options, const wire::Membership& membership,
                               uint64_t starts) {
  gossip::Options out;
  out.self = membership.node;
  out.cluster = membership.cluster;
  out.address = {options.address.ip, options.gossip_port};
  out.seed = options.seed;
  out.start = starts;
  return out;
}

// Corrupt entries are restored from a leader, so there must be another manager. The log may not be
// readable up to the entry that adds it, so the membership is checked, too.
Status check_can_heal(const Replica& replica, const wire::Membership& membership) {
  if (!replica.raft().is_healing() || replica.raft().config().voters.size() > 1) return {};
  for (const wire::ManagerAddress& manager : membership.managers) {
    if (manager.node != membership.node) return {};
  }
  return Error{Errc::kCorrupt,
               "log entries up to " + std::to_string(replica.raft().hard_state().lost_index) +
                   " are corrupt on disk, and this node knows no other manager to get them from"};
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

Result<std::optional<wire::Membership>> LocalNode::membership_on(const ports::Loaded& loaded) {
  const auto row = loaded.records.find(kMembershipRecord);
  if (row == loaded.records.end()) return std::optional<wire::Membership>();
  ES_TRY(wire::Membership membership, wire::decode<wire::Membership>(row->second));
  return std::optional(std::move(membership));
}

Result<LocalNode::Starts> LocalNode::starts_on(const ports::Loaded& loaded) {
  const auto row = loaded.records.find(kStartsRecord);
  if (row == loaded.records.end()) return Starts{};
  return wire::decode<Starts>(row->second);
}

LocalNode::LocalNode(LocalNodeOptions options, wire::Membership membership, const Starts& earlier,
                     Instant now)
    : options_(std::move(options)),
      membership_(std::move(membership)),
      prng_(options_.seed),
      agent_(options_.description),
      gossip_(gossip_options(options_, membership_, earlier.count + 1), now),
      link_(membership_.managers),
      forwarder_(prng_.next()),
      certificate_role_(options_.certificate_role.value_or(membership_.role)),
      last_manager_contact_(now),
      starts_{earlier.count + 1, 0},
      incarnation_(earlier.first_incarnation != 0 ? earlier.first_incarnation
                                                  : draw_incarnation(options_.seed)),
      started_at_(now) {}

Result<std::unique_ptr<LocalNode>> LocalNode::start(
    LocalNodeOptions options, Instant now, WallTime wall, const ports::Loaded& loaded,
    const std::vector<ports::AdoptedContainer>& containers) {
  ES_TRY(std::optional<wire::Membership> membership, membership_on(loaded));
  if (!membership) return invalid("this node is not part of a cluster");
  ES_TRY(const Starts earlier, starts_on(loaded));
  auto node = std::unique_ptr<LocalNode>(
      new LocalNode(std::move(options), std::move(*membership), earlier, now));
  if (node->membership_.role == NodeRole::kManager) {
    ES_TRY(node->replica_, Replica::start(node->membership_.raft_id, node->prng_.next(), loaded,
                                          node->options_.bounds));
    for (const wire::ManagerAddress& manager : node->membership_.managers)
      node->replica_->add_address(manager);
    ES_CHECK(check_can_heal(*node->replica_, node->membership_));
  }
  if (node->options_.address != node->membership_.address)
    node->set_own_address(node->options_.address);
  std::vector<agent::TaskRecord> records;
  for (auto row = loaded.records.lower_bound(std::string(kTaskRecordPrefix));
       row != loaded.records.end() && row->first.starts_with(kTaskRecordPrefix); ++row) {
    ES_TRY(agent::TaskRecord record, wire::decode<agent::TaskRecord>(row->second));
    records.push_back(std::move(record));
  }
  node->agent_.restore(now, wall, std::move(records), containers);
  node->agent_.restore_network(now, records_on<agent::NetworkRecord>(loaded, kNetworkRecordPrefix));
  node->agent_.restore_files(records_on<StoredFile>(loaded, kFileRecordPrefix));
  node->forget_removed();
  node->gossip_.join(now, node->gossip_seeds());
  return node;
}

void LocalNode::step(const Event& event, Effects& out) {
  Step step{event.now, event.wall, membership_.node, prng_, out, {}, incarnation_};
  if (!left_) {
    std::visit([&](const auto& body) { on(step, body); }, event.body);
    run_to_completion(step);
  }
  out.wake_at = left_ ? announce_leave(step) : next_deadline();
}

// Runs until this node has no more messages to itself.
void LocalNode::run_to_completion(Step& step) {
  if (fence_reason_) {
    agent_deadline_ = agent_.tick(step.now, step.wall);
    pump_agent(step);
    writes_.advance(step);
    return reopen_store_if_due(step);
  }
  const PeerIdentity self{membership_.cluster, membership_.node, membership_.role};
  do {
    while (!step.to_self.empty() && !left_) {
      const Message message = std::move(step.to_self.front());
      step.to_self.pop_front();
      receive(step, self, options_.address, message);
    }
    if (left_) return;
    if (fence_reason_) return run_to_completion(step);
    gossip_.tick(step.now);
    gossip_.watch(step.now, followed_leader());
    pump_gossip(step);
    detect_disk_hang(step);
    pump_replica(step);
    tick_clone_detector(step);
    agent_deadline_ = agent_.tick(step.now, step.wall);
    pump_agent(step);
  } while (!step.to_self.empty());
  writes_.advance(step);
  reopen_store_if_due(step);
}

void LocalNode::pump_replica(Step& step) {
  if (!replica_) return;
  if (replica_->is_outdated() && !outdated_) halt_outdated(step);
  if (replica_->is_halted()) return;
  update_quiescence();
  replica_->tick(step.now);
  raft::Index diverged = 0;
  do {
    const ReplicaOutput output = replica_->pump(step, writes_);
    diverged = std::max(diverged, output.diverged);
    if (output.restored) forget_removed();
    step.out.node_statuses_changed = step.out.node_statuses_changed || output.soft_state_changed;
    update_leader(step);
    release_early_requests(step);
    if (leader_) leader_->applied(step, output);
    for (const state::Event& event : output.events) {
      const auto* node = std::get_if<state::Altered<es::Node>>(&event);
      if (node == nullptr || !node->removed()) continue;
      gossip_.forget(node->before->id);
      clone_detector_.forget(node->before->id);
      step.out.add(Disconnect{node->before->id});
    }
    step.out.changes.insert(step.out.changes.end(), output.events.begin(), output.events.end());
    if (replica_->is_outdated()) return halt_outdated(step);
    forwarder_.read_results(step.now, output.reads);
    // While too much waits for the disk, the leader starts nothing. The next completed write wakes
    // it.
    if (leader_ && disk_hangs_) leader_->disk_hangs(step);
    if (leader_ && !replica_->is_backed_up()) leader_->advance(step);
    forwarder_.advance(step, *replica_, service_error());
  } while (replica_->raft().has_output());
  if (leader_state_hash_) diverged = std::max(diverged, compare_state_hashes());
  if (diverged != 0) resync_from_leader(step, diverged);
}

// A leader starts its work when this node has applied all entries of earlier terms. The first entry
// of its own term proves this (Raft §8).
void LocalNode::update_leader(Step& step) {
  const raft::Raft& raft = replica_->raft();
  const bool leads = replica_->leads();
  const bool ready = leads && raft.log().term(replica_->applied_index()) == raft.term();
  if (leader_ && (!leads || leader_->term() != raft.term())) leader_.reset();
  if (leader_ || !ready) return;
  NodeLiveness liveness(membership_.node);
  for (const auto& [id, node] : replica_->tables().rows<es::Node>()) liveness.admit(step.now, id);
  for (const auto& [id, member] : gossip_.members())
    liveness.set_gossip_state(id, gossip_state_of(member.record.state), member.since);
  step.legacy_log("this node now leads the cluster (term " + std::to_string(raft.term()) + ")");
  leader_ = std::make_unique<Leader>(step, *replica_, std::move(liveness), options_.gossip_port);
}

// Handles early requests again: either the leader is ready now, or this node no longer leads.
void LocalNode::release_early_requests(Step& step) {
  if (early_requests_.empty() || (!leader_ && replica_ && replica_->leads())) return;
  for (auto& [from, message] : std::exchange(early_requests_, {})) {
    if (const auto* command = std::get_if<CommandRequest>(&message.body))
      pass_to_leader(step, from, *command);
    else
      pass_to_leader(step, from, std::get<wire::JoinRequest>(message.body));
  }
}

void LocalNode::pump_gossip(Step& step) {
  gossip::Output output = gossip_.take_output();
  for (gossip::Datagram& datagram : output.datagrams) {
    step.out.add(SendDatagram{std::move(datagram.to), std::move(datagram.bytes)});
  }
  for (gossip::SyncTo& sync : output.syncs)
    step.out.add(SendSync{std::move(sync.to), std::move(sync.bytes)});
  for (const gossip::MemberRecord& record : output.events) {
    update_address_from_gossip(step, record);
    std::erase_if(unconfirmed_peers_,
                  [&](const UnconfirmedPeer& one) { return one.node == record.node; });
    if (leader_) leader_->set_gossip_state(record.node, gossip_state_of(record.state), step.now);
    // Without waiting for the leader, which may be on the lost node.
    step.out.add(agent::MarkNode{record.node, record.state == gossip::MemberState::kDead});
    // Any member can claim that a node has left. A node that really leaves announces this on its
    // sessions, and closes them.
    if (record.live() || record.state == gossip::MemberState::kLeft) continue;
    if (link_.lost(step.now, record.node)) agent_.session_closed();
    if (replica_) replica_->peer_lost(record.node);
  }
}

void LocalNode::save_starts() {
  ports::Batch batch;
  batch.records[kStartsRecord] = wire::encode(starts_);
  writes_.add(std::move(batch));
}

// New tasks cause disk writes. While too much waits for the disk, the leader gets no
// acknowledgement, and sends no more than its window. A failed disk does not stop tasks from
// running, because only one record per task is kept for it.
void LocalNode::acknowledge_assignments(Step& step) {
  if (!ack_pending_ || (writes_.is_full() && !writes_.is_suspended())) return;
  ack_pending_ = false;
  late_ack_bytes_ = 0;
  const wire::AssignmentsAck ack = agent_.assignments_ack();
  acknowledged_assignments_ = ack.sequence;
  step.send(*link_.leader(), ack);
}

void LocalNode::pump_agent(Step& step) {
  ports::Batch batch;
  for (agent::Effect& effect : agent_.take_effects()) {
    std::visit(Overloaded{[&](agent::SaveTask& save) {
                            batch.records[task_record_name(save.task)] = std::move(save.record);
                          },
                          [&](agent::SaveNetworkState& save) {
                            batch.records[std::string(kNetworkRecordPrefix) + save.id.to_string()] =
                                std::move(save.record);
                          },
                          [&](agent::SaveFile& save) {
                            batch.records[std::string(kFileRecordPrefix) + save.file.to_string()] =
                                std::move(save.record);
                          },
                          [&](agent::UpdateNetwork& update) {
                            if (!fence_reason_) add_unconfirmed_peers(step, update);
                            step.out.add(std::move(update));
                          },
                          [&](auto& other) { step.out.add(std::move(other)); }},
               effect);
  }
  if (!batch.empty()) writes_.add(std::move(batch));
  if (fence_reason_) return;
  if (const auto& leader = link_.leader(); leader && link_.session() != 0) {
    // Do not wait for a failed disk: the leader would never learn that a task has ended.
    const auto is_unsaved = [&](TaskId task) {
      return !disk_error() && writes_.holds_record(task_record_name(task));
    };
    while (auto report = agent_.take_report(step.now, is_unsaved))
      step.send(*leader, std::move(*report));
    acknowledge_assignments(step);
  }
  if (link_.close_if_timed_out(step.now)) agent_.session_closed();
  if (link_.check_due(step.now)) {
    wire::SessionCheck check = agent_.session_check();
    check.assignment_sequence = acknowledged_assignments_;
    late_ack_bytes_ = 0;
    step.send(*link_.leader(), check);
    add_leader_to_gossip(step);
  }
  if (const auto manager = link_.next_to_ask(step.now)) send_register(step, *manager);
  discover_managers(step);
  if (!std::exchange(starts_saved_, true)) save_starts();
  if (membership_dirty_ && step.now >= next_membership_) save_membership(step.now);
}

Instant LocalNode::next_deadline() const {
  Instant next = earlier(agent_deadline_, writes_.next_deadline());
  if (fence_reason_) return earlier(next, reopen_at_);
  next = earlier(next, earlier(reopen_at_, earlier(link_.next_deadline(), certificate_retry_)));
  if (link_.session() != 0) next = earlier(next, agent_.report_due());
  next = earlier(next, gossip_.next_deadline());
  if (replica_ && !replica_->is_halted()) next = earlier(next, clone_detector_.next_deadline());
  if (replica_)
    next = earlier(next, earlier(replica_->next_deadline(), forwarder_.next_deadline()));
  if (leader_ && !replica_->is_backed_up()) next = earlier(next, leader_->next_deadline());
  if (membership_dirty_) next = earlier(next, next_membership_);
  next = earlier(next, discover_at_);
  if (!disk_hangs_) next = earlier(next, writes_.overdue_at(kDiskTimeout));
  return next;
}

std::optional<NodeId> LocalNode::leader() const {
  if (replica_) {
    const auto leader = replica_->leader();
    return leader ? std::optional(leader->node) : std::nullopt;
  }
  return link_.leader() ? std::optional(link_.leader()->node) : std::nullopt;
}

// Uses the leader's last status while the session is open, otherwise this node's gossip.
NodeState LocalNode::liveness(NodeId node) const {
  if (node == membership_.node) return NodeState::kReady;
  if (const auto status = status_from_leader(node)) return status->state;
  const auto member = gossip_.members().find(node);
  if (leader_ || member == gossip_.members().end()) return NodeState::kUnknown;
  return member->second.record.live() ? NodeState::kReady : NodeState::kDown;
}

bool LocalNode::is_reachable(NodeId manager, Instant now) const {
  if (!leader_) return liveness(manager) == NodeState::kReady;
  const auto raft_id = replica_->raft_id_of(manager);
  return raft_id && leader_->is_active(now, *raft_id);
}

std::string LocalNode::liveness_message(NodeId node) const {
  const auto status = status_from_leader(node);
  return status ? reason_text(status->reason, options_.gossip_port) : std::string();
}

std::optional<wire::NodeStatus> LocalNode::status_from_leader(NodeId node) const {
  if (!leader_ && link_.session() == 0) return std::nullopt;
  const auto& statuses = leader_ ? leader_->node_statuses() : node_statuses_;
  const auto found = std::find_if(statuses.begin(), statuses.end(),
                                  [&](const auto& one) { return one.node == node; });
  return found == statuses.end() ? std::nullopt : std::optional(*found);
}

}  // namespace es::node
