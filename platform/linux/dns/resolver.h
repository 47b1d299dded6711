#pragma once
// Resolver: finds the addresses of the hosts that edgeswarm itself contacts, such as registries, the
// receivers of alerts, and NFS servers (docs/internals/design/networks.md#name-lookups). Its only
// state is in two files, so any thread and any process may use a copy of it.

#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/base/time.h"
#include "platform/linux/os/cancellation.h"

namespace es::dns {

struct Resolver {
  // The daemon's directories, which hold the two copies of LastAnswers. Empty: nothing is kept.
  std::string run_dir = {};
  std::string data_dir = {};

  // Returns one to eight addresses, those of IPv4 first. It reads /etc/hosts, and then asks as a task
  // would. If no server answers within `timeout`, it returns the last answer. `host` may be an
  // address. Blocks, so never call it on the loop's thread. Errors: kUnavailable; kIo; kPrecondition
  // (cancelled).
  Result<std::vector<std::string>> resolve(const std::string& host, Duration timeout,
                                           const os::Cancellation& cancellation) const;
};

}  // namespace es::dns
