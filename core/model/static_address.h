#pragma once
// Static addresses: a service can choose its virtual addresses, as with `ipv4_address` of Compose.
// Both labels are lists of IPv4 addresses, separated by commas.

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "core/model/network.h"
#include "core/model/service.h"

namespace es {

// Of a service: at most one address for each of its networks.
constexpr const char* kAddressesLabel = "edgeswarm.addresses";
// Of a network: only a service that asks for one of these gets it.
constexpr const char* kReservedAddressesLabel = "edgeswarm.reserved-addresses";

// Errors: kInvalid.
Result<std::vector<uint32_t>> parse_address_list(std::string_view text);
// Returns none if the label is missing or malformed.
std::vector<uint32_t> addresses_in(const Labels& labels, const char* label);
// Returns the first address of the service that a host of `network` can have.
std::optional<uint32_t> static_address_in(const Network& network, const Labels& service_labels);
bool has_static_address(const ServiceSpec& spec, uint32_t address);
// Returns true if the service has one task and stops first. Only then does the task send from the
// static addresses, because a peer that connects back to a sender must reach the same task.
bool may_send_from_static_address(const ServiceSpec& spec);

}  // namespace es
