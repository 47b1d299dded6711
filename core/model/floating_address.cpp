#include "core/model/floating_address.h"

#include "core/base/text.h"

namespace es {

Result<FloatingAddress> parse_floating_address(std::string_view text) {
  const auto [ip_text, bits_text] = cut_at(text, '/');
  const auto ip = parse_ipv4(ip_text);
  const auto size = parse_subnet("0.0.0.0/" + std::string(bits_text));
  if (!ip || !size || size->prefix_bits < 8 || size->prefix_bits > 30)
    return invalid(
        "the floating address must be an IPv4 address with the prefix length of its network, from "
        "8 to 30, such as 192.168.1.50/24");
  const Subnet subnet = Subnet::around(*ip, size->prefix_bits);
  const uint32_t first_byte = *ip >> 24;
  if (*ip == subnet.address || *ip == subnet.last() || first_byte == 0 || first_byte == 127 ||
      first_byte >= 224)
    return invalid("the floating address " + std::string(text) +
                   " is not the address of a host; choose a free one in the boards' network");
  return FloatingAddress{*ip, subnet};
}

std::string floating_address_in(const Labels& cluster_labels) {
  const auto found = cluster_labels.find(kFloatingAddressLabel);
  return found == cluster_labels.end() ? std::string() : found->second;
}

}  // namespace es
