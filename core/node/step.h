#pragma once
// Step: data that the parts of a node share while they process one event.

#include <list>

#include "core/base/prng.h"
#include "core/base/time.h"
#include "core/node/effect.h"

namespace es::node {

struct Step {
  Instant now;
  WallTime wall;
  NodeId self;
  Prng& prng;
  Effects& out;
  // The messages of this node to itself, which are handled within the same step. Most steps have
  // none, and an empty list allocates nothing, unlike an empty deque.
  std::list<Message> to_self;
  uint64_t incarnation = 0;  // of this node's start

  void send(const wire::ManagerAddress& to, Body body);
  void send(NodeId to, const SocketAddress& address, Body body);
  // Sends over every open connection with this identity, because two boards may have it. Dials
  // `address` if there is none. If `to` is this node, only other boards with its identity get the
  // message.
  void send_on_all_connections(NodeId to, const SocketAddress& address, Body body);
  // Returns a logger whose records become Log effects. It is valid during this step.
  Logger log(Literal component);
};

}  // namespace es::node
