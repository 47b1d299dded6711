#include "core/orchestrator/commands/floating_address_rules.h"

#include <algorithm>

#include "core/model/floating_address.h"

namespace es::orchestrator {

Status check_floating_address(const state::Draft& draft, const ClusterSpec& spec) {
  const std::string text = floating_address_in(spec.labels);
  if (text.empty() || text == floating_address_in(draft.cluster()->spec.labels)) return {};
  ES_TRY(const FloatingAddress floating, parse_floating_address(text));
  const std::string subnet = floating.subnet.to_string();
  bool is_on_lan = false;
  for (const state::Ref<Node>& node : draft.nodes()) {
    std::vector<std::string> ips = node->description.own_addresses;
    ips.push_back(node->address.ip);
    ips.push_back(node->data_ip());
    // A node reports its ranges only some time after its start.
    const std::vector<std::string>& ranges = node->description.connected_ranges;
    const bool has_range = ranges.empty() || std::ranges::count(ranges, subnet) > 0;
    for (const std::string& own : ips) {
      const uint32_t ip = parse_ipv4(own).value_or(0);
      if (ip == floating.ip)
        return invalid("the floating address " + own + " is in use by node " +
                       node->description.hostname + "; choose a free address");
      if (has_range && floating.subnet.contains(ip)) is_on_lan = true;
    }
  }
  if (!is_on_lan)
    return invalid("the floating address " + text +
                   " is outside the boards' network: no node is in " + subnet +
                   "; choose a free address in their subnet, with its prefix length");
  return {};
}

}  // namespace es::orchestrator
