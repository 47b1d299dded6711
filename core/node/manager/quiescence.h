#pragma once
// When Raft may quiesce (core/raft/quiescence.cpp). Gossip and sessions check all nodes anyway, so
// they replace the heartbeats while they find nothing wrong. Gossip notices a lost leader within a
// second. A session notices what gossip cannot: a blocked TCP port, or a node that no longer leads.

#include "core/gossip/gossip.h"
#include "core/node/leader/leader.h"
#include "core/node/session/leader_link.h"

namespace es::node {

// Returns the node with which a follower has a session in its current term; empty: none.
// `replica`: null on a worker.
NodeId followed_leader(const Replica* replica, const LeaderLink& link);

// Allows or forbids quiescence. `leader`: null unless this node leads. `is_busy`: requests are
// waiting, or the disk hangs.
void update_quiescence(Replica& replica, const Leader* leader, const LeaderLink& link,
                       const gossip::Gossip& gossip, bool is_busy);

// Handles a message for a halted replica. That is silent, and the leader would take this for
// consent to quiesce. The reply acknowledges nothing.
void refuse_quiescence(Step& step, NodeId from, const SocketAddress& address,
                       const raft::Message& message);

}  // namespace es::node
