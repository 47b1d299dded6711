#pragma once
// RaftWorld: the nodes of a raft scenario, their disks, and the network between them. Nothing
// happens by itself: a line of the scenario delivers each message and lets time pass.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/raft/raft.h"
#include "tests/sim/raft_disk.h"
#include "tests/sim/raft_safety.h"

namespace es::scenario {

using raft::Index;
using raft::PeerId;
using raft::Term;

class RaftWorld {
 public:
  struct Node {
    std::optional<raft::Raft> raft;  // nothing while it is down
    sim::RaftDisk disk;
    bool disk_held = false;
    bool disk_fails = false;
    bool has_acted = false;  // its initial state cannot be replaced any more
    int timeout_ticks = 0;
  };
  enum class ReadState { kPending, kConfirmed, kRefused };
  struct Read {
    ReadState state = ReadState::kPending;
    Index index = 0;
  };
  using Filter = std::function<bool(const raft::Message&)>;

  // All functions that take a node return kInvalid if it does not exist or is down.
  Status add_node(PeerId id, const raft::Options& options, raft::Restored restored);
  Result<Node*> node(PeerId id);
  Result<Node*> running(PeerId id);
  // The node exists, but does not run.
  bool is_down(PeerId id) { return node(id).ok() && !running(id).ok(); }
  // Returns a running node that the caller is about to change; call process_output() afterwards.
  Result<Node*> mutable_node(PeerId id);
  const std::map<PeerId, Node>& nodes() const { return nodes_; }
  // Gives a node another initial state. Errors: also kInvalid if it has already acted.
  Status replace_state(PeerId id, raft::Restored restored);
  // Adds a machine that is switched on for the first time, with an empty disk. Does nothing if the
  // node exists.
  void ensure_blank_node(PeerId id);

  // Applies the node's output after a change, and checks the safety properties.
  void process_output(PeerId id);

  Status crash(PeerId id, bool keep_waiting = false);
  Status restart(PeerId id);
  Status hold_disk(PeerId id);
  Status release_disk(PeerId id, std::optional<uint64_t> count);
  Status fail_disk(PeerId id);

  // The network.
  const std::deque<raft::Message>& pending() const { return pending_; }
  void deliver(const Filter& matches, uint64_t max_count);
  void drop(const Filter& matches);
  void duplicate(const Filter& matches);
  void cut(PeerId from, PeerId to);
  void heal() { cuts_.clear(); }
  // Delivers messages among these nodes until none is pending. Errors: if this never ends.
  Status stabilize(const std::set<PeerId>& among);
  // Hands a message to its receiver at once. Scenarios give only the terms of entries, so an entry
  // that some node already has gets that node's data.
  Status inject(raft::Message message);

  // Contexts (of reads and others) have a name in the scenario and a number in the messages.
  uint64_t context_number(const std::string& name);
  Status start_read(PeerId id, const std::string& name);
  Result<Read> read(const std::string& name) const;

  const sim::RaftSafety& safety() const { return safety_; }
  raft::Configuration first_config;

 private:
  void boot(PeerId id, Node& node, raft::Restored restored);
  void apply_output(PeerId id, Node& node, raft::Output output);
  void complete_writes(Node& node, uint64_t max_count);
  void deliver_one(const raft::Message& message);
  const raft::Entry* find_entry(Index index, Term term) const;

  raft::Options options_;
  std::map<PeerId, Node> nodes_;
  std::deque<raft::Message> pending_;
  std::set<std::pair<PeerId, PeerId>> cuts_;
  std::vector<std::string> contexts_;  // the number is the index + 1
  std::map<uint64_t, Read> reads_;
  sim::RaftSafety safety_;
};

}  // namespace es::scenario
