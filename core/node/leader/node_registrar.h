#pragma once
// NodeRegistrar: writes what nodes say about themselves to the tables: their descriptions, what
// they have after a restore, and that they leave.

#include <map>
#include <set>

#include "core/node/leader/completion.h"
#include "core/node/leader/write_limit.h"
#include "core/node/manager/replica.h"
#include "core/state/draft.h"
#include "core/state/liveness.h"

namespace es::node {

// Limit for the registrations of unknown nodes that wait for a batch. Senders retry.
constexpr size_t kMaxUnknownNodes = 256;

class NodeRegistrar {
 public:
  // Both arguments outlive the registrar.
  NodeRegistrar(const Replica& replica, WriteLimit& limit) : replica_(replica), limit_(limit) {}

  // Queues the registration. A node that is not in the tables gets Removed after the next batch,
  // unless it may have joined after the backup from which they were restored.
  void register_node(NodeId from, const wire::Register& registration);
  // Queues the report of an unconfirmed node. After a refusal, the node registers again.
  void survivor_report(NodeId from, wire::SurvivorReport report);
  // Queues the demotion of a manager, and the removal of a node that never started. Returns true in
  // the second case, which has_work() does not show.
  bool leaving(NodeId from, const Leaving& message);
  // The node was removed from the tables.
  void forget(NodeId node);
  const std::set<NodeId>& never_started() const { return never_started_; }

  bool has_work(Instant now) const;
  Instant next_deadline() const { return held_until_; }
  // Writes registrations and demotions. Their completions queue them again after a refusal.
  void process(Step& step, state::Draft& draft, Completions& completions);
  // This fails while Raft still counts the node as a member. The next batch tries again.
  void remove_never_started(Step& step, state::Draft& draft, const state::Liveness& liveness) const;

 private:
  void process_registrations(Step& step, state::Draft& draft, Completions& completions);
  void readmit(Step& step, state::Draft& draft, NodeId id,
               const wire::Register& registration) const;
  void process_survivors(Step& step, state::Draft& draft, Completions& completions);
  void process_departures(state::Draft& draft, Completions& completions);

  const Replica& replica_;
  WriteLimit& limit_;
  std::map<NodeId, wire::Register> registrations_;
  // Registrations that wait until the node may have another one written
  std::map<NodeId, wire::Register> held_registrations_;
  Instant held_until_ = kNever;
  std::set<NodeId> unknown_;  // registered, but are not in the tables
  std::map<NodeId, wire::SurvivorReport> survivor_reports_;
  std::set<NodeId> departures_;
  std::set<NodeId> never_started_;  // to be removed
};

}  // namespace es::node
