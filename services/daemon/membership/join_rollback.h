#pragma once
// JoinRollback: tells the managers that a board was admitted to the cluster, but could not start,
// so that the leader removes the node.

#include <functional>

#include "core/wire/join.h"
#include "platform/linux/crypto/node_identity.h"
#include "platform/linux/transport/peer_links.h"

namespace es::daemon {

// How long to wait for the removal: one connection and one commit. It delays the error of `join`;
// after it, the operator is told to remove the node.
constexpr Duration kJoinRollbackTimeout = seconds(3);

class JoinRollback {
 public:
  // `incarnation` is that of the JoinRequest. `done` is called once, in a later turn of the loop.
  // It gets true if a manager has removed the node, and may destroy this object.
  JoinRollback(loop::Loop& loop, const crypto::NodeIdentity& identity,
               const wire::Membership& membership, uint64_t incarnation,
               std::function<void(bool is_removed)> done);

 private:
  bool is_removed_ = false;
  loop::Timer end_timer_;
  transport::PeerLinks links_;
};

}  // namespace es::daemon
