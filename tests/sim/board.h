#pragma once
// Board: one simulated machine. It has a disk and containers that outlive the daemon, and runs the
// product's own core/membership and core/driver over ports in virtual time.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "core/driver/driver.h"
#include "core/membership/lifecycle.h"
#include "tests/sim/disk.h"
#include "tests/sim/fake_signer.h"
#include "tests/sim/fast_hash.h"
#include "tests/sim/image_fetcher.h"
#include "tests/sim/lan.h"
#include "tests/sim/network.h"
#include "tests/sim/scripted_devices.h"
#include "tests/sim/scripted_mirrors.h"
#include "tests/sim/scripted_runtime.h"
#include "tests/sim/trace.h"

namespace es::sim {

// State that all boards share. Owned by the cluster.
struct World {
  Schedule schedule;
  Script script;
  ImageRegistry registry;
  Network network;
  Segment segment{schedule, network};
  FastHash trace;  // of every event that reached a node, in order
  uint64_t steps = 0;
  std::vector<size_t> touched;      // boards with unchecked events
  std::unique_ptr<Trace> readable;  // null: no trace is kept
  LogSink log;                      // gets the records of all boards; may be empty
  std::map<std::string, size_t> board_by_ip;
  // More than one board: copies of one card, in the order of their last start
  std::map<NodeId, std::vector<size_t>> boards_by_node;
  Duration sync_time = milliseconds(1);
  node::ReplicaBounds bounds;
  size_t max_store_queue = Disk::kMaxQueue;
  WallTime wall_zero{1'700'000'000'000'000'000};

