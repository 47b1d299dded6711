#pragma once
// Reads the texts of resolv.conf(5) and hosts(5). Lines that are not understood are ignored.

#include <string>
#include <string_view>
#include <vector>

namespace es::dns {

// Returns the addresses of the first three name servers. One of IPv6 may end with "%INTERFACE".
std::vector<std::string> name_servers_in(std::string_view resolv_conf);

// Returns the one to seven names to ask for in turn, without a final dot, as `search`, `domain` and
// `ndots` demand. A name with a final dot, and NAME.local, get no domain.
std::vector<std::string> search_names(std::string_view resolv_conf, std::string_view name);

// Returns the addresses that `hosts` gives to `name`, in their order.
std::vector<std::string> addresses_in_hosts(std::string_view hosts, std::string_view name);

}  // namespace es::dns
