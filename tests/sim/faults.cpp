#include "tests/sim/faults.h"

#include <algorithm>
#include <array>
#include <utility>

namespace es::sim {

namespace {

constexpr std::array<std::string_view, kFaultKinds> kNames = {
    "kill",         "power off",   "die at write", "restart loop", "cut off",       "cut one way",
    "cut pair",     "split",       "clog",         "slow",         "black hole",    "disk stalls",
    "disk refuses", "clock jumps", "1970",         "starts hang",  "exits lost",    "move",
    "corruption",   "wiped",       "shutdown",     "unplugged",    "site power off"};

// The first kinds are the most common on real boards.
constexpr std::array<uint64_t, kFaultKinds> kWeights = {6, 6, 6, 2, 4, 3, 3, 3, 2, 2, 3, 3,
                                                        3, 1, 1, 2, 2, 2, 2, 1, 3, 3, 1};

std::string seconds_text(Duration time) {
  return std::to_string(time.ms() / 1'000) + "." + std::to_string(time.ms() % 1'000 / 100) + " s";
}

FaultKind draw_kind(Prng& prng) {
  uint64_t sum = 0;
  for (const uint64_t weight : kWeights) sum += weight;
  uint64_t drawn = prng.below(sum);
  size_t kind = 0;
  while (drawn >= kWeights[kind]) drawn -= kWeights[kind++];
  return static_cast<FaultKind>(kind);
}

uint64_t draw_amount(Prng& prng, FaultKind kind) {
  switch (kind) {
    case FaultKind::kDieAtWrite:
      return 1 + prng.below(24);
    case FaultKind::kSplit:
      return prng.next();
    case FaultKind::kCorruption:
      return prng.below(40);
    case FaultKind::kClog:
      return 2'000 + prng.below(200'000);
    case FaultKind::kSlow:
      return 50 + prng.below(5'000);
    case FaultKind::kBlackHole:
      return 200 + prng.below(kLargePacketBytes - 200);
    case FaultKind::kWallJumps:
      return prng.below(2 * 86'400 * 400);
    default:
      return prng.below(8);  // how many of the pending writes a crash keeps
  }
}

}  // namespace

std::string to_string(const Fault& fault, Cluster& cluster) {
  const auto name = [&](size_t board) {
    return board < cluster.size() ? cluster.board(board).name() : std::to_string(board);
  };
  return "+" + seconds_text(fault.at) + " for " + seconds_text(fault.lasts) + ": " +
         std::string(kNames[static_cast<size_t>(fault.kind)]) + " " + name(fault.board) + ", " +
         name(fault.other) + " (" + std::to_string(fault.amount) + ")";
}

Duration draw_length(Prng& prng) {
  const uint64_t most_ms = prng.chance(1, 12) ? 40'000 : prng.chance(1, 4) ? 12'000 : 4'000;
  return milliseconds(static_cast<int64_t>(100 + prng.below(most_ms)));
}

bool loses_data(FaultKind kind) {
  return kind == FaultKind::kCorruption || kind == FaultKind::kWiped;
}

std::vector<Fault> draw_faults(Prng& prng, size_t boards, Duration span, size_t count,
                               bool may_wipe) {
  std::vector<Fault> list;
  bool lost = false;
  for (size_t i = 0; i < count; ++i) {
    Fault fault;
    fault.at = milliseconds(static_cast<int64_t>(prng.below(static_cast<uint64_t>(span.ms()))));
    fault.lasts = draw_length(prng);
    fault.kind = draw_kind(prng);
    if (fault.kind == FaultKind::kWiped && !may_wipe) fault.kind = FaultKind::kPowerOff;
    if (loses_data(fault.kind) && std::exchange(lost, true)) fault.kind = FaultKind::kKill;
    fault.board = prng.below(boards);
    fault.other = (fault.board + 1 + prng.below(boards - 1)) % boards;
    fault.amount = draw_amount(prng, fault.kind);
    list.push_back(fault);
  }
  std::stable_sort(list.begin(), list.end(),
                   [](const Fault& a, const Fault& b) { return a.at < b.at; });
  return list;
}

std::vector<Fault> draw_transient_faults(Prng& prng, size_t boards, Duration span, size_t count) {
  std::vector<Fault> list = draw_faults(prng, std::max<size_t>(boards, 2), span, count, false);
  std::erase_if(list, [boards](const Fault& fault) {
    const bool needs_other =
        fault.kind == FaultKind::kCutOneWay || fault.kind == FaultKind::kCutPair;
    return loses_data(fault.kind) || fault.board >= boards || (needs_other && boards == 1);
  });
  return list;
}

void FaultInjector::begin() {
  Schedule& schedule = cluster_.world().schedule;
  for (const Fault& fault : list_) {
    schedule.after(fault.at, [this, &fault] {
      if (!ended_) inject(fault);
    });
    schedule.after(fault.at + fault.lasts, [this, &fault] {
      if (!ended_) repair(fault);
    });
  }
}

void FaultInjector::end() {
  ended_ = true;
  cluster_.heal();
  for (size_t i = 0; i < cluster_.size(); ++i) {
    Board& board = cluster_.board(i);
    board.set_wall_error({});
    board.handle(node::ShutdownChanged{false});
    board.runtime().set_faults({});
    board.disk().die_at(0, false, nullptr);  // cancelled
    board.disk().set_refusing(false);
    cluster_.start(board);
  }
}

template <class Act>
void FaultInjector::for_each_other(size_t board, Act act) {
  for (size_t other = 0; other < cluster_.size(); ++other) {
    if (other != board) act(other);
  }
}

void FaultInjector::crash(Board& board, uint64_t kept) {
  board.disk().crash(kept);
  cluster_.kill_daemon(board);
}

void FaultInjector::inject(const Fault& fault) {
  cluster_.world().add_to_trace("fault", [&] { return to_string(fault, cluster_); });
  switch (fault.kind) {
    case FaultKind::kCutOff:
    case FaultKind::kCutOneWay:
    case FaultKind::kCutPair:
    case FaultKind::kSplit:
    case FaultKind::kClog:
    case FaultKind::kSlow:
    case FaultKind::kBlackHole:
      return inject_network(fault);
    default:
      return inject_board(fault);
  }
}

void FaultInjector::inject_network(const Fault& fault) {
  Network& network = cluster_.world().network;
  switch (fault.kind) {
    case FaultKind::kCutOff:
      return network.cut_off(fault.board, cluster_.size());
    case FaultKind::kCutOneWay:
      return network.cut(fault.board, fault.other);
    case FaultKind::kCutPair:
      network.cut(fault.board, fault.other);
      return network.cut(fault.other, fault.board);
    case FaultKind::kSplit:
      for (size_t a = 0; a < cluster_.size(); ++a) {
        for_each_other(a, [&](size_t b) {
          if (((fault.amount >> a) ^ (fault.amount >> b)) & 1) network.cut(a, b);
        });
      }
      return;
    case FaultKind::kClog:
      return for_each_other(fault.board,
                            [&](size_t b) { network.clog(fault.board, b, fault.amount); });
    case FaultKind::kBlackHole:
      return for_each_other(fault.board, [&](size_t b) {
        const auto max_bytes = static_cast<size_t>(fault.amount);
        network.limit_packets(fault.board, b, max_bytes);
        if (max_bytes % 2 == 0) network.limit_packets(b, fault.board, max_bytes);
      });
    default:
      return for_each_other(fault.board, [&](size_t b) {
        const Duration delay = milliseconds(static_cast<int64_t>(fault.amount));
        if (fault.amount % 4 == 0) return network.fill_queue(fault.board, b, delay);
        if (fault.amount % 4 == 1) return network.fill_queue(b, fault.board, delay);
        network.slow(fault.board, b, delay);
        network.slow(b, fault.board, delay);
      });
  }
}

void FaultInjector::inject_board(const Fault& fault) {
  Board& board = cluster_.board(fault.board);
  switch (fault.kind) {
    case FaultKind::kKill:
      return crash(board, fault.amount);
    case FaultKind::kCorruption:
    case FaultKind::kWiped:
      // If the only manager loses its log, the cluster is lost. Count the managers before this
      // board goes down: it may be the only one that knows them.
      may_lose_data_ = count_managers() >= 3;
      [[fallthrough]];
    case FaultKind::kPowerOff:
    case FaultKind::kMoves:
      board.disk().crash(fault.amount);
      return cluster_.power_off(board);
    case FaultKind::kDieAtWrite:
      return board.disk().die_at((fault.amount + 1) / 2, fault.amount % 2 == 1,
                                 [this, &board] { cluster_.kill_daemon(board); });
    case FaultKind::kRestartLoop:
      return loop_restarts(board, cluster_.world().schedule.now() + fault.lasts);
    case FaultKind::kDiskStalls:
      return board.disk().stall(fault.lasts);
    case FaultKind::kDiskRefuses:
      return board.disk().set_refusing(true);
    case FaultKind::kWallJumps:
      return board.set_wall_error(seconds(static_cast<int64_t>(fault.amount) - 86'400 * 400));
    case FaultKind::kWallIn1970:
      crash(board, fault.amount);
      cluster_.power_off(board);
      board.set_wall_error(WallTime{0} - cluster_.world().wall());
      return cluster_.world().schedule.after(milliseconds(300),
                                             [this, &board] { cluster_.start(board); });
    case FaultKind::kShutdown:
      if (board.is_up()) board.shut_down();
      return;
    case FaultKind::kUnplugged:
      cluster_.cut(board);
      return board.set_link(false);
    case FaultKind::kSitePowerOff:
      for (size_t i = 0; i < cluster_.size(); ++i) {
        cluster_.board(i).disk().crash(fault.amount);
        cluster_.power_off(cluster_.board(i));
      }
      return;
    case FaultKind::kStartsHang:
      return board.runtime().set_faults({.starts_hang = true});
    default:
      return board.runtime().set_faults({.exits_are_lost = true});
  }
}

// Ends one fault. Damage from other faults stays until they end, too.
void FaultInjector::repair(const Fault& fault) {
  cluster_.world().add_to_trace("over", [&] { return to_string(fault, cluster_); });
  Network& network = cluster_.world().network;
  Board& board = cluster_.board(fault.board);
  switch (fault.kind) {
    case FaultKind::kCutOneWay:
    case FaultKind::kCutPair:
      network.reconnect(fault.board, fault.other);
      return network.reconnect(fault.other, fault.board);
    case FaultKind::kCutOff:
    case FaultKind::kSplit:
    case FaultKind::kClog:
    case FaultKind::kSlow:
    case FaultKind::kBlackHole:
      return cluster_.heal();
    case FaultKind::kUnplugged:
      return cluster_.heal();
    case FaultKind::kShutdown:
      board.handle(node::ShutdownChanged{false});
      return cluster_.start(board);
    case FaultKind::kSitePowerOff:
      for (size_t i = 0; i < cluster_.size(); ++i) {
        Board& next = cluster_.board((fault.board + i) % cluster_.size());
        cluster_.world().schedule.after(milliseconds(static_cast<int64_t>(300 * i * fault.amount)),
                                        [this, &next] {
                                          if (!ended_) cluster_.start(next);
                                        });
      }
      return;
    case FaultKind::kDiskRefuses:
      board.disk().set_refusing(false);
      if (fault.amount % 2 == 1) cluster_.kill_daemon(board);
      return cluster_.start(board);
    case FaultKind::kCorruption:
      // If one of two managers heals and the other one restarts, neither can win: the quorum is
      // lost.
      if (!board.is_up() && may_lose_data_ && count_managers() >= 3)
        corrupt_disk(board, fault.amount);
      return cluster_.start(board);
    case FaultKind::kWiped:
      if (!board.is_up() && may_lose_data_ && count_managers() >= 3) board.wipe();
      return cluster_.start(board);
    case FaultKind::kDiskStalls:
      return;
    case FaultKind::kDieAtWrite:
      board.disk().die_at(0, false, nullptr);  // cancelled
      return cluster_.start(board);
    case FaultKind::kWallJumps:
    case FaultKind::kWallIn1970:
      return board.set_wall_error({});
    case FaultKind::kStartsHang:
    case FaultKind::kExitsLost:
      return board.runtime().set_faults({});
    case FaultKind::kMoves:
      if (board.is_up()) cluster_.power_off(board);  // the end of another fault started it
      board.move("10.78." + std::to_string(moves_ / 250) + "." + std::to_string(moves_ % 250 + 1));
      ++moves_;
      return cluster_.start(board);
    default:
      return cluster_.start(board);
  }
}

void FaultInjector::corrupt_disk(Board& board, uint64_t position) {
  if (position % 4 == 0 && board.disk().corrupt_snapshot()) return;
  board.disk().corrupt_log(position);
}

// Counts the nodes that are managers in the tables and voters in the longest Raft log. During a
// role change they are only one of the two.
size_t FaultInjector::count_managers() {
  const state::Tables* tables = cluster_.tables();
  if (tables == nullptr) return 0;
  const raft::Raft* longest = nullptr;
  for (size_t i = 0; i < cluster_.size(); ++i) {
    const Board& board = cluster_.board(i);
    if (!board.is_up() || board.node()->replica() == nullptr) continue;
    const raft::Raft& raft = board.node()->replica()->raft();
    if (longest == nullptr ||
        std::pair(raft.log().last_term(), raft.log().last_index()) >
            std::pair(longest->log().last_term(), longest->log().last_index())) {
      longest = &raft;
    }
  }
  if (longest == nullptr) return 0;
  const auto& voters = longest->config().voters;
  const auto& nodes = tables->rows<es::Node>();
  return static_cast<size_t>(std::count_if(nodes.begin(), nodes.end(), [&](const auto& row) {
    return row.second->manager &&
           std::count(voters.begin(), voters.end(), row.second->manager->raft_id) > 0;
  }));
}

void FaultInjector::loop_restarts(Board& board, Instant until) {
  if (ended_ || cluster_.world().schedule.now() >= until) return;
  if (board.is_up())
    crash(board, 1);
  else
    cluster_.start(board);
  cluster_.world().schedule.after(milliseconds(board.is_up() ? 700 : 150),
                                  [this, &board, until] { loop_restarts(board, until); });
}

}  // namespace es::sim
