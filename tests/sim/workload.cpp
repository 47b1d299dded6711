#include "tests/sim/workload.h"

#include <algorithm>
#include <utility>

#include "core/model/task_devices.h"
#include "tests/linearizability/checker.h"

namespace es::sim {

namespace {

// clean_up() removes services whose tasks name or reserve devices, or reserve more memory than this,
// because they may not fit.
constexpr int64_t kMaxKeptReservationBytes = 128 << 20;

}  // namespace

Workload::Workload(Cluster& cluster, uint64_t seed, WorkloadOptions options)
    : cluster_(cluster), prng_(seed), options_(options) {
  // The last client cleans up and reads everything at the end.
  for (size_t i = 0; i <= options_.clients; ++i) {
    Client client;
    client.name = history_.token(i < options_.clients ? "c" + std::to_string(i) : "last");
    clients_.push_back(std::move(client));
  }
}

// Returns the virtual time, but never the same value twice: each operation that follows a response
// begins after it.
int64_t Workload::timestamp() {
  last_timestamp_ = std::max(last_timestamp_ + 1, cluster_.world().schedule.now().ns);
  return last_timestamp_;
}

linearizability::Operation Workload::operation(size_t client, linearizability::Kind kind,
                                               const std::string& object, const Seen& seen) {
  linearizability::Operation one;
  one.client = clients_[client].name;
  one.object = history_.token(object);
  one.kind = kind;
  one.created_by = seen.created_by;
  one.version = seen.version.index;
  return one;
}

Board* Workload::draw_manager() {
  std::vector<size_t> managers;
  for (size_t i = 0; i < cluster_.size(); ++i) {
    const Board& board = cluster_.board(i);
    if (board.is_up() && board.node()->tables() != nullptr) managers.push_back(i);
  }
  if (managers.empty()) return nullptr;
  return &cluster_.board(managers[prng_.below(managers.size())]);
}

// Records that the object existed before the history began.
void Workload::record_existing(const std::string& object, linearizability::Token value) {
  linearizability::Operation one = operation(0, linearizability::Kind::kCreate, object);
  one.value = value;
  one.invoked_at = one.completed_at = last_timestamp_;
  history_.complete(history_.begin(one), last_timestamp_, linearizability::Outcome::kOk);
}

void Workload::start() {
  const state::Tables& tables = *cluster_.tables();
  for (const auto& [id, node] : tables.rows<es::Node>()) first_specs_[id] = node->spec;
  for (const auto& [id, node] : tables.rows<es::Node>()) {
    record_existing("node/" + id.to_string(), value_of(node->spec.labels, digest_of(node->spec)));
  }
  record_existing("cluster", value_of(tables.cluster()->spec.labels, digest_of(*tables.cluster())));
  for (size_t i = 0; i < cluster_.size(); ++i) cluster_.board(i).change_devices().plug(kPins, {});
  move_stick();
  running_ = true;
  for (size_t i = 0; i < options_.clients; ++i) schedule_next(i);
  if (options_.burst_clients == 0) return;
  cluster_.world().schedule.after(seconds(static_cast<int64_t>(2 + prng_.below(15))), [this] {
    if (running_) burst();
  });
}

void Workload::schedule_next(size_t client) {
  const uint64_t range = static_cast<uint64_t>((options_.max_interval - options_.min_interval).ns);
  const Duration delay =
      options_.min_interval + Duration{static_cast<int64_t>(prng_.below(range + 1))};
  cluster_.world().schedule.after(delay, [this, client] {
    if (running_) run_operation(client);
  });
}

void Workload::run_operation(size_t client) {
  Board* manager = draw_manager();
  if (manager == nullptr) return schedule_next(client);
  const auto next = [this, client] { schedule_next(client); };
  // Now and then write without a new read: the known version may be outdated.
  if (prng_.chance(1, 10)) return write(client, *manager, next);
  read(client, *manager, false, [this, client, next](bool responded) {
    Board* again = draw_manager();
    if (!responded || !running_ || again == nullptr || prng_.chance(1, 3)) return next();
    write(client, *again, next);
  });
}

void Workload::burst() {
  const size_t first = clients_.size();
  for (size_t i = 0; i < options_.burst_clients; ++i) {
    Client client;
    client.name = history_.token("burst" + std::to_string(i));
    clients_.push_back(std::move(client));
    if (Board* manager = draw_manager()) {
      create_service(first + i, *manager, 300'000 + prng_.below(180'000), [] {});
    }
  }
  const state::Tables* tables = cluster_.tables();
  Board* manager = draw_manager();
  if (tables == nullptr || manager == nullptr) return;
  const state::Ref<es::Node> node = tables->rows<es::Node>().begin()->second;
  NodeSpec spec = node->spec;
  spec.labels["huge"] = std::string(3'000'000, 'x');
  send_node(first, *manager, node->id, {node->meta.version, 0}, std::move(spec), [] {});
}

