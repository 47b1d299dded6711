#pragma once
// Finds the addresses of a host with c-ares, which reads /etc/hosts and /etc/resolv.conf. Blocks.

#include <string>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/os/cancellation.h"

namespace es::tls_client {

// Returns one to four addresses, the best first. `host` may be an address. Errors: kUnavailable,
// kPrecondition (cancelled).
Result<std::vector<std::string>> resolve_host(const std::string& host,
                                              const os::Cancellation& cancellation);

}  // namespace es::tls_client
