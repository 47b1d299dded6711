#pragma once
// Changes stale conntrack entries. An entry sends all packets of a flow to the backend that got the
// first one. A UDP entry lasts as long as its client sends, so a client with a fixed source port
// would never reach another backend.

#include "platform/linux/dataplane/netlink/kernel_messages.h"
#include "platform/linux/dataplane/netlink/netlink.h"

namespace es::dataplane {

// A bit of the conntrack mark: the firewall responds to TCP packets for the tunnel with a reset.
constexpr uint32_t kResetMark = 1u << 20;

// Deletes the matching entries, so that the next packets are balanced again. Ignores errors.
void delete_conntrack_entries(NetlinkSocket& socket, const ConntrackFilter& stale);
// Sets these bits in the marks of the matching entries. Ignores errors.
void mark_conntrack_entries(NetlinkSocket& socket, const ConntrackFilter& stale, uint32_t bits);

}  // namespace es::dataplane
