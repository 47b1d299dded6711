#pragma once
// The probe namespace: a network namespace without processes, which is attached to the node like
// that of a task. Probes of the data path start and end there
// (docs/internals/design/networks.md#data-paths). Its kernel answers those of other nodes, also
// while no daemon runs.

#include <cstdint>
#include <string>

#include "core/base/result.h"
#include "platform/linux/dataplane/namespace.h"

namespace es::dataplane {

// The node's end of its veth pair. It has kTaskDevicePrefix, so that all firewalls treat it as the
// device of a task. No task ID contains "-".
constexpr const char* kProbeDevice = "es--probe";
// 169.254.0.2, which no host of a LAN may choose (RFC 3927 §2.1). All nodes use the same one. In
// the tunnel, NAT replaces it with the node's address in the ingress network.
constexpr uint32_t kProbeAddress = 0xa9fe0002;
// Probes send a SYN to this closed port. The host's firewall must accept it anyway, for gossip.
constexpr uint16_t kProbePort = 7946;

// Creates the namespace on the file `path` if it does not exist, and restores its addresses and
// routes. Leaves nothing behind after an error. Errors: kIo, kNotFound.
Result<NetworkNamespace> set_up_probe_namespace(const std::string& path);
// No effect if there is none.
void remove_probe_namespace(const std::string& path);

}  // namespace es::dataplane
