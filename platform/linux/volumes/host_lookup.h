#pragma once
// Finds the addresses of a host with c-ares, which reads /etc/hosts and /etc/resolv.conf. Blocks.

#include <string>
#include <vector>

#include "core/base/result.h"

namespace es::volumes {

// Returns one to four addresses, the best first. `host` may be an address. Errors: kUnavailable.
Result<std::vector<std::string>> resolve_host(const std::string& host);

}  // namespace es::volumes
