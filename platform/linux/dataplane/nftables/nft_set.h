#pragma once
// Sets and maps of nftables, including verdict maps (vmap). The names are those of nft(8).

#include <cstdint>
#include <string>
#include <string_view>

#include "core/model/endpoint.h"
#include "platform/linux/dataplane/ip_address.h"
#include "platform/linux/dataplane/netlink/netlink.h"

namespace es::dataplane::nft {

enum class Part : uint8_t { kNone, kNumber, kAddress, kLastBits, kProtocol, kPort, kChain };

// The types of key and value, each a concatenation of up to three parts. Their size depends on the
// family.
struct SetType {
  Part key[3];
  Part value[3];  // kNone: the elements have no values
};
constexpr SetType kAddresses{{Part::kAddress}, {}};
constexpr SetType kAddressPairs{{Part::kLastBits, Part::kLastBits}, {}};  // 32 of each
constexpr SetType kAddressesAndPorts{{Part::kAddress, Part::kProtocol, Part::kPort}, {}};
constexpr SetType kAddressToChain{{Part::kAddress}, {Part::kChain}};
constexpr SetType kPortToChain{{Part::kProtocol, Part::kPort}, {Part::kChain}};
constexpr SetType kNumberToAddressAndPort{{Part::kNumber}, {Part::kAddress, Part::kPort}};
constexpr SetType kNumberToAddress{{Part::kNumber}, {Part::kAddress}};

// Keys and values, as in the registers of a rule. An address is IpAddress::bytes().
std::string port_bytes(uint16_t port);
std::string protocol_bytes(PortProtocol protocol);
std::string number_bytes(uint32_t number);

Message new_set(Family family, const std::string& set, const SetType& type);
// An anonymous map, for one rule of the same batch. `id`: not 0, and unique within the batch.
Message new_anonymous_map(Family family, const SetType& type, uint32_t id, size_t size);
constexpr const char* kAnonymousMapName = "__map%d";  // the name of all such maps

// Gives the keys from `first` on these values. About 1,000 fit into one message.
Message fill_anonymous_map(Family family, uint32_t id, uint32_t first,
                           std::span<const std::string> values);

// `chain`: where the element of a verdict map leads.
Message add_element(Family family, const std::string& set, std::string_view key,
                    std::string_view chain = {});
Message remove_element(Family family, const std::string& set, std::string_view key);

}  // namespace es::dataplane::nft
