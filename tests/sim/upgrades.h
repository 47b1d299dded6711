#pragma once
// ScriptedUpgrades: the part of an upgrade that the daemons and their supervisors do on real boards
// (docs/internals/formats/upgrade.md). The leader's roll-out is the real one,
// core/orchestrator/upgrade.h.
//
// It also checks two invariants: an upgrade never takes so many managers down that the quorum is
// lost, and no manager holds data above the feature level of its program.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/orchestrator/commands/command.h"
#include "core/updater/program_check.h"
#include "tests/sim/board.h"

namespace es::sim {

// A version of edgeswarm, as a bundle carries it.
struct Program {
  enum class Conduct : uint8_t { kWorks, kCrashes, kHangs };

  std::string version = "first";
  uint32_t feature_level = kFeatureLevel;
  Conduct conduct = Conduct::kWorks;
  std::string bundle = {};  // the digest; empty for the program that the card was flashed with
  uint64_t number = 0;      // If it is not 0, no board replaces this program with a lower one.
  bool can_use_channel = true;

  bool is_good() const { return conduct == Conduct::kWorks && can_use_channel; }
};

class ScriptedUpgrades {
 public:
  using Boards = std::vector<std::unique_ptr<Board>>;

  // Both must outlive this object.
  ScriptedUpgrades(World& world, const Boards& boards) : world_(world), boards_(boards) {}

  // Stores a bundle with the program on the manager, as `edgeswarm upgrade` does first. Returns the
  // command that starts the roll-out. The cluster refuses it until the manager has reported the bundle.
  orchestrator::StartUpgrade upload(Board& manager, Program program);

  // Installs the program without the cluster, and starts it, as a repair does. Errors: kInvalid.
  Status install_here(Board& board, const Program& program);
  // `servers` returns those from which the board gets a header, if its program can use the channel.
  void set_servers(std::function<updater::UsableServers(const Board&)> servers) {
    servers_ = std::move(servers);
  }

  // The program that the board runs, or would run without its current trial.
  const Program& program_of(const Board& board) { return cards_[board.index()].current; }
  bool is_on_trial(const Board& board) { return cards_[board.index()].trial.has_value(); }
  bool has_rejected(const Board& board, const Program& program) {
    return cards_[board.index()].rejected.contains(program.number);
  }
  // Returns true if the board has taken a program that cannot use the channel while no server answered.
  bool was_blind(const Board& board) { return cards_[board.index()].was_blind; }
  // Whether any board is between the receipt of an order and the end of its trial.
  bool is_busy() const;
  // The first invariant that was broken; empty: none.
  const std::string& violation() const { return violation_; }

 private:
  enum class Phase : uint8_t { kAnnounced, kRestarting, kOnTrial };
  struct Trial {
    Program program;
    Phase phase = Phase::kAnnounced;
    Instant until = {};       // the end of the phase
    uint64_t generation = 0;  // of the board; another one means that a fault has come between
  };
  // What one board keeps about its programs.
  struct Card {
    Program current;
    std::optional<Program> previous;
    std::optional<Trial> trial;
    Instant next_send;            // of an order, as the source
    std::set<uint64_t> rejected;  // the numbers of the programs that have failed here
    bool was_blind = false;
  };

  void poll();
  void send_order(Board& source);
  Status check_uses_channel(const Board& board, const Program& program);
  void accept(Board& board, const UpgradeOrder& order);
  void advance_trial(Board& board, Card& card);
  void enter(Board& board, Phase phase, Duration time);
  void end_trial(Board& board, const std::string& error,
                 UpgradeFault fault = UpgradeFault::kBroken);
  void check_quorum(const Board& restarting);
  void check_feature_level(const Board& board);

  World& world_;
  const Boards& boards_;
  std::map<std::string, Program> bundles_;                       // by digest
  std::map<size_t, Card> cards_;                                 // by board
  std::function<updater::UsableServers(const Board&)> servers_;  // empty: there is no channel
  std::string violation_;
};

}  // namespace es::sim