// Handles a node whose board lost its card. As an operator does, it first demotes and then removes
// the node.
bool Workload::remove_lost_node(const es::Node& node, Board& manager) {
  // The node joined after start(), and no client changed it.
  if (first_specs_.emplace(node.id, node.spec).second)
    record_existing("node/" + node.id.to_string(),
                    value_of(node.spec.labels, digest_of(node.spec)));
  const auto done = [this] { --pending_cleanups_; };
  if (node.spec.role == NodeRole::kManager) {
    NodeSpec spec = node.spec;
    spec.role = NodeRole::kWorker;
    ++pending_cleanups_;
    send_node(options_.clients, manager, node.id, {node.meta.version, 0}, std::move(spec), done);
  } else if (!node.manager) {
    ++pending_cleanups_;
    remove_node(options_.clients, manager, node.id, done);
  }
  return true;
}

bool Workload::restore_node(const es::Node& node, Board& manager) {
  if (!cluster_.has(node.id)) return remove_lost_node(node, manager);
  const auto first = first_specs_.find(node.id);
  if (first == first_specs_.end()) return false;
  if (node.spec.role == first->second.role &&
      node.spec.availability == first->second.availability) {
    return false;
  }
  NodeSpec spec = node.spec;
  spec.role = first->second.role;
  spec.availability = first->second.availability;
  ++pending_cleanups_;
  send_node(options_.clients, manager, node.id, {node.meta.version, 0}, std::move(spec),
            [this] { --pending_cleanups_; });
  return true;
}

bool Workload::clean_up() {
  if (pending_cleanups_ > 0) return false;
  Board* manager = cluster_.leader();
  if (manager == nullptr) return false;
  // A copy, because a command may complete at once and change the tables.
  const state::Tables tables = *manager->node()->tables();
  bool clean = true;
  for (const auto& [id, node] : tables.rows<es::Node>()) {
    if (restore_node(*node, *manager)) clean = false;
  }
  // The operator gives up the data that a pending task waits for in vain.
  for (const auto& [id, copy] : tables.rows<VolumeCopy>()) {
    const auto waits_in_vain = [&](const auto& row) {
      const std::string& reason = row.second->status.err;
      return state::needs_node(*row.second) && reason.starts_with(copy->title() + " ") &&
             (!tables.node(copy->node_id) || reason.find("no copy is in use") != std::string::npos);
    };
    if (copy->state == CopyState::kAbandoned ||
        !std::ranges::any_of(tables.rows<Task>(), waits_in_vain))
      continue;
    ++pending_cleanups_;
    manager->command(orchestrator::AbandonVolume{copy->name, copy->node_id.to_string()},
                     [this](const auto&) { --pending_cleanups_; });
    return false;
  }
  for (const auto& [id, service] : tables.rows<Service>()) {
    if (service->spec.labels.contains(kStackLabel)) continue;  // Its own workload judges it.
    const Resources& wanted = service->spec.task->resources.reservations;
    if (wanted.memory_bytes <= kMaxKeptReservationBytes && wanted.generic.empty() &&
        !names_devices(*service->spec.task))
      continue;
    clean = false;
    ++pending_cleanups_;
    const auto label = service->spec.labels.find("made");
    const Seen seen{service->meta.version,
                    history_.token(label == service->spec.labels.end() ? "?" : label->second)};
    submit(*manager,
           operation(options_.clients, linearizability::Kind::kRemove,
                     "service/" + service->spec.name, seen),
           orchestrator::RemoveService{id}, [this] { --pending_cleanups_; });
  }
  return clean;
}

std::string Workload::check() const {
  if (!violation_.empty()) return violation_;
  const linearizability::Verdict verdict = linearizability::check(history_);
  return verdict.is_linearizable() ? std::string() : verdict.text;
}

}  // namespace es::sim
