#pragma once
// Converts a SocketAddress to and from the operating system's format.

#include <sys/socket.h>

#include "core/base/result.h"
#include "core/model/address.h"

namespace es::transport {

// Errors: kInvalid, also for host names, which are not resolved here.
Result<sockaddr_storage> to_native(const SocketAddress& address);

// Converts an IPv4 address inside IPv6 (::ffff:192.0.2.1) to the IPv4 address. Empty for other
// families.
SocketAddress from_native(const sockaddr* address);

}  // namespace es::transport
