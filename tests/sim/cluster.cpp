#include "tests/sim/cluster.h"

#include <algorithm>
#include <utility>

namespace es::sim {

namespace {

constexpr Duration kCheckInterval = milliseconds(5);       // the resolution of run_until()
constexpr Duration kLivenessInterval = milliseconds(500);  // far below kMaxLivenessLag

std::string random_bytes(Prng& prng, size_t count) {
  std::string bytes;
  while (bytes.size() < count) bytes.push_back(static_cast<char>(prng.next()));
  return bytes;
}

}  // namespace

Cluster::Cluster(const ClusterOptions& options)
    : options_(options),
      prng_(options.seed),
      world_(std::make_unique<World>(prng_.next(), options.network)) {
  world_->sync_time = options.sync_time;
  world_->bounds = options.bounds;
  world_->max_store_queue = options.max_store_queue;
  secrets_ = {random_bytes(prng_, 16), random_bytes(prng_, 16)};
  world_->network.on_break([this](size_t at, size_t peer, ports::Channel channel) {
    boards_[at]->on_connection_lost(peer, channel);
  });
  world_->script.is_connected = [this](NodeId a, NodeId b) {
    const auto from = std::ranges::find(boards_, a, &Board::id);
    const auto to = std::ranges::find(boards_, b, &Board::id);
    return from != boards_.end() && to != boards_.end() && (*to)->has_power() &&
           world_->network.reaches((*from)->index(), (*to)->index());
  };
  world_->network.on_stall([this](size_t at, size_t peer) { boards_[at]->on_stalled(peer); });
}

Board& Cluster::make(const std::string& name, NodeDescription description, NodeRole role,
                     std::string ip) {
  const size_t index = boards_.size();
  if (ip.empty())
    ip = "10.77." + std::to_string(index / 250) + "." + std::to_string(index % 250 + 1);
  boards_.push_back(std::make_unique<Board>(*world_, index, name, std::move(description),
                                            SocketAddress{std::move(ip), 2377}, prng_.next(),
                                            [this](size_t at) -> Board& { return *boards_[at]; }));
  first_roles_.push_back(role);
  return *boards_.back();
}

Board& Cluster::copy(const Board& original, const std::string& name, std::string ip) {
  Board& made = make(name, original.description(), first_roles_[original.index()], std::move(ip));
  made.copy_card(original);
  return made;
}

Board& Cluster::add(const std::string& name, NodeDescription description, NodeRole role,
                    NodeAvailability availability, std::string ip, std::string secret) {
  description.hostname = name;
  // Names in scenarios may contain '/' ("manager/1"), host names may not.
  std::replace(description.hostname.begin(), description.hostname.end(), '/', '-');
  Board& board = make(name, std::move(description), role, std::move(ip));
  if (board.index() == 0) {
    es::Cluster cluster;
    cluster.id = ClusterId::draw(prng_);
    cluster.join_secrets = secrets_;
    cluster.gossip_keys = {random_bytes(prng_, 16)};
    cluster.gossip_key_since = world_->wall();
    cluster.next_raft_id = 2;
    cluster.network_plan = options_.network_plan;
    cluster.spec.labels = options_.labels;
    board.init(cluster, availability);
  } else {
    if (secret.empty()) secret = role == NodeRole::kManager ? secrets_.manager : secrets_.worker;
    board.join(0, secret, availability);
  }
  return board;
}

Board& Cluster::add_restored(const std::string& name, NodeDescription description,
                             const state::Tables& saved) {
  description.hostname = name;
  Board& board = make(name, std::move(description), NodeRole::kManager, {});
  check_invariants();
  invariants_.begin_restored_cluster(board.restore(saved));
  return board;
}

Board* Cluster::find(const std::string& name) {
  const auto found = std::find_if(boards_.rbegin(), boards_.rend(),
                                  [&](const auto& board) { return board->name() == name; });
  return found == boards_.rend() ? nullptr : found->get();
}

// Checks the boards that did something, before anything else happens.
void Cluster::check_invariants() {
  for (const size_t index : std::exchange(world_->touched, {})) {
    boards_[index]->mark_checked();
    invariants_.check(*boards_[index], world_->schedule.now());
  }
}

void Cluster::run(Duration time) {
  Schedule& schedule = world_->schedule;
  const Instant end = schedule.now() + time;
  check_invariants();
  while (schedule.has_before(end)) {
    schedule.step();
    if (!world_->touched.empty()) check_invariants();
    if (schedule.now() < next_liveness_check_) continue;
    next_liveness_check_ = schedule.now() + kLivenessInterval;
    invariants_.check_liveness(boards_, *world_);
    invariants_.check_floating_address(boards_, *world_);
  }
  schedule.run_until(end);
}

bool Cluster::run_until(Duration time, const std::function<bool()>& condition) {
  const Instant end = world_->schedule.now() + time;
  while (!condition()) {
    if (world_->schedule.now() >= end) return false;
    run(kCheckInterval);
  }
  return true;
}

Board* Cluster::leader() {
  Board* found = nullptr;
  for (const auto& board : boards_) {
    if (!invariants_.is_current(*board) || !board->node()->leads()) continue;
    if (found == nullptr ||
        board->node()->replica()->raft().term() > found->node()->replica()->raft().term()) {
      found = board.get();
    }
  }
  return found;
}

const state::Tables* Cluster::tables() {
  if (Board* board = leader()) return board->node()->tables();
  for (const auto& board : boards_) {
    if (invariants_.is_current(*board) && board->node()->tables() != nullptr)
      return board->node()->tables();
  }
  return nullptr;
}

Result<orchestrator::CommandResult> Cluster::command(orchestrator::Command command) {
  auto outcome = std::make_shared<std::optional<Result<orchestrator::CommandResult>>>();
  run_until(seconds(10), [&] { return leader() != nullptr; });
  Board* board = leader();
  if (board == nullptr) return unavailable("nobody leads");
  board->command(std::move(command), [outcome](Result<orchestrator::CommandResult> result) {
    *outcome = std::move(result);
  });
  run_until(seconds(30), [&] { return outcome->has_value(); });
  if (!*outcome) return Error{Errc::kTimeout, "no response"};
  return std::move(**outcome);
}

void Cluster::readmit() {
  const Board* leader = this->leader();
  if (leader == nullptr) return;
  const JoinSecrets& secrets = leader->node()->tables()->cluster()->join_secrets;
  for (const auto& board : boards_) {
    if (!board->has_power() || board->is_up() || board->is_member()) continue;
    const bool manages = first_roles_[board->index()] == NodeRole::kManager;
    board->join(leader->index(), manages ? secrets.manager : secrets.worker,
                NodeAvailability::kActive);
  }
}

bool Cluster::has(NodeId id) const {
  return std::any_of(boards_.begin(), boards_.end(),
                     [id](const auto& board) { return board->id() == id; });
}

void Cluster::kill_daemon(Board& board) { board.kill_daemon(); }

void Cluster::power_off(Board& board) { board.power_off(); }

void Cluster::start(Board& board) { board.start(); }

void Cluster::cut(Board& board) { world_->network.cut_off(board.index(), boards_.size()); }

void Cluster::heal() {
  world_->network.heal();
  for (const auto& board : boards_) board->set_link(true);
}

}  // namespace es::sim
