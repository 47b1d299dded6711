#pragma once
// Deletes stale conntrack entries. An entry sends all packets of a flow to the backend that got the
// first one. A UDP entry lasts as long as its client sends, so a client with a fixed source port
// would never reach another backend.

#include "platform/linux/dataplane/netlink/kernel_messages.h"
#include "platform/linux/dataplane/netlink/netlink.h"

namespace es::dataplane {

// Deletes the matching entries, so that the next packets are balanced again. Established TCP
// connections are left to end by themselves. Ignores errors.
void delete_conntrack_entries(NetlinkSocket& socket, const ConntrackFilter& stale);

}  // namespace es::dataplane
