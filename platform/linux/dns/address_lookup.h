#pragma once
// Asks for the IPv4 and IPv6 addresses of one name, as the C library of a task does.

#include <optional>
#include <string>
#include <vector>

#include "platform/linux/dns/relayed_query.h"
#include "platform/linux/os/cancellation.h"

namespace es::dns {

using Addresses = std::vector<std::string>;

// Runs `loop` until the answer is known, until `deadline`, or until a cancellation. `servers`: as in
// resolv.conf(5). Returns an empty list if the name has no address, and nothing if no server has answered.
std::optional<Addresses> look_up_addresses(loop::Loop& loop, const std::string& servers,
                                           const std::string& name, Instant deadline,
                                           const os::Cancellation& cancellation);

}  // namespace es::dns
