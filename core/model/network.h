#pragma once
// Network: a range of addresses for tasks. Tasks in the same network can reach one another on all
// nodes.

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/model/ipv4.h"
#include "core/model/meta.h"

namespace es {

// UDP ports of the tunnels between nodes
constexpr uint16_t kDefaultDataPort = 4789;  // RFC 7348 §5
constexpr uint16_t kEncryptedPort = 4790;    // WireGuard

// The network of all nodes, and of all tasks that have a network interface of their own. Nodes pass
// connections to published ports on to tasks there. Tasks cannot reach one another in it.
constexpr const char* kIngressName = "ingress";

// The default gateway of all tasks, at which each reaches its own node: 169.254.0.1. No host on the
// LAN chooses an address of this /24 (RFC 3927 §2.1).
constexpr uint32_t kTaskGateway = 0xa9fe0001;
// Stands for the task's node in ContainerSpec::hosts, instead of an address.
constexpr std::string_view kHostGateway = "host-gateway";

// The names of the options of Docker's driver "bridge" begin with this.
constexpr std::string_view kBridgeOptionPrefix = "com.docker.network.bridge.";

// Returns why a network cannot have this option of the driver "bridge", with the remedy; empty if it
// can be ignored. An option that restricts access must not be ignored.
inline std::string_view refusal_of_bridge_option(std::string_view name, std::string_view value) {
  if (name == "com.docker.network.bridge.host_binding_ipv4" && !value.empty() && value != "0.0.0.0")
    return "the ports would be open to the LAN; remove it, and give each port the address, as in "
           "127.0.0.1:8080:80";
  const bool is_off = value == "0" || value.starts_with('f') || value.starts_with('F');
  if (name == "com.docker.network.bridge.enable_icc" && is_off)
    return "the tasks of a network always reach each other; remove it, and use separate networks";
  return {};
}

// What becomes of a network for which the user has not demanded encryption.
enum class DefaultEncryption : uint8_t {
  kNone = 0,      // it was created before feature level 13, or is the ingress network
  kOn = 1,        // it is encrypted between each two nodes for which encrypts_by_default() is true
  kDeclined = 2,  // it has the option encrypted=false
};
constexpr auto enum_names(DefaultEncryption) {
  using enum DefaultEncryption;
  return std::array{EnumName{kNone, "none"}, EnumName{kOn, "on"}, EnumName{kDeclined, "declined"}};
}
constexpr uint32_t kDefaultEncryptionLevel = 13;

struct NetworkSpec {
  std::string name;
  Labels labels;
  bool ingress = false;
  bool attachable = false;       // for standalone containers; edgeswarm has none
  std::optional<Subnet> subnet;  // empty: any free one
  // Addresses come from this part of the subnet; empty: from all of it.
  std::optional<Subnet> ip_range = {};
  uint32_t gateway = 0;      // no task gets this address; 0: the first one
  bool internal = false;     // its tasks cannot reach the outside world through it
  bool encrypted = false;    // always, on the way between nodes
  uint32_t mtu = 0;          // bytes; 0: as large as the network between the nodes allows
  bool ipv6 = false;         // its tasks also have IPv6 addresses (core/model/ipv6.h)
  uint64_t ipv6_prefix = 0;  // 0: any free one
  // The client has asked for the driver "bridge", or for options of it. Neither has an effect. The
  // API shows them again, because Ansible and Terraform replace a network that differs in them.
  bool is_named_bridge = false;
  Labels bridge_options = {};
  DefaultEncryption default_encryption = DefaultEncryption::kNone;  // kNone with `encrypted`

  const char* driver_name() const { return is_named_bridge ? "bridge" : "overlay"; }

  static constexpr auto kFields = field_list(
      field(1, "Name", &NetworkSpec::name), field(2, "Labels", &NetworkSpec::labels),
      field(3, "Ingress", &NetworkSpec::ingress), field(4, "Attachable", &NetworkSpec::attachable),
      field(5, "Subnet", &NetworkSpec::subnet), field(6, "IPRange", &NetworkSpec::ip_range),
      field(7, "Gateway", &NetworkSpec::gateway), field(8, "Internal", &NetworkSpec::internal),
      field(9, "MTU", &NetworkSpec::mtu), field(10, "Encrypted", &NetworkSpec::encrypted),
      field(11, "IPv6", &NetworkSpec::ipv6), field(12, "IPv6Prefix", &NetworkSpec::ipv6_prefix),
      field(13, "IsNamedBridge", &NetworkSpec::is_named_bridge),
      field(14, "BridgeOptions", &NetworkSpec::bridge_options),
      field(15, "DefaultEncryption", &NetworkSpec::default_encryption, since(13)));
  bool operator==(const NetworkSpec&) const = default;
};

struct Network {
  NetworkId id;
  Meta meta;
  NetworkSpec spec;
  Subnet subnet;
  uint64_t ipv6_prefix = 0;  // 0: it has no IPv6

  static constexpr auto kFields =
      field_list(field(1, "ID", &Network::id), field(2, "Meta", &Network::meta),
                 field(3, "Spec", &Network::spec), field(4, "Subnet", &Network::subnet),
                 field(5, "IPv6Prefix", &Network::ipv6_prefix));
  bool operator==(const Network&) const = default;
};

// An address that an object holds in a network.
struct NetworkAddress {
  NetworkId network;
  uint32_t address = 0;
  // The range that it can reach there; 32: only itself, as in the ingress network.
  uint16_t prefix_bits = 32;
  bool is_internal = false;   // the network has no external connectivity
  bool is_encrypted = false;  // packets leave the node only in the encrypted tunnel
  uint64_t ipv6_prefix = 0;   // of the network

  static constexpr auto kFields = field_list(field(1, "Network", &NetworkAddress::network),
                                             field(2, "Address", &NetworkAddress::address),
                                             field(3, "PrefixBits", &NetworkAddress::prefix_bits),
                                             field(4, "IsInternal", &NetworkAddress::is_internal),
                                             field(5, "IsEncrypted", &NetworkAddress::is_encrypted),
                                             field(6, "IPv6Prefix", &NetworkAddress::ipv6_prefix));
  auto operator<=>(const NetworkAddress&) const = default;
};

// Other tasks can be reached from this address.
inline bool is_shared(const NetworkAddress& address) { return address.prefix_bits < 32; }

// Returns those addresses of a task that the API shows. Tools connect to each of them. So, as in
// Docker, the ingress network appears only with IPv4, and only if the service `publishes` a port in
// ingress mode.
inline std::vector<NetworkAddress> listed_addresses(std::vector<NetworkAddress> addresses,
                                                    bool publishes) {
  if (!publishes) std::erase_if(addresses, [](const auto& one) { return !is_shared(one); });
  for (NetworkAddress& one : addresses) {
    if (!is_shared(one)) one.ipv6_prefix = 0;
  }
  return addresses;
}

}  // namespace es
