#pragma once
// ClusterWorld: the simulated cluster of a scenario. It finds boards, nodes and services by their
// names in the scenario.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/state/tables.h"
#include "tests/sim/cluster.h"

namespace es::scenario {

class ClusterWorld {
 public:
  ClusterWorld();

  // Call it before anything else. Errors: kInvalid if the managers exist already.
  Status set_managers(uint64_t count, const Resources& resources);

  // Adds a board that joins with `secret`. Waits until it is ready, unless `comes_up` is false. If
  // a removed node had the name, its board joins again with a new card. Errors: kInvalid if the
  // name is taken; kUnauthorized if the cluster refuses the board; kTimeout.
  Status add_node(const std::string& name, const NodeDescription& description, const NodeSpec& spec,
                  std::string ip, bool comes_up, const std::string& secret);
  // Lets a board join that is not a member. Errors: kInvalid if it is one; else as add_node().
  Status join(const std::string& name, const std::string& secret);
  // The present secret for joining in this role. Errors: kInvalid if no manager is up.
  Result<std::string> join_secret(NodeRole role);
  std::string draw_secret();

  // All functions that take a name return kInvalid if nothing has that name.
  Result<sim::Board*> board(const std::string& name);
  Result<state::Ref<Node>> node(const std::string& name);
  Result<state::Ref<Service>> service(const std::string& name);
  Result<state::Ref<Network>> network(const std::string& name);
  // Replaces the names of the service's networks with their IDs.
  Status find_networks(ServiceSpec& spec);
  // Finds a service by name, even one that was removed since it was last looked up.
  Result<state::Ref<Service>> service_or_removed(const std::string& name);
  // As the leader sees it; unknown if there is no leader.
  NodeState node_state(NodeId id);
  std::string node_name(NodeId id);

  // Sends the command to the leader. Calls `make` again for each new attempt after a conflict or
  // the loss of the leader.
  Status command(const std::function<Result<orchestrator::Command>()>& make);
  void run(Duration time);

  // Sends the command to this board's daemon and does not wait.
  void ask(sim::Board& board, orchestrator::Command command);
  // The results of all commands sent with ask().
  struct Results {
    uint64_t ok = 0;
    uint64_t refused = 0;
    uint64_t open = 0;
    std::vector<ServiceId> created;  // services that a manager reported as created
  };
  const Results& results() const { return results_; }
  // How many services the cluster reported as created but does not have.
  uint64_t lost_services();
  // The error message of the last refused command, with ask() or without.
  const std::string& last_refusal() const { return last_refusal_; }

  // Faults. After a power cut, the first `kept` of the pending writes are on the disk.
  void power_off(sim::Board& board, uint64_t kept = 0);
  void kill_daemon(sim::Board& board) { cluster_.kill_daemon(board); }
  sim::Board& copy(const sim::Board& board, const std::string& name, std::string ip) {
    return cluster_.copy(board, name, std::move(ip));
  }
  void power_on(sim::Board& board);
  void cut(sim::Board& board) { cluster_.cut(board); }
  // Drops all packets between the two boards.
  void cut(const sim::Board& a, const sim::Board& b);
  void slow(const sim::Board& board, uint64_t bytes_per_second);
  void fill_queue(const sim::Board& board, bool is_outgoing, Duration length);
  void limit_packets(const sim::Board& board, size_t max_bytes);
  // `to`: null for the LAN.
  void set_data_path(const sim::Board& from, const sim::Board* to, PathState state) {
    const NodeId other = to == nullptr ? NodeId() : to->id();
    cluster_.world().script.paths[{std::min(from.id(), other), std::max(from.id(), other)}] = state;
  }
  void block_gossip(const sim::Board& board) {
    cluster_.world().network.block_datagrams(board.index());
  }
  void heal() { cluster_.heal(); }
  // The identity that the board got when it first joined. Errors: kInvalid if it never joined.
  Result<PeerIdentity> first_certificate(const sim::Board& board) const;
  // Errors: kInvalid if there is no leader.
  Status take_leader_down();
  // Brings back all managers that take_leader_down() stopped.
  void bring_managers_up();

  Status kill_container(TaskId task, int64_t code);
  sim::Cluster& cluster() { return cluster_; }
  sim::Segment& segment() { return cluster_.world().segment; }
  const std::string& board_name(size_t index) { return cluster_.board(index).name(); }
  sim::ImageRegistry& registry() { return cluster_.world().registry; }
  sim::Script& script() { return cluster_.world().script; }

  // The tables of the leader, else of any manager that is up, else those of the last one that was
  // up. Errors: kInvalid if there are none.
  Result<const state::Tables*> tables();
  // "web.1" names a slot, "web@n1" a node. The newest task comes first. Errors: kInvalid.
  Result<std::vector<state::Ref<Task>>> tasks_of_slot(const std::string& slot_name);

  // The keys of this board's gossip, as numbers in the order in which the scenario first saw them.
  // The board encrypts with the first one.
  std::vector<uint64_t> gossip_keys(const sim::Board& board);

  void mark();
  uint64_t started_since_mark(const std::string& service);
  // The fewest and the most containers of a stack's service that have served at once since mark().
  std::pair<uint64_t, uint64_t> serving_since_mark(const std::string& service) {
    return serving_[service];
  }

  // The first violation of an invariant; empty: none.
  std::string violation();

 private:
  Status start_managers();
  bool is_ready(const std::string& name);
  Status await_joined(sim::Board& board, const std::function<bool()>& joined);
  void observe();
  void check_slots(const state::Tables& tables);

  Results results_;
  std::string last_refusal_;
  // Destroyed before results_, because its destructor completes pending commands
  sim::Cluster cluster_;
  uint64_t manager_count_ = 1;
  Resources manager_resources_;
  bool managers_started_ = false;
  std::vector<sim::Board*> stopped_leaders_;
  std::optional<state::Tables> last_tables_;  // from when a board was last powered off
  // By name, as last seen
  std::map<std::string, state::Ref<Service>> last_seen_services_;
  std::map<const sim::Board*, PeerIdentity> first_certificates_;
  std::vector<std::string> known_keys_;
  std::map<TaskId, std::string> service_of_;  // of every task ever seen
  size_t mark_ = 0;                           // how many containers had started at mark()
  std::map<std::string, std::pair<uint64_t, uint64_t>> serving_;
  std::string violation_;
};

}  // namespace es::scenario
