#pragma once
// Network state: what a node needs so that its tasks reach others, by address and by name. A node
// gets only the networks of its own tasks, and what is in them. If a service publishes a port, all
// nodes must pass connections on to its tasks, so they get the ingress network with these tasks.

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

// A network with its address range.
struct NetworkRange {
  NetworkId id;
  Subnet subnet;
  bool is_ingress = false;  // only nodes open connections there
  std::string name = {};
  uint32_t mtu = 0;  // bytes; 0: as large as possible
  bool is_encrypted = false;
  uint64_t ipv6_prefix = 0;  // 0: the network has no IPv6
  bool is_internal = false;
  // With `is_encrypted`: a task whose address is not encrypted is on a node that cannot encrypt.
  bool is_encrypted_by_default = false;

  static constexpr auto kFields = field_list(
      field(1, "ID", &NetworkRange::id), field(2, "Subnet", &NetworkRange::subnet),
      field(3, "IsIngress", &NetworkRange::is_ingress), field(4, "Name", &NetworkRange::name),
      field(5, "MTU", &NetworkRange::mtu), field(6, "IsEncrypted", &NetworkRange::is_encrypted),
      field(7, "IPv6Prefix", &NetworkRange::ipv6_prefix),
      field(8, "IsInternal", &NetworkRange::is_internal),
      field(9, "IsEncryptedByDefault", &NetworkRange::is_encrypted_by_default, since(13)));
  bool operator==(const NetworkRange&) const = default;
};

// What the receiver of a PeerRecord must know to probe the data path to that node.
struct PeerPaths {
  bool answers_probes = false;          // its kernel can, if its tunnel is open
  bool needs_tunnels = false;           // see PathReport; so all nodes have theirs open
  bool has_failed_to_receiver = false;  // it reports that its path to the receiver has failed

  static constexpr auto kFields =
      field_list(field(1, "AnswersProbes", &PeerPaths::answers_probes),
                 field(2, "NeedsTunnels", &PeerPaths::needs_tunnels),
                 field(3, "FailedToReceiver", &PeerPaths::has_failed_to_receiver));
  bool operator==(const PeerPaths&) const = default;
};

// A node as an endpoint of the tunnels.
struct PeerRecord {
  NodeId id;
  std::string ip;               // underlay address, at which other nodes reach it
  uint32_t address = 0;         // the node's address in the ingress network
  bool is_self = false;         // the record describes the receiver
  std::string tunnel_key = {};  // WireGuard public key; empty: none
  uint64_t ipv6_prefix = 0;     // of `address`
  uint32_t data_port = kDefaultDataPort;
  uint64_t tunnel_secret = 0;                   // see NetworkPlan::tunnel_secret
  std::vector<std::string> own_addresses = {};  // of the node's interfaces
  PeerPaths paths = {};

  static constexpr auto kFields = field_list(
      field(1, "ID", &PeerRecord::id), field(2, "IP", &PeerRecord::ip),
      field(3, "Address", &PeerRecord::address), field(4, "IsHere", &PeerRecord::is_self),
      field(5, "TunnelKey", &PeerRecord::tunnel_key),
      field(6, "IPv6Prefix", &PeerRecord::ipv6_prefix),
      field(7, "DataPort", &PeerRecord::data_port),
      field(8, "TunnelSecret", &PeerRecord::tunnel_secret),
      field(9, "OwnAddresses", &PeerRecord::own_addresses), field(10, "Paths", &PeerRecord::paths));
  bool operator==(const PeerRecord&) const = default;
};

// The VIP and the aliases of a service in one of its networks.
struct ServiceVip {
  NetworkId network;
  std::vector<std::string> aliases;  // additional DNS names
  uint32_t address = 0;              // 0: no VIP
  bool is_source = false;            // it is a static address from which the task also sends

  static constexpr auto kFields = field_list(field(1, "Network", &ServiceVip::network),
                                             field(2, "Aliases", &ServiceVip::aliases),
                                             field(3, "VirtualAddress", &ServiceVip::address),
                                             field(4, "IsSource", &ServiceVip::is_source));
  bool operator==(const ServiceVip&) const = default;
};

struct ServiceEntry {
  ServiceId id;
  std::string name;
  std::vector<ServiceVip> vips;
  std::vector<PublishedPort> ports;  // published on all nodes
  std::string stack = {};            // empty: it is in none
  std::string container_name = {};   // container_name_pattern(), in lower case

  static constexpr auto kFields =
      field_list(field(1, "ID", &ServiceEntry::id), field(2, "Name", &ServiceEntry::name),
                 field(3, "Places", &ServiceEntry::vips), field(4, "Ports", &ServiceEntry::ports),
                 field(5, "Stack", &ServiceEntry::stack),
                 field(6, "ContainerName", &ServiceEntry::container_name));
  bool operator==(const ServiceEntry&) const = default;
};

// A task with its addresses, on any node including the receiver.
struct Endpoint {
  TaskId id;
  NodeId node;
  ServiceId service;
  uint32_t slot = 0;        // from 1; 0 in a global service
  bool is_running = false;  // and is not about to stop
  std::vector<NetworkAddress> addresses;
  std::vector<PublishedPort> host_ports;  // only of tasks of the receiver
  std::string hostname = {};              // in lower case; empty: the service sets none
  // It is not `is_running`, but may still answer: it is being stopped, its node has lost the leader,
  // or its health check is only advisory. It gets traffic while its service has no other task.
  bool is_fallback = false;
  // The receiver must masquerade the clients of published ports, even with source=keep.
  bool needs_masquerade = false;
  // Its container runs, but gets no traffic, because it has not passed its health check.
  bool is_starting = false;

  bool may_get_traffic() const { return is_running || is_fallback; }

  static constexpr auto kFields = field_list(
      field(1, "ID", &Endpoint::id), field(2, "Node", &Endpoint::node),
      field(3, "Service", &Endpoint::service), field(4, "Slot", &Endpoint::slot),
      field(5, "Addresses", &Endpoint::addresses), field(6, "IsRunning", &Endpoint::is_running),
      field(7, "HostPorts", &Endpoint::host_ports), field(8, "Hostname", &Endpoint::hostname),
      field(9, "IsFallback", &Endpoint::is_fallback),
      field(10, "NeedsMasquerade", &Endpoint::needs_masquerade),
      field(11, "IsStarting", &Endpoint::is_starting));
  bool operator==(const Endpoint&) const = default;
};

// One entry of the network state.
using NetworkState = std::variant<NetworkRange, PeerRecord, ServiceEntry, Endpoint>;
using NetworkStateId = Id<struct NetworkStateTag>;  // that of the network, node, service or task

// How a list of NetworkState entries relates to what the receiver already has.
enum class NetworkStateScope : uint8_t {
  kChanges,   // entries to add or replace
  kComplete,  // all entries, from the leader
  kRestored,  // all entries on disk; the latest changes may be missing
  // All entries on disk, for DNS only: the kernel keeps the rules of the previous daemon, which may
  // be newer.
  kDnsOnly,
};

inline NetworkStateId id_of(const NetworkState& entry) {
  return std::visit([](const auto& one) { return NetworkStateId{one.id.bits}; }, entry);
}

}  // namespace es::wire
