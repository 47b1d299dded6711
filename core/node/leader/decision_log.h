#pragma once
// DecisionLog: tells the operator what the leader decides and why, in one line at info level for
// each decision:
//
//     leader        node joined, removed, promoted, demoted, drained, paused, activated;
//                   node is disconnected, is down, is back
//     orchestrator  task moved, stopped (of a global service), restarted, not restarted;
//                   update or rollback started, paused, resumed, completed
//     scheduler     task cannot be scheduled
//
// The lines about the tables are derived from the draft, while the liveness is still the one that
// the decision saw, and are logged when the draft is applied. So a refused change logs nothing, nor
// do the entries that a new leader replays. The lines of a batch are lost if its term ends first.

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "core/node/leader/completion.h"
#include "core/node/leader/node_liveness.h"
#include "core/orchestrator/restart_decision.h"
#include "core/state/draft.h"

namespace es::node {

class DecisionLog {
 public:
  // `tables` and `liveness` outlive the log.
  DecisionLog(const state::Tables& tables, const NodeLiveness& liveness, uint16_t gossip_port)
      : tables_(tables), liveness_(liveness), gossip_port_(gossip_port) {}

  // Logs the nodes whose state has changed since the last call, except those that become ready for
  // the first time in this term. Warns of `unconfirmed` (NodeLiveness::take_unconfirmed).
  void log_liveness(Step& step, const std::vector<NodeId>& unconfirmed);
  // Returns one completion for each line about the finished draft. `never_started`: the nodes that
  // the leader removes by itself. `role_reasons`: for the roles that it changes by itself.
  Completions describe(const state::Draft& draft,
                       const std::vector<orchestrator::RestartDecision>& restarts,
                       const std::set<NodeId>& never_started,
                       const std::map<NodeId, const char*>& role_reasons) const;
  // The node was removed from the tables.
  void forget(NodeId node) { states_.erase(node); }

 private:
  bool failed_in_earlier_term(NodeId node) const;

  const state::Tables& tables_;
  const NodeLiveness& liveness_;
  uint16_t gossip_port_;
  std::map<NodeId, NodeState> states_;  // as last seen; never kUnknown
  uint64_t seen_liveness_changes_ = 0;
};

}  // namespace es::node
