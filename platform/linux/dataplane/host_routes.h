#pragma once
// HostRoutes: routes to single IPv4 addresses of other machines, through a gateway on the LAN. They
// stay when the object is destroyed, because tasks outlive the daemon.

#include <cstdint>
#include <map>

#include "core/base/result.h"

namespace es::dataplane {

class HostRoutes {
 public:
  using Gateways = std::map<uint32_t, uint32_t>;  // by destination

  // Adds the routes that are missing, and removes those of the last call that are no longer wanted.
  // Never changes a route of another program. Errors: those of change_routes().
  Status reconcile(Gateways wanted);

 private:
  Gateways installed_;
};

}  // namespace es::dataplane
