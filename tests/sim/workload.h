#pragma once
// Workload: clients of a simulated cluster. Each client sends every command of the API to any
// manager, reads what it and the others wrote, and records the responses. The linearizability
// checker (tests/linearizability) decides whether a correct cluster can give them.
//
// Each write has a number, which it stores in a label. The number identifies the whole
// specification that the client sent. If a client reads another specification under that number, it
// records a value that no client wrote.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/linearizability/history.h"
#include "tests/sim/cluster.h"

namespace es::sim {

struct WorkloadOptions {
  size_t clients = 6;
  Duration min_interval = milliseconds(20);  // between two operations of one client
  Duration max_interval = milliseconds(700);
  size_t max_services = 5;
  bool changes_roles = false;
  bool removes_nodes = false;
  size_t max_big_bytes = 2'000;  // some specifications grow by up to this size
  // If not 0, so many clients each create a service of up to 480 kB at the same moment, once, while
  // one writes a label of 3 MB. This is more than one log entry or one message can hold.
  size_t burst_clients = 0;
};

// What a client last saw of an object.
struct Seen {
  Version version;
  linearizability::Token created_by = 0;
};
struct SeenService : Seen {
  ServiceId id;
  ServiceSpec spec;
  linearizability::Token previous = 0;  // the value of its previous specification
};

uint64_t digest_of(const ServiceSpec& spec);
uint64_t digest_of(const NodeSpec& spec);
uint64_t digest_of(const es::Cluster& cluster);  // covers the parts that users can change

class Workload {
 public:
  Workload(Cluster& cluster, uint64_t seed, WorkloadOptions options);

  // Pre: the cluster has formed. The history begins with what its tables hold now.
  void start();
  // Clients begin no new operations after this; pending ones may still complete.
  void stop() { running_ = false; }
  // Prepares the cluster to converge: makes every node active, restores its first role, and
  // removes nodes without a board and services that may not fit. Call it until it returns true.
  bool clean_up();
  // Reads every object through the manager. Calls `done` with false if the manager did not respond.
  void read_all(Board& manager, std::function<void(bool)> done);

  const linearizability::History& history() const { return history_; }
  // Returns the first violation. Empty if the history is linearizable, and every manager held the
  // writes that it acknowledged.
  std::string check() const;
  uint64_t writes() const { return last_write_; }

 private:
  static constexpr const char* kPins = "/dev/i2c-1";                    // of each board
  static constexpr const char* kStick = "/dev/serial/by-id/usb-Stick";  // of one board

  struct Client {
    linearizability::Token name = 0;
    std::map<std::string, SeenService> services;
    std::map<NodeId, std::pair<Seen, NodeSpec>> nodes;
    std::optional<std::pair<Seen, es::Cluster>> cluster;
  };

  int64_t timestamp();
  Board* draw_manager();
  linearizability::Operation operation(size_t client, linearizability::Kind kind,
                                       const std::string& object, const Seen& seen = {});
  void record_existing(const std::string& object, linearizability::Token value);
  void schedule_next(size_t client);
  void run_operation(size_t client);
  void burst();
  bool restore_node(const es::Node& node, Board& manager);
  bool remove_lost_node(const es::Node& node, Board& manager);

  // workload_commands.cpp: the commands that a client sends
  using Done = std::function<void()>;
  void write(size_t client, Board& manager, Done done);
  void create_service(size_t client, Board& manager, size_t big_bytes, Done done);
  void change_service(size_t client, Board& manager, Done done);
  void change_node(size_t client, Board& manager, Done done);
  void remove_node(size_t client, Board& manager, NodeId id, Done done);
  void send_node(size_t client, Board& manager, NodeId id, const Seen& seen, NodeSpec spec,
                 Done done);
  void change_cluster(size_t client, Board& manager, Done done);
  void repair(Board& manager);
  void move_stick();
  void join_network(Board& manager, ServiceSpec& spec);
  void use_secrets(Board& manager, ServiceSpec& spec);
  ServiceSpec draw_spec(const std::string& name, size_t big_bytes);
  // Puts the next write number into the labels and returns it.
  std::string assign_write_number(Labels& labels);
  // Sends the command, and records the operation and its result.
  void submit(Board& manager, linearizability::Operation operation, orchestrator::Command command,
              Done done);

  // workload_reads.cpp: the objects that a client reads
  void read(size_t client, Board& manager, bool everything, std::function<void(bool)> done);
  void record_services(size_t client, const state::Tables& tables, bool everything, int64_t since);
  void record_nodes(size_t client, const state::Tables& tables, bool everything, int64_t since);
  void record_cluster(size_t client, const state::Tables& tables, int64_t since);
  void record(linearizability::Operation operation, int64_t since,
              linearizability::Outcome outcome);
  linearizability::Token value_of(const Labels& labels, uint64_t digest);

  Cluster& cluster_;
  Prng prng_;
  WorkloadOptions options_;
  linearizability::History history_;
  std::vector<Client> clients_;
  std::set<std::string> names_;              // of all services that clients tried to create
  std::map<NodeId, NodeSpec> first_specs_;   // of the nodes, before any client changed them
  std::map<std::string, uint64_t> digests_;  // of the specifications sent, by write number
  uint64_t last_write_ = 0;
  int64_t last_timestamp_ = 0;
  std::string violation_;
  bool running_ = false;
  size_t pending_cleanups_ = 0;  // pending writes of clean_up()
};

}  // namespace es::sim
