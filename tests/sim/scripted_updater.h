#pragma once
// ScriptedUpdater: the timer of one board, and the host of the product's own core/updater, as
// services/onboard/updater is on a real board. All its steps take virtual time.

#include <functional>
#include <map>
#include <memory>
#include <set>

#include "core/updater/next_step.h"
#include "core/updater/situation.h"
#include "tests/sim/bundle_servers.h"
#include "tests/sim/cluster.h"

namespace es::sim {

// What the updaters of one site share.
struct UpdaterWorld {
  Cluster& cluster;
  std::string series;
  // A shorter pause of the timer also makes the days of the updater shorter.
  Duration interval = updater::kTimerInterval;
  std::string card_window = {};
  BundleServers servers = {};
  // If this is set, it is asked before and after each step whether the run is killed there.
  std::function<bool()> kills = {};
  std::set<size_t> full_disks = {};  // by board
  uint64_t write_count = 0;          // of all commands that the updaters have sent
  std::string violation = {};        // the first promise that a step has broken
};

class ScriptedUpdater {
 public:
  // Starts the timer. This object must stay for as long as the cluster runs.
  ScriptedUpdater(UpdaterWorld& world, Board& board);

  // Does nothing while a run is under way, or the board is off.
  void begin_run(updater::Trigger trigger);
  // What `bundle apply --dry-run` prints with a program that works.
  updater::UsableServers usable_servers() const;

 private:
  using Stage = updater::Stage;
  // What a reboot erases.
  struct RunDirectory {
    uint64_t boot = 0;
    updater::Notes notes = {};
    std::map<std::string, BundleFile> files = {};  // the last one of each source
    std::set<std::string> damaged = {};            // the sources whose file was found to be so
  };
  struct Process {
    updater::Facts facts;
    updater::Memory memory = {};
    updater::Step step = {};
    uint64_t program = 0;  // its number
    bool has_stick = false;
    uint64_t wait_count = 0;  // An answer counts only for the newest wait.
  };

  void tick();
  void end_run();
  bool is_killed();
  // Returns a function that calls `then` once, from the schedule, unless the run has ended before. After
  // `timeout`, it is called with an error.
  std::function<void(Status)> await(Duration timeout, std::function<void(Status)> then);
  void after(Duration delay, std::function<void()> then);
  void look();
  void decide(Result<std::vector<Channel>> channels);
  updater::Source source_named(const std::string& id) const;
  void run_step();
  void finish(updater::Outcome outcome);
  void finish(const Status& status) { finish(updater::Outcome::of(status)); }
  void submit(orchestrator::Command command);

  void ask(const std::string& source);
  void install(const updater::Install& step);
  void fetch(const updater::Install& step, const PublishedBundle& bundle);
  void compare(const PublishedBundle& bundle);
  void deploy(const updater::Install& step, const PublishedBundle& bundle);
  // Asks `ended` once a second, until it returns the result of the step.
  void watch(std::function<std::optional<Status>(const state::Tables&)> ended);
  const state::Tables* tables() const { return board_.is_up() ? board_.node()->tables() : nullptr; }

  UpdaterWorld& world_;
  Board& board_;
  Schedule& schedule_ = world_.cluster.world().schedule;
  ScriptedUpgrades& upgrades_ = world_.cluster.upgrades();
  RunDirectory run_directory_;
  std::shared_ptr<Process> process_;  // null between runs
  Instant began_at_;
  // These are on the card.
  uint64_t key_list_ = 0;
  BundleId node_record_;
  ChannelSettings stored_settings_;
  std::set<std::pair<std::string, Stage>> download_;  // the parts of bundles, by their digests
};

// Gives each board an updater, and lets the upgrades try new programs with its servers.
class Updaters {
 public:
  explicit Updaters(UpdaterWorld world);

  UpdaterWorld& world() { return world_; }
  ScriptedUpdater& of(const Board& board) { return *by_board_.at(board.index()); }

 private:
  UpdaterWorld world_;
  std::vector<std::unique_ptr<ScriptedUpdater>> by_board_;
};

}  // namespace es::sim
