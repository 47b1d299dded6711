#pragma once
// FloatingAddress: an IPv4 address on the boards' LAN that one of them holds at a time. It is a
// label of the cluster. See docs/internals/design/networks.md#floating-address.

#include <cstdint>
#include <string>
#include <string_view>

#include "core/base/result.h"
#include "core/base/time.h"
#include "core/model/ipv4.h"
#include "core/model/meta.h"

namespace es {

constexpr const char* kFloatingAddressLabel = "edgeswarm.floating-addr";
// The address prefers a board on which a task of the service with this label serves
// (docs/internals/design/networks.md#floating-address).
constexpr const char* kFollowLabel = "edgeswarm.floating-addr.follow";

// The probes before the address is used. RFC 5227 §2.1.1 has as many, but takes 4 to 7 s for them.
// Together, they must outlast the sleep of a Wi-Fi station in power-saving mode, about 300 ms.
constexpr int kArpProbeCount = 3;
constexpr Duration kArpProbeInterval = milliseconds(200);

struct FloatingAddress {
  uint32_t ip = 0;  // 0: none
  Subnet subnet;    // of the LAN; its prefix has 8 to 30 bits
};

// Parses a text such as "192.168.1.50/24". Errors: kInvalid, also for an address that no host can
// have.
Result<FloatingAddress> parse_floating_address(std::string_view text);

// Returns the value of kFloatingAddressLabel; empty if there is none.
std::string floating_address_in(const Labels& cluster_labels);

// What a node knows about the floating address.
struct FloatingStatus {
  std::string address;     // as in the label; empty: the cluster has none
  std::string holder_ip;   // the holder's own address; empty: nobody, or not known
  std::string error;       // the fault and the remedy; empty: none is known
  bool is_on_lan = false;  // false: this node can neither hold the address nor see who does
};

}  // namespace es
