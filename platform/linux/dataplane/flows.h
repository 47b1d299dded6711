#pragma once
// Flows: which connections the kernel remembers (conntrack). It sends all packets of a connection
// to the task that got the first one. For UDP, a connection lasts as long as its client sends, so a
// client that always uses the same port would never reach another task.

#include "platform/linux/dataplane/netlink/kernel_messages.h"
#include "platform/linux/dataplane/netlink/netlink.h"

namespace es::dataplane {

// Lets the kernel forget these connections; their next packets go to other tasks. Open TCP
// connections end by themselves.
void forget_flows(NetlinkSocket& socket, const StaleFlows& stale);

}  // namespace es::dataplane
