#pragma once
// What a node must know so that its tasks reach others, by address and by name. A node gets only
// the networks of its own tasks, and what is in them. If a service publishes a port, all nodes must
// pass connections on to its tasks, so they get the ingress network with these tasks.

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/model/endpoint.h"
#include "core/model/ipv4.h"
#include "core/model/network.h"

namespace es::wire {

struct NetworkRange {
  NetworkId id;
  Subnet subnet;
  bool is_ingress = false;  // only nodes open connections there
  std::string name = {};
  uint32_t mtu = 0;  // bytes; 0: as large as possible
  bool is_encrypted = false;
  uint64_t ipv6_prefix = 0;  // 0: the network has no IPv6
  bool is_internal = false;

  static constexpr auto fields() {
    return field_list(field(1, "ID", &NetworkRange::id), field(2, "Subnet", &NetworkRange::subnet),
                      field(3, "IsIngress", &NetworkRange::is_ingress),
                      field(4, "Name", &NetworkRange::name), field(5, "MTU", &NetworkRange::mtu),
                      field(6, "IsEncrypted", &NetworkRange::is_encrypted),
                      field(7, "IPv6Prefix", &NetworkRange::ipv6_prefix),
                      field(8, "IsInternal", &NetworkRange::is_internal));
  }
  bool operator==(const NetworkRange&) const = default;
};

struct NodePlace {
  NodeId id;
  std::string ip;               // at which other nodes reach it
  uint32_t address = 0;         // its own one in the cluster's networks
  bool is_here = false;         // it is the receiver
  std::string tunnel_key = {};  // as in NodeDescription
  uint64_t ipv6_prefix = 0;     // of `address`
  uint32_t data_port = kDefaultDataPort;
  uint64_t tunnel_secret = 0;                   // as in NetworkPlan
  std::vector<std::string> own_addresses = {};  // as in NodeDescription

  static constexpr auto fields() {
    return field_list(field(1, "ID", &NodePlace::id), field(2, "IP", &NodePlace::ip),
                      field(3, "Address", &NodePlace::address),
                      field(4, "IsHere", &NodePlace::is_here),
                      field(5, "TunnelKey", &NodePlace::tunnel_key),
                      field(6, "IPv6Prefix", &NodePlace::ipv6_prefix),
                      field(7, "DataPort", &NodePlace::data_port),
                      field(8, "TunnelSecret", &NodePlace::tunnel_secret),
                      field(9, "OwnAddresses", &NodePlace::own_addresses));
  }
  bool operator==(const NodePlace&) const = default;
};

// A service in one of its networks.
struct ServicePlace {
  NetworkId network;
  std::vector<std::string> aliases;  // its other names there
  uint32_t virtual_address = 0;      // 0: none

  static constexpr auto fields() {
    return field_list(field(1, "Network", &ServicePlace::network),
                      field(2, "Aliases", &ServicePlace::aliases),
                      field(3, "VirtualAddress", &ServicePlace::virtual_address));
  }
  bool operator==(const ServicePlace&) const = default;
};

struct ServiceEntry {
  ServiceId id;
  std::string name;
  std::vector<ServicePlace> places;
  std::vector<PublishedPort> ports;  // of all nodes

  static constexpr auto fields() {
    return field_list(field(1, "ID", &ServiceEntry::id), field(2, "Name", &ServiceEntry::name),
                      field(3, "Places", &ServiceEntry::places),
                      field(4, "Ports", &ServiceEntry::ports));
  }
  bool operator==(const ServiceEntry&) const = default;
};

// A task, also of the receiver.
struct Endpoint {
  TaskId id;
  NodeId node;
  ServiceId service;
  uint32_t slot = 0;        // as in Task
  bool is_running = false;  // and is not about to stop
  std::vector<NetworkAddress> addresses;
  std::vector<PublishedPort> host_ports;  // only of tasks of the receiver

  static constexpr auto fields() {
    using E = Endpoint;
    return field_list(field(1, "ID", &E::id), field(2, "Node", &E::node),
                      field(3, "Service", &E::service), field(4, "Slot", &E::slot),
                      field(5, "Addresses", &E::addresses), field(6, "IsRunning", &E::is_running),
                      field(7, "HostPorts", &E::host_ports));
  }
  bool operator==(const Endpoint&) const = default;
};

using NetworkFact = std::variant<NetworkRange, NodePlace, ServiceEntry, Endpoint>;
using FactId = Id<struct FactTag>;  // that of the network, node, service or task

// What a list of facts is.
enum class FactScope : uint8_t {
  kChanges,
  kComplete,  // all facts, from the leader
  kRecalled,  // all facts on the disk; the latest changes may be missing
  kForNames,  // the same, but the kernel keeps the rules of the earlier daemon, which may be newer
};

inline FactId id_of(const NetworkFact& fact) {
  return std::visit([](const auto& one) { return FactId{one.id.bits}; }, fact);
}

}  // namespace es::wire
