#include "core/model/static_address.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/model/stack.h"

namespace es {

Result<std::vector<uint32_t>> parse_address_list(std::string_view text) {
  std::vector<uint32_t> addresses;
  for (const std::string_view word : split_nonempty(text, ',')) {
    const std::optional<uint32_t> address = parse_ipv4(word);
    if (!address) return invalid("it must be a list of IPv4 addresses, separated by commas");
    addresses.push_back(*address);
  }
  return addresses;
}

std::vector<uint32_t> addresses_in(const Labels& labels, const char* label) {
  return parse_address_list(label_value(labels, label)).value_or({});
}

std::optional<uint32_t> static_address_in(const Network& network, const Labels& service_labels) {
  // The first host address is the source of hairpin connections.
  for (const uint32_t address : addresses_in(service_labels, kAddressesLabel)) {
    if (!network.spec.ingress && address > network.subnet.address + 1 &&
        address < network.subnet.last() && address != network.spec.gateway)
      return address;
  }
  return std::nullopt;
}

bool has_static_address(const ServiceSpec& spec, uint32_t address) {
  return std::ranges::count(addresses_in(spec.labels, kAddressesLabel), address) > 0;
}

bool may_send_from_static_address(const ServiceSpec& spec) {
  if (spec.mode.global || spec.mode.global_job || slot_count_of(spec.mode) > 1) return false;
  return !spec.update || spec.update->order == UpdateOrder::kStopFirst;
}

}  // namespace es
