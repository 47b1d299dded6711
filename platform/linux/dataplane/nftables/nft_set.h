#pragma once
// Sets and maps of nftables: rules look up in them what a packet says. The names are those of
// nft(8).

#include <cstdint>
#include <string>
#include <string_view>

#include "core/model/endpoint.h"
#include "platform/linux/dataplane/ip_address.h"
#include "platform/linux/dataplane/netlink/netlink.h"

namespace es::dataplane::nft {

enum class Part : uint8_t { kNone, kNumber, kAddress, kLastBits, kProtocol, kPort, kChain };

// What the elements consist of. Their size depends on the family.
struct SetKind {
  Part key[2];
  Part value[2];  // kNone: the elements have no values
};
constexpr SetKind kAddresses{{Part::kAddress}, {}};
constexpr SetKind kAddressPairs{{Part::kLastBits, Part::kLastBits}, {}};  // 32 of each
constexpr SetKind kAddressToChain{{Part::kAddress}, {Part::kChain}};
constexpr SetKind kPortToChain{{Part::kProtocol, Part::kPort}, {Part::kChain}};
constexpr SetKind kNumberToTarget{{Part::kNumber}, {Part::kAddress, Part::kPort}};
constexpr SetKind kNumberToAddress{{Part::kNumber}, {Part::kAddress}};

// Keys and values, as in the registers of a rule. An address is IpAddress::bytes().
std::string port_bytes(uint16_t port);
std::string protocol_bytes(PortProtocol protocol);
std::string number_bytes(uint32_t number);

Message new_set(Family family, const std::string& set, const SetKind& kind);
// A map that only one rule of the same batch uses. `number`: not 0, and different in each batch.
Message new_rule_map(Family family, const SetKind& kind, uint32_t number, size_t size);
constexpr const char* kRuleMap = "__map%d";  // the name of all such maps

// Adds or removes elements. One message has room for some 1,000 of them.
class Elements {
 public:
  // `number`: of the map of a rule; 0: a set with a name.
  static Elements add_to(Family family, const std::string& set, uint32_t number = 0);
  static Elements remove_from(Family family, const std::string& set);

  Elements& put(std::string_view key, std::string_view value = {});
  Elements& put_chain(std::string_view key, const std::string& chain);
  Message take() &&;

 private:
  Elements(uint16_t type, Family family, const std::string& set, uint32_t number);
  template <class Fill>
  Elements& put_with(std::string_view key, Fill fill);

  Message message_;
  size_t list_;  // where the list of elements begins
};

}  // namespace es::dataplane::nft
