#pragma once
// How clients reach a service: by its name, by a virtual IP (VIP) in each of its networks, and by
// published ports of the nodes.

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "core/base/fields.h"
#include "core/model/network.h"

namespace es {

enum class PortProtocol : uint8_t { kTcp = 0, kUdp = 1 };
constexpr auto enum_names(PortProtocol) {
  return std::array{EnumName{PortProtocol::kTcp, "tcp"}, EnumName{PortProtocol::kUdp, "udp"}};
}

enum class PublishMode : uint8_t {
  kIngress = 0,  // every node passes connections on to the tasks
  kHost = 1,     // only nodes that run a task, to that task
};
constexpr auto enum_names(PublishMode) {
  return std::array{EnumName{PublishMode::kIngress, "ingress"},
                    EnumName{PublishMode::kHost, "host"}};
}

struct PublishedPort {
  std::string name;  // for display only
  PortProtocol protocol = PortProtocol::kTcp;
  uint32_t target = 0;  // at which the tasks listen
  // The port on the nodes; 0: the cluster chooses one, in host mode a different one for each task.
  uint32_t published = 0;
  PublishMode mode = PublishMode::kIngress;
  // Only at the nodes' addresses in these IPv4 ranges, such as "127.0.0.1/32,192.168.1.0/24";
  // empty: at all.
  std::string address = {};
  // Tasks also see the address of a client that has connected to another node.
  bool keeps_source = false;

  static constexpr auto kFields = field_list(
      field(1, "Name", &PublishedPort::name), field(2, "Protocol", &PublishedPort::protocol),
      field(3, "TargetPort", &PublishedPort::target),
      field(4, "PublishedPort", &PublishedPort::published),
      field(5, "PublishMode", &PublishedPort::mode), field(6, "Address", &PublishedPort::address),
      field(7, "KeepSource", &PublishedPort::keeps_source));
  bool operator==(const PublishedPort&) const = default;
};

// The ports that the cluster chooses for tasks in host mode. They lie above those that it chooses
// in ingress mode (30000..32767), and must outnumber kMaxTasksPerNode.
constexpr uint32_t kFirstHostPort = 32'768;
constexpr uint32_t kLastHostPort = 40'767;

// A port of a node
using PortKey = std::pair<PortProtocol, uint32_t>;
inline PortKey key_of(const PublishedPort& port) { return {port.protocol, port.published}; }

constexpr const char* kVipMode = "vip";              // the service's name resolves to its VIP
constexpr const char* kDnsRoundRobinMode = "dnsrr";  // it resolves to the tasks' addresses

struct EndpointSpec {
  std::string mode;  // empty: kVipMode
  std::vector<PublishedPort> ports;

  static constexpr auto kFields =
      field_list(field(1, "Mode", &EndpointSpec::mode), field(2, "Ports", &EndpointSpec::ports));
  bool operator==(const EndpointSpec&) const = default;
};

// What the cluster has chosen for a service.
struct ServiceEndpoint {
  // At most one in each network. The one in the ingress network is only shown; nothing leads there.
  std::vector<NetworkAddress> vips;
  std::vector<PublishedPort> ports;  // none is 0

  bool has_ingress_port() const {
    return std::ranges::count(ports, PublishMode::kIngress, &PublishedPort::mode) > 0;
  }

  static constexpr auto kFields = field_list(field(1, "VirtualIPs", &ServiceEndpoint::vips),
                                             field(2, "Ports", &ServiceEndpoint::ports));
  bool operator==(const ServiceEndpoint&) const = default;
};

}  // namespace es
