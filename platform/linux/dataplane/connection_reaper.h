#pragma once
// ConnectionReaper: ends the connections that dns::StaleConnections selects. The end that is
// left gets a TCP reset when it sends. See docs/internals/design/networks.md#load-balancing.

#include <vector>

#include "core/dns/stale_connections.h"
#include "platform/linux/dataplane/netlink/netlink.h"
#include "platform/linux/loop/loop.h"
#include "platform/linux/loop/timer.h"

namespace es::dataplane {

class ConnectionReaper {
 public:
  // `netfilter`: NETLINK_NETFILTER. All arguments must outlive this object.
  ConnectionReaper(loop::Loop& loop, const dns::NameTable& names, NetlinkSocket& netfilter);

  // See the functions of dns::StaleConnections with these names.
  void mark_node(NodeId node, bool is_lost);
  void update(const std::vector<wire::Endpoint>& earlier);

 private:
  void schedule();
  void reap();

  loop::Loop& loop_;
  NetlinkSocket& netfilter_;
  dns::StaleConnections stale_;
  Instant not_before_{0};
  loop::Timer timer_;
};

}  // namespace es::dataplane
