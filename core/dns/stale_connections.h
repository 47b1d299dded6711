#pragma once
// StaleConnections: decides when a node ends the connections to and from a task which can
// no longer end them itself. See docs/internals/design/networks.md#load-balancing.
//
// Each decision is made once, for the connections that exist then. Later ones are left alone,
// because the tasks of a lost node still work if only its daemon is down.

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "core/base/id.h"
#include "core/base/time.h"
#include "core/dns/name_table.h"
#include "core/wire/network.h"

namespace es::dns {

// How long connections wait for a lost node, unless their task is replaced. Must exceed the restart
// of a switch or a daemon, and stay far below TCP's own timeout of about 15 minutes.
constexpr Duration kLostNodeConnectionTimeout = seconds(30);
// Merges changes, because acting on a decision takes a dump of the conntrack table. Not above TCP's
// first retransmission timeout, so that a client hardly waits longer.
constexpr Duration kStaleConnectionsDelay = milliseconds(200);

class StaleConnections {
 public:
  // IPv4 addresses of tasks. Each also stands for the corresponding IPv6 address.
  struct Addresses {
    // The task's node is lost, and the task has been replaced or the timeout has passed.
    std::set<uint32_t> lost = {};
    std::set<uint32_t> removed = {};  // no task has them any more
    // The task's node has just been lost, or the task has got an alternative. Only connections
    // without a reply end: their clients repeat the first packet, which then goes to another task.
    std::set<uint32_t> unreplied = {};
  };

  // `names` must outlive this object.
  explicit StaleConnections(const NameTable& names) : names_(names) {}

  // Records that gossip reports a node as lost, or as alive again.
  void mark_node(Instant now, NodeId node, bool is_lost);
  // Call this after each NameTable::update(), with the endpoints that it has returned.
  void update(Instant now, const std::vector<wire::Endpoint>& earlier);

  // When to call take_due(); kNever: not before the next change.
  Instant deadline() const;
  // Returns the addresses whose connections must end now.
  Addresses take_due(Instant now);

 private:
  struct LostNode {
    Instant timeout_at;              // kNever: it has passed
    std::set<TaskId> replaced = {};  // take_due() has returned their addresses
    bool is_unreplied_due = true;    // see Addresses::unreplied
  };

  void check_soon(Instant now);
  bool is_replaced(const wire::Endpoint& task) const;

  const NameTable& names_;
  std::map<NodeId, LostNode> lost_;  // take_due() drops those without a task
  std::set<uint32_t> removed_;       // since the last take_due()
  std::set<TaskId> stopped_;         // they have run, and are still in `names_`
  Instant check_at_ = kNever;
};

}  // namespace es::dns
