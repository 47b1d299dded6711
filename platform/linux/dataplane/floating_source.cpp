#include "platform/linux/dataplane/floating_source.h"

#include <algorithm>
#include <iterator>
#include <vector>

#include "core/base/text.h"

namespace es::dataplane {

namespace {

// A port that is limited to other addresses would not get the answers.
bool is_udp_port_at(const PublishedPort& port, uint32_t address) {
  const auto has_address = [address](std::string_view range) {
    return parse_subnet(range).value_or(Subnet{0, 32}).contains(address);
  };
  return port.protocol == PortProtocol::kUdp &&
         (port.address.empty() ||
          std::ranges::any_of(split_nonempty(port.address, ','), has_address));
}

}  // namespace

std::set<PortTranslation> translations_for(const FloatingSource& source,
                                           const dns::NameTable& names, NodeId self) {
  std::set<PortTranslation> all;
  const wire::ServiceEntry* const service = names.service(source.service);
  for (const wire::Endpoint* task : names.tasks_of(source.service)) {
    if (task->node != self) continue;
    std::vector<PublishedPort> ports = task->host_ports;
    if (service != nullptr) ports.insert(ports.end(), service->ports.begin(), service->ports.end());
    for (const PublishedPort& port : ports) {
      if (!is_udp_port_at(port, source.address)) continue;
      for (const NetworkAddress& own : task->addresses)
        all.insert({own.address, static_cast<uint16_t>(port.target),
                    static_cast<uint16_t>(port.published)});
    }
  }
  return all;
}

std::set<std::pair<uint32_t, uint16_t>> changed_ports(const std::set<PortTranslation>& before,
                                                      const std::set<PortTranslation>& after) {
  std::vector<PortTranslation> changed;
  std::ranges::set_symmetric_difference(before, after, std::back_inserter(changed));
  std::set<std::pair<uint32_t, uint16_t>> ports;
  for (const PortTranslation& one : changed) ports.emplace(one.task, one.target);
  return ports;
}

}  // namespace es::dataplane
