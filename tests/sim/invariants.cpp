#include "tests/sim/invariants.h"

#include <algorithm>

#include "core/model/task_volumes.h"
#include "core/orchestrator/slot.h"
#include "core/state/reservations.h"

namespace es::sim {

namespace {

// Writes that a board had already accepted when its queue became full.
constexpr size_t kPromisedWrites = 64;

uint64_t hash_of(const raft::Entry& entry, uint64_t salt) {
  FastHash hash;
  for (const uint64_t number : {salt, entry.index, entry.term, static_cast<uint64_t>(entry.type)})
    hash.add(number);
  hash.add(entry.data);
  return hash.value();
}

// Does not use state::fits(), because it checks that function.
bool is_within(const Resources& taken, const Resources& offered) {
  for (const auto& [kind, count] : taken.generic) {
    const auto known = offered.generic.find(kind);
    if (count > (known == offered.generic.end() ? 0 : known->second)) return false;
  }
  return taken.memory_bytes <= offered.memory_bytes && taken.cpu_nano <= offered.cpu_nano;
}

std::string text_of(const Resources& resources) {
  std::string text = std::to_string(resources.memory_bytes) + " bytes and " +
                     std::to_string(resources.cpu_nano) + " nano-CPUs";
  for (const auto& [kind, count] : resources.generic)
    text += " and " + std::to_string(count) + " of " + kind;
  return text;
}

// A board is more patient with a peer whose link was slow (core/gossip/round_trip.cpp).
Duration max_liveness_lag(const Board& observer, const Board& peer) {
  const auto& members = observer.node()->gossip().members();
  const auto member = members.find(peer.id());
  return kMaxLivenessLag + (member == members.end() ? Duration{} : member->second.extra_timeout);
}

}  // namespace

bool is_taking_over(const state::Tables& tables, const Task& task) {
  const auto old = tables.task(task.replaces);
  return old && old->desired_state <= TaskState::kRunning;
}

void Invariants::report_violation(std::string what) {
  if (violation_.empty()) violation_ = std::move(what);
}

void Invariants::begin_restored_cluster(WallTime restored_at) {
  Invariants fresh;
  fresh.restored_at_ = restored_at;
  fresh.volumes_ = std::move(volumes_);
  fresh.dependencies_ = std::move(dependencies_);
  fresh.violation_ = std::move(violation_);
  *this = std::move(fresh);
}

void Invariants::check(Board& board, Instant now) {
  const std::vector<state::Event> events = board.take_events();
  if (!board.violation().empty()) report_violation(board.violation());
  if (!board.disk().violation().empty())
    report_violation(board.name() + ": " + board.disk().violation());
  check_reservations(board);
  check_queues(board);
  if (std::string what = dependencies_.check(board, events, now); !what.empty())
    report_violation(std::move(what));
  if (std::string what = devices_.check(board); !what.empty()) report_violation(std::move(what));
  // A lost board that returns starts its old tasks until it hears of the restore
  // (docs/internals/design/volumes.md#restores).
  if (board.is_up() && !is_current(board))
    board.runtime().take_openings();
  else if (std::string what = volumes_.check(board, events); !what.empty())
    report_violation(std::move(what));
  if (!is_current(board) || board.node()->replica() == nullptr) {
    copies_.erase(board.index());
    return;
  }
  check_raft(board);
  check_tables(board, events);
  if (std::string what = schedules_.check(events); !what.empty()) report_violation(std::move(what));
  if (events.empty()) return;
  if (const std::string job = job_with_overlapping_runs(board.node()->replica()->tables());
      !job.empty())
    report_violation("two runs of job " + job + " overlap");
}

void Invariants::check_raft(const Board& board) {
  const raft::Raft& raft = board.node()->replica()->raft();
  const bool leads = raft.role() == raft::Role::kLeader;
  // Election Safety (Raft §5.2): at most one leader a term.
  Seen& seen = seen_[board.id()];
  if (leads && !(seen.led && seen.term == raft.term())) {
    const auto [leader, first] = leader_of_term_.emplace(raft.term(), board.id());
    if (!first && leader->second != board.id()) {
      report_violation("two leaders in term " + std::to_string(raft.term()));
    }
  }
  // Leader Append-Only (Raft §5.3): a leader never shortens its log.
  if (leads && seen.led && seen.term == raft.term() && raft.log().last_index() < seen.last_index) {
    report_violation("the leader " + board.name() + " shortened its log");
  }
  check_log(board, seen);
  seen.term = raft.term();
  seen.led = leads;
  check_committed(board);
  // Leader Completeness (Raft §5.4): a leader holds all entries committed in earlier terms.
  if (leads && !committed_.empty()) {
    const auto& [index, entry] = *committed_.rbegin();
    if (entry.first < raft.term() && raft.log().last_index() < index) {
      report_violation("the leader " + board.name() + " lacks a committed entry");
    }
  }
}

// Log Matching (Raft §5.3): entries with equal index and term are the same everywhere, and so are
// their predecessors. By induction this covers the whole log.
void Invariants::check_log(const Board& board, Seen& seen) {
  const raft::Log& log = board.node()->replica()->raft().log();
  const bool extended = seen.checked > 0 && log.term(seen.checked) == seen.last_term;
  uint64_t from = extended ? seen.checked + 1 : log.base_index() + 1;
  from = std::max(from, log.base_index() + 1);
  for (uint64_t index = from; index <= log.last_index(); ++index) {
    const raft::Entry& entry = log.at(index);
    const uint64_t hash = hash_of(entry, log.term(index - 1).value_or(0));
    const auto [known, first] = entries_.emplace(std::pair{index, entry.term}, hash);
    if (!first && known->second != hash) {
      report_violation("two entries of index " + std::to_string(index) + " and term " +
                       std::to_string(entry.term));
    }
  }
  seen.checked = seen.last_index = log.last_index();
  seen.last_term = log.last_term();
}

// State Machine Safety (Raft §5.4.3): all nodes that commit an index commit the same entry there.
void Invariants::check_committed(const Board& board) {
  const raft::Raft& raft = board.node()->replica()->raft();
  uint64_t& checked = checked_up_to_[board.id()];
  if (checked > raft.commit_index()) checked = 0;  // it restarted and forgot its commit index
  const uint64_t from = std::max(checked, raft.log().base_index()) + 1;
  for (uint64_t index = from; index <= raft.commit_index(); ++index) {
    const raft::Entry& entry = raft.log().at(index);
    const std::pair found{entry.term, hash_of(entry, 0)};
    const auto [known, first] = committed_.emplace(index, found);
    if (!first && known->second != found) {
      report_violation("two entries committed at index " + std::to_string(index));
    }
    checked = index;
  }
}

// The same log gives the same tables (state/tables.h): all managers have equal tables at an equal
// index.
void Invariants::check_tables(const Board& board, const std::vector<state::Event>& events) {
  const node::Replica& replica = *board.node()->replica();
  Copy& copy = copies_[board.index()];
  const state::Tables& tables = replica.tables();
  const bool whole = copy.replica != &replica || copy.generation != board.generation() ||
                     replica.raft().log().base_index() > copy.index;
  if (!whole && copy.index == replica.applied_index()) return;
  if (whole) {
    copy = {&replica, board.generation(), 0, TablesHash(tables)};
  } else {
    for (const state::Event& event : events) copy.rows.follow(event);
  }
  copy.index = replica.applied_index();
  const uint64_t hash = copy.rows.value(tables);
  const auto [known, first] = tables_at_.emplace(copy.index, hash);
  if (!first && known->second != hash) {
    report_violation("the tables of " + board.name() + " differ from another manager's at index " +
                     std::to_string(copy.index));
  }
  check_state(board, events, whole);
}

// What an object holds: addresses, which are unique in the whole cluster, and published ports.
std::vector<Invariants::Allocation> Invariants::allocations_of(const Task& task) {
  std::vector<Allocation> allocations;
  if (task.status.state < TaskState::kAssigned || is_terminal(task.status.state))
    return allocations;
  for (const NetworkAddress& one : task.addresses) allocations.emplace_back("address", one.address);
  return allocations;
}

std::vector<Invariants::Allocation> Invariants::allocations_of(const Service& service) {
  std::vector<Allocation> allocations;
  for (const NetworkAddress& one : service.endpoint.vips)
    allocations.emplace_back("address", one.address);
  // A port in host mode is unique only on its node; see check_node().
  for (const PublishedPort& port : service.endpoint.ports) {
    if (port.published != 0 && port.mode == PublishMode::kIngress)
      allocations.emplace_back(to_string(port.protocol), port.published);
  }
  return allocations;
}

std::vector<Invariants::Allocation> Invariants::allocations_of(const es::Node& node) {
  if (node.network_address.address == 0) return {};
  return {{"address", node.network_address.address}};
}

template <class Object>
void Invariants::claim(const Object& object) {
  for (const Allocation& allocation : allocations_of(object)) {
    const auto [owner, first] = owners_.emplace(allocation, object.id.bits);
    if (!first && owner->second != object.id.bits)
      report_violation("two objects have the same " + std::string(allocation.first) + ": " +
                       std::to_string(allocation.second));
  }
}

template <class Object>
void Invariants::release(const Object& object) {
  for (const Allocation& allocation : allocations_of(object)) {
    const auto owner = owners_.find(allocation);
    if (owner != owners_.end() && owner->second == object.id.bits) owners_.erase(owner);
  }
}

void Invariants::check_state(const Board& board, const std::vector<state::Event>& events,
                             bool whole) {
  // A follower may lag, and so may a leader that was cut off and replaced. Only the newest leader
  // has the present state of the cluster.
  if (!board.node()->leads()) return;
  const uint64_t term = board.node()->replica()->raft().term();
  if (term < newest_term_) return;
  const state::Tables& tables = *board.node()->tables();
  if (term > newest_term_ || whole) {
    newest_term_ = term;
    for (const auto& [id, task] : tables.rows<Task>()) check_task(*task);
    for (const auto& [id, node] : tables.rows<es::Node>()) check_node(tables, id);
    owners_.clear();
    for (const auto& [id, task] : tables.rows<Task>()) claim(*task);
    for (const auto& [id, service] : tables.rows<Service>()) claim(*service);
    for (const auto& [id, node] : tables.rows<es::Node>()) claim(*node);
    return;
  }
  // An address or port may move from one object to another in one change.
  for (const state::Event& event : events) {
    const auto* task = std::get_if<state::Altered<Task>>(&event);
    const auto* service = std::get_if<state::Altered<Service>>(&event);
    const auto* node = std::get_if<state::Altered<es::Node>>(&event);
    if (node != nullptr && node->before) release(*node->before);
    if (task != nullptr && task->before) release(*task->before);
    if (service != nullptr && service->before) release(*service->before);
    // A task that had no node in the backup may also have run on a board that returns later.
    if (task != nullptr && task->removed() && restored_at_ != WallTime{})
      observed_.erase(task->before->id);
  }
  std::set<NodeId> nodes;
  for (const state::Event& event : events) {
    if (const auto* task = std::get_if<state::Altered<Task>>(&event); task && task->after) {
      check_task(*task->after);
      check_slot(board, *task->after);
      claim(*task->after);
      if (!task->after->node_id.empty()) nodes.insert(task->after->node_id);
    } else if (const auto* node = std::get_if<state::Altered<es::Node>>(&event);
               node && node->after) {
      nodes.insert(node->after->id);
      claim(*node->after);
    } else if (const auto* service = std::get_if<state::Altered<Service>>(&event);
               service && service->after) {
      claim(*service->after);
    }
  }
  for (const NodeId id : nodes) check_node(tables, id);
}

void Invariants::check_task(const Task& task) {
  TaskState& seen = observed_[task.id];
  if (task.status.state < seen) {
    report_violation("the observed state of task " + task.id.to_string() + " went back from " +
                     std::string(to_string(seen)) + " to " +
                     std::string(to_string(task.status.state)));
  }
  seen = task.status.state;
}

// No overcommit: the leader's tables never promise more of a node's resources than it offers, and
// none of its ports twice. No other node has its name.
void Invariants::check_node(const state::Tables& tables, NodeId id) {
  const auto node = tables.node(id);
  if (!node) return;
  if (tables.nodes_named(node->description.hostname).size() > 1)
    report_violation("two nodes have the name " + node->description.hostname);
  Resources promised;
  std::set<PortKey> ports;
  for (const auto& task : tables.tasks_of_node(id)) {
    if (is_terminal(task->status.state) || task->status.state < TaskState::kAssigned) continue;
    state::add(promised, task->spec->resources.reservations);
    for (const PublishedPort& port : task->host_ports) {
      if (!ports.insert(key_of(port)).second || tables.published_ports().contains(key_of(port)))
        report_violation("port " + std::to_string(port.published) + " of node " +
                         node->description.hostname + " is given out twice");
    }
  }
  if (!is_within(promised, node->description.resources)) {
    report_violation("node " + node->description.hostname + " is promised " + text_of(promised));
  }
}

// With stop-first updates a slot has one running task at a time. Tasks on unreachable nodes do not
// count, because the leader cannot know whether they run.
void Invariants::check_slot(const Board& board, const Task& task) {
  const state::Tables& tables = *board.node()->tables();
  const auto service = tables.service(task.service_id);
  if (!service) return;
  if (may_start_first(service->spec)) return;
  const orchestrator::SlotKey slot = orchestrator::slot_of(*service, task);
  size_t owners = 0;
  for (const auto& other : tables.tasks_of_service(task.service_id)) {
    owners += orchestrator::slot_of(*service, *other) == slot &&
              other->status.state == TaskState::kRunning && !is_taking_over(tables, *other) &&
              other->desired_state <= TaskState::kComplete &&
              board.node()->liveness(other->node_id) == NodeState::kReady;
  }
  if (owners > 1) {
    report_violation("slot " + std::to_string(task.slot) + " of " + service->spec.name +
                     " runs twice");
  }
}

// All queues are bounded. A node may exceed the bounds of write_queue.h by what it already
// promised: a message of a leader, a batch of its own, and a record for each of its tasks; and by
// one snapshot, which is as large as the tables.
void Invariants::check_queues(const Board& board) {
  if (!board.is_up()) return;
  const node::LocalNode& node = *board.node();
  const auto within = [&](const char* what, size_t size, size_t bound) {
    if (size > bound)
      report_violation(board.name() + " holds " + std::to_string(size) + " " + what +
                       ", more than " + std::to_string(bound));
  };
  within("writes that wait", node.writes().waiting(), node::kMaxWaitingWrites + kPromisedWrites);
  const bool holds_snapshot = node.writes().holds_snapshot();
  const size_t snapshot_bytes = holds_snapshot ? node::kMaxSnapshotBytes : 0;
  within("bytes that wait to be written", node.writes().waiting_bytes(),
         node::kMaxWaitingWriteBytes + node::kMaxWriteBytesInFlight + snapshot_bytes);
  within("writes under way", board.disk().waiting(), node::kMaxWritesInFlight + kPromisedWrites);
  within("members in gossip", node.gossip().members().size(), gossip::kMaxMembers);
  if (node.replica() == nullptr) return;
  // A follower cannot compact while its disk writes a snapshot, nor entries that are not committed,
  // and the leader may have compacted more. Then only the limit of Raft::has_room_for() applies.
  const raft::Raft& raft = node.replica()->raft();
  const bool awaits_commit =
      raft.role() != raft::Role::kLeader && raft.commit_index() < raft.log().last_index();
  within("bytes of the log", raft.log().bytes(),
         holds_snapshot || awaits_commit ? 2 * (node::kMaxLogBytes + node::kMaxEntryBytes)
                                         : node::kMaxLogBytes);
}

// The containers on a board never reserve more than the board offers, no matter what the tables
// say.
void Invariants::check_reservations(const Board& board) {
  uint64_t& seen = runtime_changes_[board.index()];
  if (seen == board.runtime().changes()) return;
  seen = board.runtime().changes();
  const Resources& offered = board.description().resources;
  const Resources& reserved = board.runtime().reserved();
  if (!is_within(reserved, offered))
    report_violation("board " + board.name() + " runs tasks with " + text_of(reserved) +
                     " reserved");
}

void Invariants::check_liveness(const std::vector<std::unique_ptr<Board>>& boards, World& world) {
  const Instant now = world.schedule.now();
  const Board* leader = nullptr;
  for (const auto& board : boards) {
    const bool follows = board->is_up() && board->node()->leader().has_value();
    if (!follows) without_leader_at_[board.get()] = now;
  }
  for (const auto& board : boards) {
    if (!is_current(*board) || !board->node()->leads()) continue;
    if (leader != nullptr) {
      leader_term_ = 0;  // two boards act as leader
      return;
    }
    leader = board.get();
  }
  // Compare terms, not boards: each term has one leader. The same board may lose and regain the
  // lead between two checks, and then it knows nothing about the other nodes.
  const raft::Term term = leader == nullptr ? 0 : leader->node()->replica()->raft().term();
  if (term == 0 || term != leader_term_) {
    leader_term_ = term;
    leader_since_ = now;
    return;
  }
  const Instant since = std::max(leader_since_, world.network.changed_at());
  if (now - since < kMaxLivenessLag || !world.network.is_healthy()) return;
  for (const auto& board : boards) {
    if (board->id().empty() || now - board->changed_at() < kMaxLivenessLag) continue;
    // The leader is more patient with a node on trial, and searches for a survivor with a backoff.
    const auto row = leader->node()->tables()->node(board->id());
    if (!row || row->is_unconfirmed || row->description.upgrade.state == UpgradeState::kRunning)
      continue;
    if (board->is_up() && board->disk().is_faulty()) continue;
    // Of the boards with copies of one card, only the admitted one stands for the node.
    const auto count =
        std::ranges::count_if(boards, [&](const auto& one) { return one->id() == board->id(); });
    if (count > 1 && (!board->is_up() || board->node()->fence_reason())) continue;
    // The board may need time to find out that none of the managers that it knew is still a manager
    // (docs/internals/design/security.md#authorization).
    const bool is_discovering =
        board->is_up() && now - without_leader_at_[board.get()] < kMaxLivenessLag;
    if (is_discovering && now - board->changed_at() < kMaxLivenessLag + node::kIsolationTimeout)
      continue;
    // A survivor that has joined after the backup trusts the new manager only after that time, too.
    if (restored_at_ != WallTime{} && board->is_up() && (is_discovering || !is_current(*board)))
      continue;
    const NodeState reported = leader->node()->liveness(board->id());
    const NodeState actual = board->is_up() ? NodeState::kReady : NodeState::kDown;
    if (reported == actual) continue;
    // A node whose session check was lost is late until the next one, but must not count as down.
    if (board->is_up() && reported == NodeState::kDisconnected &&
        now - world.network.broke_at() < node::kSessionLateTimeout)
      continue;
    if (!board->is_up() && now - board->changed_at() < max_liveness_lag(*leader, *board)) continue;
    // A board keeps its old session for that long if the leader has lost its power for a moment.
    if (board->is_up() && reported != NodeState::kDown &&
        now - leader_since_ < max_liveness_lag(*board, *leader))
      continue;
    // The leader waits for boards after the site has started, and after its own link was gone.
    const Duration grace = ReschedulePolicy().startup_grace + seconds(1);
    if (!board->is_up() &&
        (reported == NodeState::kUnknown ? now - leader_since_ < grace
                                         : now - leader->link_changed_at() < grace))
      continue;
    report_violation(leader->name() + " sees " + board->name() + " as " +
                     std::string(to_string(reported)) + " and it is " +
                     std::string(to_string(actual)) + " since " +
                     std::to_string((now - board->changed_at()).ms() / 1'000) + " s");
  }
}

bool may_start_first(const ServiceSpec& spec) {
  for (const auto& config : {spec.update, spec.rollback}) {
    if (config && config->order == UpdateOrder::kStartFirst) return true;
  }
  return spec.labels.contains(kStackLabel) && !may_be_stateful(*spec.task);
}

}  // namespace es::sim
