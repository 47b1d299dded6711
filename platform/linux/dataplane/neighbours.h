#pragma once
// The machines on a LAN that the kernel knows. See proc_net(5).

#include <cstdint>
#include <string_view>
#include <vector>

namespace es::dataplane {

// Returns the gateway of the best default route; 0 if there is none. With a `device`, only the routes
// through it count.
uint32_t default_gateway(std::string_view device = {});

// Returns the addresses in the ARP cache of the device, also those that no longer answer. The list
// is empty after an error.
std::vector<uint32_t> cached_neighbours(std::string_view device);

}  // namespace es::dataplane
