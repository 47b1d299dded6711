#pragma once
// Return path: if a published port keeps the source address of its clients (source=keep), a task on
// another node sees these addresses. Its replies must go back through the node that the client has
// connected to, because only this one knows the connection. The task's node finds it by the MAC
// from which packets come, and stores its last two bytes in the conntrack mark.

#include <cstdint>

#include "platform/linux/dataplane/ip_address.h"
#include "platform/linux/dataplane/netlink/netlink.h"

namespace es::dataplane {

// The connection has a return path. The last 16 bits of the mark are those of the node's address.
// Tailscale uses some of the bits between.
constexpr uint32_t kReturnMark = 1u << 28;

// Packets with the mark for `node` go there. `node`: its address in the tunnel.
Message add_return_route(int device, const IpAddress& node);
Message remove_return_route(const IpAddress& node);

// Returns the priority that the rules need to precede those of other programs. wg-quick puts its own
// in front of the first that exists, so the result changes when a VPN starts or stops.
uint32_t return_rule_priority();
// The policy routing rule that selects this route. Fails with kConflict if it exists.
Message add_return_rule(const IpAddress& node, uint32_t priority);
// Keeps packets from the tunnel out of these routes; it must precede the other rules. They have the
// mark, too, and so has the kernel's check of a reply's source with src_valid_mark.
Message add_tunnel_rule(Family family, uint32_t priority);
Message remove_return_rule(const IpAddress& node);
// Removes the rules for all nodes. Their routes disappear with the device.
void remove_return_rules();

}  // namespace es::dataplane
