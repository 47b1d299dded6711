#pragma once
// Forwarding: whether the kernel passes on packets that are not for this node.
//
// We leave alone what tells whether somebody else, perhaps a VPN or a Docker engine, wants to
// forward packets. With IPv4, this is the usual switch, net.ipv4.ip_forward, because each device
// also has one of its own. With IPv6, only the switch for all devices counts. But whoever uses it
// also changes the setting for future devices, which we change back.

#include "core/base/result.h"
#include "platform/linux/dataplane/ip_address.h"

namespace es::dataplane {

// Somebody wants this node to forward everything.
bool is_router(Family family);

// Lets all present and future devices forward packets. No effect if they do already. Errors: kIo.
Status start_forwarding(Family family);
// No effect on a router.
void stop_forwarding(Family family);

}  // namespace es::dataplane