  World(uint64_t seed, NetworkOptions options) : network(schedule, seed, options) {}
  template <class MakeText>
  void add_to_trace(std::string_view who, MakeText make_text) {
    if (readable) readable->add(schedule.now(), who, make_text());
  }
  WallTime wall() const { return wall_zero + (schedule.now() - Instant{0}); }
};

class Board : private ports::Transport,
              private ports::Clock,
              private driver::Host,
              private ImageFetcher::Host {
 public:
  using CommandCallback = std::function<void(Result<orchestrator::CommandResult>)>;
  using Peers = std::function<Board&(size_t)>;

  Board(World& world, size_t index, std::string name, NodeDescription description,
        SocketAddress address, uint64_t seed, Peers peers);
  ~Board() override;

  // Creates a new cluster with this board as its first manager.
  void init(const Cluster& cluster, NodeAvailability availability);
  // Makes this board the only manager of the cluster in a backup. Returns Cluster::restored_at.
  WallTime restore(const state::Tables& saved);
  // Asks `manager` to admit this board, and repeats the request until it does. A second call
  // replaces the manager and the secret.
  void join(size_t manager, const std::string& secret, NodeAvailability availability);
  // Why a manager refused this board since the last join(); empty: none did.
  const std::string& join_refusal() const { return join_refusal_; }
  void give_up_joining() { joining_.reset(); }
  // `leave --force`. Pre: is_up().
  void leave();

  void kill_daemon();  // containers keep running
  void power_off();    // containers stop, too
  void start();        // starts the daemon; powers the board on first
  // `init --force-new-cluster` on this manager. Pre: the daemon does not run.
  void force_new_cluster();
  // `node unfence`. Pre: is_up().
  void unfence();
  void set_hostname(std::string hostname);
  // Whether its joins are those of `edgeswarm join`, and not unattended ones.
  void set_needs_own_name(bool needs) { needs_own_name_ = needs; }
  // Replaces this board's card with a copy of the other board's card. Pre: !is_up(), and `other`
  // has a certificate.
  void copy_card(const Board& other);
  bool is_up() const { return driver_ != nullptr; }
  bool is_member() const {
    return !membership_lost_ && node::LocalNode::membership_on(disk_.content()).value().has_value();
  }

  // Submits the command to this board's daemon. Besides the command's own errors, `done` gets
  // kUnavailable if no daemon runs, and kTimeout after 20 s.
  void command(orchestrator::Command command, CommandCallback done);
  // A read barrier: calls `done` when this board's tables are current. Errors: kUnavailable if no
  // daemon runs, and those of the barrier.
  void read(std::function<void(Status)> done);

  const std::string& name() const { return name_; }
  size_t index() const { return index_; }
  NodeId id() const { return id_; }
  // Null while the daemon does not run.
  const node::LocalNode* node() const { return driver_ ? &driver_->node() : nullptr; }
  ScriptedRuntime& runtime() { return runtime_; }
  const ScriptedRuntime& runtime() const { return runtime_; }
  ScriptedMirrors& mirrors() { return mirrors_; }
  const ScriptedMirrors& mirrors() const { return mirrors_; }
  // The daemon notices a change as late as a real one does.
  ScriptedDevices& change_devices();
  BoardImages& stored_images() { return stored_images_; }
  // Pre: is_up().
  ImageFetcher& fetcher() { return *fetcher_; }
  const SocketAddress& address() const { return address_; }

  // An event on this board that must never happen; empty: none did.
  const std::string& violation() const { return violation_; }

  void handle(node::EventBody body);
  // The invariants were checked for all events so far.
  void mark_checked() { touched_ = false; }
  void on_connection_lost(size_t peer, ports::Channel channel);
  void on_stalled(size_t peer);

  // --- faults
  // Gives the board a new address, as a new DHCP lease does: its connections end, and the old
  // address leads nowhere.
  void move(const std::string& ip);
  // Tells the daemon, also after its next start, whether the cable is in. Cuts no connection.
  void set_link(bool has_link);
  // Begins an orderly shutdown, and powers the board off when its daemon is done. Pre: is_up().
  void shut_down(bool reboots = false);
  // What the board does when the leader orders a reboot.
  enum class RebootConduct : uint8_t { kReturns, kStaysOff, kFails };
  void set_reboot_conduct(RebootConduct conduct) { reboot_conduct_ = conduct; }
  // The board's clock differs from the true time of day by `error`.
  void set_wall_error(Duration error) { wall_error_ = error; }
  Duration wall_error() const { return wall_error_; }
  // Installs another version of edgeswarm. It runs from the next start on.
  void install(uint32_t feature_level) { feature_level_ = feature_level; }
  // Changes what the node says about its last upgrade, now and after each start.
  void report_upgrade(const UpgradeReport& report);
  void report_board(const BoardDescription& board);
  // Replaces the card with a new, empty one. Pre: !is_up().
  void wipe();
  const LanPort& lan() const { return lan_; }
  Disk& disk() { return disk_; }
  FakeSigner& signer() { return signer_; }
  const FakeSigner& signer() const { return signer_; }
  const Disk& disk() const { return disk_; }
  const NodeDescription& description() const { return description_; }
  // Increases with each start and each death of the daemon.
  uint64_t generation() const { return generation_; }
  // When the daemon last started or stopped, or the board last moved.
  Instant changed_at() const { return changed_at_; }
  Instant link_changed_at() const { return link_changed_at_; }  // far in the past: never
  // Changes in this manager's tables since the last call.
  std::vector<state::Event> take_events() { return std::exchange(events_, {}); }
  bool has_power() const { return powered_; }

 private:
  // ports::Transport
  Status send(NodeId to, const SocketAddress& address, ports::Channel channel,
              std::string bytes) override;
  void send_on_all_connections(NodeId to, const SocketAddress& address, std::string bytes) override;
  void reply(uint64_t connection, std::string bytes) override;
  void disconnect(NodeId node) override;
  void close() override { world_.network.daemon_died(index_); }  // others see the daemon die
  void send_datagram(const SocketAddress& to, std::string_view bytes) override;
  void send_sync(const SocketAddress& to, std::string_view bytes) override;
  void use_gossip_keys(const std::vector<std::string>& keys) override { gossip_keys_ = keys; }
  void serve_discovery(Managers) override {}
  void discover_managers() override;
  // ports::Clock
  Instant now() const override { return world_.schedule.now(); }
  WallTime wall() const override { return world_.wall() + wall_error_; }
  void wake_at(Instant at) override;
  // driver::Host
  void log(LogRecord record) override;
  void changed(const state::Event& change) override { events_.push_back(change); }
  void received_out_of_band(NodeId from, driver::Envelope envelope) override;
  void bulk_lost(NodeId peer) override;
  void watch_devices(std::vector<std::string> names) override;
  void scan_paths(std::vector<std::string> paths) override;
  void reboot_board(uint64_t reboot) override;
  void ended(std::string reason) override;
  void before_event(const node::Event& event) override;
  void before_effect(const node::Effect& effect) override;
  // ImageFetcher::Host
  std::optional<NodeId> known_leader() const override { return node()->leader(); }
  const state::Tables* known_tables() const override { return node()->tables(); }
  bool seems_down(NodeId id) const override { return node()->liveness(id) == NodeState::kDown; }
  Status send_about_image(const distribution::Outgoing& outgoing) override;
  ImageFetcher* reach(NodeId id) override;
  void report_violation(std::string text) override;

  // The steps of core/membership
  void boot();
  // `batch` is the first content of the disk. The certificate is issued at `issued_at`.
  void become_only_manager(ClusterId cluster, NodeId self, WallTime issued_at, ports::Batch batch);
  void execute(const membership::Action& action);
  std::optional<membership::Outcome> run_step(const membership::RunStep& run);
  void await_admission();
  bool start_member();
  void stop_member();

  void await_shutdown(bool reboots);
  ScriptedMirrors* mirrors_of(NodeId node);
  void scan_devices(Duration delay);
  void touch();
  bool can_decrypt(const std::string& key) const;
  void send_join_request();
  void on_join_reply(std::string_view bytes);
  // boards_of: the other boards with this identity. connected_with: those with an open connection.
  std::vector<size_t> boards_of(NodeId node) const;
  std::vector<size_t> connected_with(NodeId node, ports::Channel channel) const;
  std::optional<size_t> recipient(NodeId to, ports::Channel channel) const;
  Status send_to(size_t board, NodeId to, ports::Channel channel, std::string bytes);
  void deliver(const PeerIdentity& from, NodeId to, std::string_view bytes);
  // Runs `action` unless the daemon died meanwhile.
  std::function<void()> while_alive(std::function<void()> action);

  World& world_;
  const size_t index_;
  const std::string name_;
  NodeDescription description_;
  SocketAddress address_;
  Prng seeds_;
  Peers peers_;
  Disk disk_;
  FakeSigner signer_;
  ScriptedRuntime runtime_;
  ScriptedDevices devices_;
  ScriptedImages images_;
  BoardImages stored_images_;
  LanPort lan_{world_.segment, index_, address_.ip};
  NodeId id_;
  ScriptedMirrors mirrors_{world_.schedule, runtime_, id_,
                           [this](NodeId node) { return mirrors_of(node); }};
  std::vector<std::string> gossip_keys_;  // the initial keys; each of them decrypts
  uint64_t generation_ = 0;               // starts and deaths of the daemon
  Instant wake_at_ = kNever;
  bool powered_ = true;
  RebootConduct reboot_conduct_ = RebootConduct::kReturns;
  bool has_link_ = true;
  Instant link_changed_at_ = Instant{0} - hours(1);
  bool membership_lost_ = false;  // the leave marker
  bool touched_ = false;
  Duration wall_error_;
  uint32_t feature_level_ = kFeatureLevel;
  Instant changed_at_;
  std::vector<state::Event> events_;
  std::map<NodeId, SocketAddress> dialled_;  // the last known address of each node
  struct Joining {
    size_t manager = 0;
    std::string secret;
    NodeAvailability availability = NodeAvailability::kActive;
  };
  bool needs_own_name_ = false;
  std::optional<Joining> joining_;
  bool has_join_timer_ = false;  // for the next join request
  std::string join_refusal_;
  std::string violation_;
  std::unique_ptr<membership::Lifecycle> lifecycle_;  // null while no process runs
  std::function<void()> save_membership_;             // of the init or join in progress
  // False once the board is destroyed: pending results are dropped then.
  std::shared_ptr<bool> exists_ = std::make_shared<bool>(true);
  std::shared_ptr<ImageFetcher> fetcher_;  // outlives the driver
  std::shared_ptr<driver::Driver> driver_;
  struct StoppedMember {
    std::shared_ptr<ImageFetcher> fetcher;
    std::shared_ptr<driver::Driver> driver;
  };
  // A driver's destructor uses the ports above, so a stopped one must not outlive the board.
  std::vector<StoppedMember> stopped_;
};

}  // namespace es::sim
