#pragma once
// A VPN such as gluetun derives its firewall from what it would find on a bridge of Docker. It admits the
// subnets whose routes have no gateway.

#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/model/network.h"

namespace es::dataplane {

// Adds such routes, which no packet takes. Only for
// IPv4. `namespace_path`: from TaskNetwork::create() with these addresses. Errors: kIo, kUnsupported.
Status prepare_for_vpn(const std::string& namespace_path,
                       const std::vector<NetworkAddress>& addresses);

}  // namespace es::dataplane
