#include "core/node/manager/replica.h"

#include <algorithm>
#include <utility>

#include "core/model/ipv4.h"
#include "core/state/growth.h"
#include "core/wire/codec.h"

namespace es::node {

namespace {

// What Raft must remember besides term and vote: entries that were corrupt on disk (see
// raft::HardState).
struct Lost {
  uint64_t index = 0;
  uint64_t term = 0;
  bool vote_kept = false;

  static constexpr auto kFields =
      field_list(field(1, "Index", &Lost::index), field(2, "Term", &Lost::term),
                 field(3, "VoteKept", &Lost::vote_kept));
};

// See wire::ManagerAddress::ips.
std::vector<std::string> interface_ips(const Node& node) {
  const std::vector<std::string>& own = node.description.own_addresses;
  if (own.size() < 2 || std::ranges::count(own, node.address.ip) == 0) return {};
  std::vector<std::string> ips{node.address.ip};
  for (const std::string& ip : own) {
    if (ip != ips.front() && parse_ipv4(ip) && ips.size() < wire::kMaxManagerIps) ips.push_back(ip);
  }
  if (ips.size() == 1) ips.clear();
  return ips;
}

// Returns the last entry that the log itself shows to be committed, or null. A log that holds a
// change equals the proposer's log up to that change (Raft §5.3), even if the change is never
// committed.
const raft::Entry* last_committed(const std::vector<raft::Entry>& entries) {
  const auto last = std::ranges::find(entries.rbegin(), entries.rend(), raft::EntryType::kData,
                                      &raft::Entry::type);
  if (last == entries.rend()) return nullptr;
  const auto change = wire::decode<state::Change>(last->data);
  if (!change.ok()) return nullptr;  // Replica::apply reports it
  const auto committed =
      std::ranges::find(std::next(last), entries.rend(), change->commit_index, &raft::Entry::index);
  return committed == entries.rend() ? nullptr : &*committed;
}

Result<raft::Restored> restored_from(const ports::Loaded& loaded) {
  raft::Restored restored;
  restored.hard_state.term = loaded.hard_state.term;
  restored.hard_state.vote = loaded.hard_state.vote;
  if (const auto lost = loaded.records.find(kLostRecord); lost != loaded.records.end()) {
    ES_TRY(const Lost decoded, wire::decode<Lost>(lost->second));
    restored.hard_state.lost_index = decoded.index;
    restored.hard_state.lost_term = decoded.term;
    restored.hard_state.vote_kept = decoded.vote_kept;
  }
  if (loaded.snapshot) {
    restored.snapshot.meta.index = loaded.snapshot->index;
    restored.snapshot.meta.term = loaded.snapshot->term;
    ES_TRY(restored.snapshot.meta.config,
           wire::decode<raft::Configuration>(loaded.snapshot->configuration));
    restored.snapshot.data = loaded.snapshot->data;
  }
  if (loaded.lost) {
    restored.lost_index = loaded.lost->index;
    restored.lost_term = loaded.lost->term;
  }
  for (const ports::StoredEntry& entry : loaded.entries) {
    restored.entries.push_back(
        {entry.index, entry.term, static_cast<raft::EntryType>(entry.type), entry.data});
  }
  if (const raft::Entry* committed = last_committed(restored.entries)) {
    restored.commit = committed->index;
    restored.commit_term = committed->term;
  }
  return restored;
}

// On trial at the first level, a manager may still find fields of the unstated one in its log.
uint32_t readable_level(const ReplicaBounds& bounds) {
  return std::max(bounds.feature_level, kUnstatedLevel);
}

bool is_too_old(const state::Tables& tables) {
  return tables.cluster() && tables.cluster()->feature_level < kMinFeatureLevel;
}

ports::StoredSnapshot stored(const raft::Snapshot& snapshot) {
  return {snapshot.meta.index, snapshot.meta.term, wire::encode(snapshot.meta.config),
          snapshot.data};
}

}  // namespace

Result<std::unique_ptr<Replica>> Replica::start(uint64_t raft_id, uint64_t seed,
                                                const ports::Loaded& loaded,
                                                const ReplicaBounds& bounds) {
  raft::Options options;
  options.id = raft_id;
  options.seed = seed;
  options.election_ticks = kElectionTicks;
  options.heartbeat_ticks = kHeartbeatTicks;
  options.max_log_bytes = kMaxLogBytes;
  options.max_trailing_bytes = kTrailingBytes;
  options.max_entry_bytes = kMaxEntryBytes;
  options.max_snapshot_bytes = kMaxSnapshotBytes;
  ES_TRY(raft::Restored restored, restored_from(loaded));
  const std::string state_bytes = restored.snapshot.data;
  const raft::Index index = restored.snapshot.meta.index;
  ES_TRY(raft::Raft raft, raft::Raft::start(options, std::move(restored)));
  auto replica = std::unique_ptr<Replica>(new Replica(std::move(raft)));
  replica->bounds_ = bounds;
  if (index > 0) {
    ES_CHECK(replica->restore_tables(state_bytes));
    if (replica->halted_) return replica;
    // An entry after the snapshot may have raised the level.
    if (is_too_old(replica->tables_)) ES_CHECK(tables_on(loaded));
    replica->state_hashes_.record(replica->tables_);
    replica->applied_ = index;
    replica->snapshot_bytes_ = state_bytes.size();
  }
  const raft::Configuration& config = replica->raft_.config();
  if (config.voters.size() == 1 && config.voters.front() == raft_id) replica->raft_.campaign();
  return replica;
}

ports::Batch Replica::first_batch(uint64_t raft_id, const state::Change& first_objects) {
  state::Tables tables;
  const state::Applied applied = tables.apply(1, first_objects);
  ES_ASSERT(!applied.refused);
  raft::Snapshot snapshot;
  snapshot.meta.index = 1;
  snapshot.meta.term = 1;
  snapshot.meta.config.voters = {raft_id};
  snapshot.data = tables.snapshot();
  ports::Batch batch;
  batch.reset_log = true;
  batch.snapshot = stored(snapshot);
  batch.hard_state = ports::StoredHardState{1, 0};
  return batch;
}

Result<state::Tables> Replica::tables_on(const ports::Loaded& loaded) {
  state::Tables tables;
  if (loaded.snapshot) ES_CHECK(tables.restore(loaded.snapshot->data));
  for (const ports::StoredEntry& entry : loaded.entries) {
    if (static_cast<raft::EntryType>(entry.type) != raft::EntryType::kData) continue;
    ES_TRY(const state::Change change, state::read_change(entry.data, kFeatureLevel));
    if (entry.index <= tables.index()) return corrupt("the log does not follow its snapshot");
    static_cast<void>(tables.apply(entry.index, change));  // its client got any refusal
  }
  if (!is_too_old(tables)) return tables;
  return unsupported(
      "this data is from a version of edgeswarm that was never released and is not supported; "
      "move it away, and create or join a cluster again");
}

ports::Batch Replica::only_member_batch(uint64_t raft_id, const state::Tables& tables,
                                        const ports::Loaded& loaded) {
  raft::Snapshot snapshot;
  snapshot.meta.index = tables.index();
  snapshot.meta.config.voters = {raft_id};
  snapshot.data = tables.snapshot();
  // The new term must be above every term of the old group, because agents follow the highest term
  // that they know, and this disk may have missed a few elections.
  constexpr uint64_t kMissedElections = 64;
  uint64_t term = loaded.hard_state.term;
  if (loaded.snapshot) term = std::max(term, loaded.snapshot->term);
  if (!loaded.entries.empty()) term = std::max(term, loaded.entries.back().term);
  snapshot.meta.term = term + kMissedElections;
  ports::Batch batch;
  batch.reset_log = true;
  batch.snapshot = stored(snapshot);
  batch.hard_state = ports::StoredHardState{term + kMissedElections, 0};
  batch.records[kLostRecord] = std::nullopt;
  return batch;
}

Result<raft::Index> Replica::propose(const state::Change& change) {
  // The change that raises the level may have its fields, because every manager knows them by then.
  uint32_t level = tables_.feature_level();
  for (const state::Action& action : change.actions) {
    if (const auto* cluster = std::get_if<Cluster>(&action))
      level = std::max(level, cluster->feature_level);
  }
  auto bytes = wire::encode_for(level, change);
  if (!bytes.ok()) return invalid(bytes.error().message);
  if (bytes->size() > kMaxEntryBytes)
    return invalid("a change of " + std::to_string(bytes->size()) +
                   " bytes is too large for the log");
  return raft_.propose(std::move(*bytes));
}

void Replica::receive(NodeId from, const SocketAddress& address, const raft::Message& message) {
  // The sender's certificate proves which node it is, but not its Raft ID. So the sender must not
  // use the id of another node.
  const auto known = address_of(message.from);
  if (known && known->node != from) return;
  if (!known) learn_address(from, address, message.from);
  raft_.step(message);
}

// A node can have one Raft ID besides the one in the tables. If it claims several, the last one
// counts.
void Replica::learn_address(NodeId node, const SocketAddress& address, uint64_t raft_id) {
  std::erase_if(addresses_, [&](const auto& learned) { return learned.second.node == node; });
  addresses_[raft_id] = {node, raft_id, address};
}

void Replica::peer_lost(NodeId node) {
  if (const auto raft_id = raft_id_of(node)) raft_.peer_lost(*raft_id);
}

void Replica::bulk_lost(NodeId node) {
  if (const auto raft_id = raft_id_of(node)) raft_.bulk_lost(*raft_id);
}

void Replica::write_done(uint64_t raft_batch, const Status& status) {
  if (status.ok())
    raft_.persisted(raft_batch);
  else
    raft_.persist_failed(raft_batch);
}

void Replica::tick(Instant now) {
  if (is_sole_member()) last_tick_ = now;
  // Followers often wake for the same reason. If they ticked in step, they would split the vote.
  if (was_quiescent_ && !raft_.is_quiescent())
    last_tick_ = now - nanoseconds((now - last_tick_).ns % kRaftTickInterval.ns);
  if (now >= next_deadline()) {
    raft_.tick();
    // Do not catch up on ticks after a stall: messages that arrived in the meantime wait in the
    // socket and must be read first.
    last_tick_ = now;
  }
  was_quiescent_ = raft_.is_quiescent();
}

Instant Replica::next_deadline() const {
  if (halted_ || is_sole_member()) return kNever;
  return last_tick_ + (raft_.is_quiescent() ? kQuiescentTickInterval : kRaftTickInterval);
}

// While quiescent, Raft has no other output than these messages.
void Replica::unquiesce(Step& step) {
  if (halted_ || !raft_.is_quiescent()) return;
  raft_.allow_quiescence(false);
  raft::Output output = raft_.take_output();
  send(step, output.messages);
}

void Replica::send(Step& step, std::vector<raft::Message>& messages) const {
  for (raft::Message& message : messages) {
    if (const auto to = address_of(message.to)) step.send(*to, std::move(message));
  }
}

bool Replica::is_sole_member() const {
  // If the only voter is another node, this leader was removed, and that voter may not know it yet
  // (thesis §4.2.2).
  return leads() && raft_.config().learners.empty() &&
         raft_.config().voters == std::vector{raft_.id()};
}

ReplicaOutput Replica::pump(Step& step, WriteQueue& writes) {
  ReplicaOutput out;
  while (raft_.has_output()) {
    raft::Output raft_out = raft_.take_output();
    if (raft_out.persist) persist(std::move(*raft_out.persist), writes);
    log_raft_anomalies(step, raft_out);
    send(step, raft_out.messages);
    if (raft_out.restore) {
      reset_snapshot_counters(raft_out.restore->data.size());
      const Status restored = restore_tables(raft_out.restore->data);
      // The leader made it from its own tables, and it came over an authenticated connection
      ES_ASSERT(restored.ok());
      if (halted_) return out;
      state_hashes_.record(tables_, true);
      applied_ = raft_out.restore->meta.index;
      out.restored = true;
      out.events.clear();
    }
    for (const raft::Entry& entry : raft_out.committed) {
      if (!apply(entry, out)) return out;
    }
    out.reads.insert(out.reads.end(), raft_out.reads.begin(), raft_out.reads.end());
    out.diverged = std::max(out.diverged, raft_out.diverged);
    out.soft_state_changed = out.soft_state_changed || raft_out.soft_state.has_value();
    compact_if_long(step, writes);
  }
  // A snapshot that had to wait for the disk is due even if nothing new was applied, because a full
  // log waits for it.
  compact_if_long(step, writes);
  log_leader_change(step);
  backed_up_ = writes.is_full();
  return out;
}

std::string Replica::name_of(raft::PeerId peer) const {
  const auto manager = address_of(peer);
  return manager ? manager->node.to_string() : std::to_string(peer);
}

// Losing an acknowledged entry is the worst failure of a disk. An operator must check that board.
void Replica::log_raft_anomalies(Step& step, const raft::Output& raft_out) const {
  for (const raft::LostEntries& lost : raft_out.lost) {
    step.log("raft").error(
        "a manager lost log entries that it had acknowledged: its disk is damaged, reports writes "
        "as finished too early, or is an older copy; it cannot lead until it has them again",
        {{"node", name_of(lost.peer)}, {"acknowledged", lost.acknowledged}, {"last", lost.last}});
  }
  for (const raft::PeerId rival : raft_out.conflicting_leaders) {
    step.log("raft").error(
        "a manager leads in a term that already has a leader: two managers share one identity (a "
        "copied SD card?); both step down",
        {{"node", name_of(rival)}});
  }
  if (raft_out.healed)
    step.log("raft").info("this manager's log is complete again; it votes again");
}

// Manager logs when this node itself starts or stops leading.
void Replica::log_leader_change(Step& step) {
  const std::pair current{raft_.leader(), raft_.term()};
  const auto before = std::exchange(logged_leader_, current);
  if (before == current || current.first == raft_.id()) return;
  if (current.first != raft::kNoPeer) {
    step.log("raft").info("new leader", {{"node", name_of(current.first)}, {"term", raft_.term()}});
  } else if (before.first != raft::kNoPeer && before.first != raft_.id()) {
    const char* reason = before.second != raft_.term()
                             ? "a later term has begun"
                             : "it is unreachable, or sends no heartbeats";
    step.log("raft").info("leader lost", {{"node", name_of(before.first)}, {"reason", reason}});
  }
}

ports::Loaded Replica::without_log() const {
  const raft::HardState& hard = raft_.hard_state();
  ports::Loaded loaded;
  loaded.hard_state = {hard.term, hard.vote};
  Lost lost{raft_.log().last_index(), raft_.log().last_term(), true};
  if (raft_.is_healing())
    lost = {std::max(hard.lost_index, lost.index), std::max(hard.lost_term, lost.term),
            hard.vote_kept};
  loaded.records[kLostRecord] = wire::encode(lost);
  return loaded;
}

void Replica::persist(raft::Persist batch, WriteQueue& writes) {
  ports::Batch write;
  if (batch.hard_state) {
    write.hard_state = ports::StoredHardState{batch.hard_state->term, batch.hard_state->vote};
    const Lost lost{batch.hard_state->lost_index, batch.hard_state->lost_term,
                    batch.hard_state->vote_kept};
    if (lost.index != 0)
      write.records[kLostRecord] = wire::encode(lost);
    else
      write.records[kLostRecord] = std::nullopt;
  }
  // A snapshot replaces all entries up to its own index. Do not drop or write them one by one.
  const raft::Index covered = batch.snapshot ? batch.snapshot->meta.index : 0;
  if (batch.truncate_from != 0) write.truncate_from = std::max(batch.truncate_from, covered + 1);
  for (raft::Entry& entry : batch.entries) {
    if (entry.index <= covered) continue;
    write.entries.push_back(
        {entry.index, entry.term, static_cast<uint8_t>(entry.type), std::move(entry.data)});
  }
  if (batch.snapshot) {
    write.snapshot = stored(*batch.snapshot);
    write.compact_to = batch.snapshot->meta.index;
  }
  writes.add(std::move(write), batch.id);
}

// Errors: kCorrupt. Data from a newer version is not an error: this replica is halted then.
Status Replica::restore_tables(std::string_view snapshot) {
  const Status restored = tables_.restore(snapshot, readable_level(bounds_));
  if (restored.ok() || restored.error().code != Errc::kUnsupported) return restored;
  halt_outdated();
  return {};
}

void Replica::halt_outdated() {
  outdated_ = true;
  halt();
}

// Returns false if this version cannot read the entry.
bool Replica::apply(const raft::Entry& entry, ReplicaOutput& out) {
  if (entry.type == raft::EntryType::kData) {
    auto change = state::read_change(entry.data, readable_level(bounds_));
    if (!change.ok() && change.error().code == Errc::kUnsupported) {
      halt_outdated();
      return false;
    }
    // The log is sealed and authenticated, so bytes that are not a change are a bug in a manager
    ES_ASSERT(change.ok());
    apply(entry.index, *change, out);
  }
  applied_ = entry.index;
  applied_bytes_ += raft::size_bytes(entry);
  ++applied_entries_;
  return true;
}

void Replica::apply(raft::Index index, const state::Change& change, ReplicaOutput& out) {
  state::Applied applied = tables_.apply(index, change);
  state_hashes_.record(tables_);
  out.applied.push_back({index, change.id, applied.refused});
  for (state::Event& event : applied.events) {
    grown_bytes_ += state::growth_bytes(tables_, event);
    // A manager that starts without a quorum may lack the last entries, and must call for help.
    const auto* cluster = std::get_if<state::Altered<Cluster>>(&event);
    if (cluster != nullptr && cluster->before && cluster->after &&
        cluster->before->alerts != cluster->after->alerts)
      applied_entries_ = kMaxSnapshotFactor * bounds_.snapshot_entries;
    out.events.push_back(std::move(event));
  }
}

void Replica::reset_snapshot_counters(size_t snapshot_bytes) {
  snapshot_bytes_ = snapshot_bytes;
  applied_entries_ = 0;
  applied_bytes_ = 0;
  grown_bytes_ = 0;
}

void Replica::compact_if_long(Step& step, const WriteQueue& writes) {
  const size_t factor =
      std::clamp<size_t>(snapshot_bytes_ / bounds_.snapshot_bytes, 1, kMaxSnapshotFactor);
  if (applied_entries_ < factor * bounds_.snapshot_entries &&
      applied_bytes_ < factor * bounds_.snapshot_bytes)
    return;
  // If the card stalls, the log grows up to its limit and then refuses entries. Snapshots that wait
  // in memory would have no limit.
  if (writes.holds_snapshot()) return;
  std::string state = tables_.snapshot();
  reset_snapshot_counters(state.size());
  if (state.size() > kMaxSnapshotBytes) {
    step.log("raft").error(
        "the cluster's state is too large for a new manager to receive: remove services that you "
        "do not need",
        {{"bytes", state.size()}, {"max_bytes", kMaxSnapshotBytes}});
  }
  // Raft refuses this while this node has not reached the entry that made it a member. The next
  // snapshot is another chance.
  static_cast<void>(raft_.compact(applied_, std::move(state), bounds_.trailing_entries).ok());
}

std::optional<wire::ManagerAddress> Replica::address_of(uint64_t raft_id) const {
  // The tables say which node has this Raft ID. The last learned address says where that node is.
  const auto learned = addresses_.find(raft_id);
  for (const NodeId id : tables_.managers()) {
    const auto node = tables_.node(id);
    if (!node->manager || node->manager->raft_id != raft_id) continue;
    if (learned != addresses_.end() && learned->second.node == id) return learned->second;
    return wire::ManagerAddress{id, raft_id, node->address};
  }
  return learned == addresses_.end() ? std::nullopt : std::optional(learned->second);
}

std::optional<uint64_t> Replica::raft_id_of(NodeId node) const {
  if (const auto known = tables_.node(node); known && known->manager)
    return known->manager->raft_id;
  for (const auto& [raft_id, manager] : addresses_) {
    if (manager.node == node) return raft_id;
  }
  return std::nullopt;
}

std::vector<wire::ManagerAddress> Replica::managers() const {
  std::vector<wire::ManagerAddress> all;
  for (const NodeId id : tables_.managers()) {
    const auto node = tables_.node(id);
    if (!node->manager) continue;
    all.push_back(*address_of(node->manager->raft_id));
    all.back().ips = interface_ips(*node);
  }
  return all;
}

std::optional<wire::ManagerAddress> Replica::leader() const {
  if (halted_ || raft_.leader() == raft::kNoPeer) return std::nullopt;
  return address_of(raft_.leader());
}

}  // namespace es::node
