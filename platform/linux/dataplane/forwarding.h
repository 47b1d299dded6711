#pragma once
// IP forwarding, enabled so that it stays visible whether another program, such as a VPN or a
// Docker engine, wants it too.
//
// IPv4: we set conf/DEVICE/forwarding, and leave net.ipv4.ip_forward to others. IPv6: only
// conf/all/forwarding has an effect. Setting it also sets conf/default/forwarding, which we reset,
// so that a 1 there comes from another program.

#include "core/base/result.h"
#include "platform/linux/dataplane/ip_address.h"

namespace es::dataplane {

// True if another program has enabled forwarding.
bool is_router(Family family);

// Lets all present and future devices forward packets. No effect if they do already. Errors: kIo.
Status start_forwarding(Family family);
// Undoes start_forwarding(). No effect if is_router().
void stop_forwarding(Family family);

}  // namespace es::dataplane
