#pragma once
// Node: a member of the cluster. Whether it is alive is not stored here; gossip finds that out, and
// it never enters the log (CONTRIBUTING.md#principles).

#include <array>
#include <cstdint>
#include <optional>
#include <string>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/model/address.h"
#include "core/model/board.h"
#include "core/model/data_path.h"
#include "core/model/feature_level.h"
#include "core/model/key_list.h"
#include "core/model/meta.h"
#include "core/model/network.h"
#include "core/model/node_device.h"
#include "core/model/platform.h"
#include "core/model/reboot.h"
#include "core/model/resources.h"
#include "core/model/stored_image.h"
#include "core/model/upgrade.h"

namespace es {

enum class NodeRole : uint8_t { kWorker = 0, kManager = 1 };
constexpr auto enum_names(NodeRole) {
  return std::array{EnumName{NodeRole::kWorker, "worker"}, EnumName{NodeRole::kManager, "manager"}};
}

enum class NodeAvailability : uint8_t { kActive = 0, kPause = 1, kDrain = 2 };
constexpr auto enum_names(NodeAvailability) {
  return std::array{EnumName{NodeAvailability::kActive, "active"},
                    EnumName{NodeAvailability::kPause, "pause"},
                    EnumName{NodeAvailability::kDrain, "drain"}};
}

// What the leader knows from gossip and sessions, with Swarm's names.
enum class NodeState : uint8_t { kUnknown = 0, kDown = 1, kReady = 2, kDisconnected = 3 };
constexpr auto enum_names(NodeState) {
  return std::array{EnumName{NodeState::kUnknown, "unknown"}, EnumName{NodeState::kDown, "down"},
                    EnumName{NodeState::kReady, "ready"},
                    EnumName{NodeState::kDisconnected, "disconnected"}};
}

struct NodeSpec {
  std::string name;
  Labels labels;
  NodeRole role = NodeRole::kWorker;
  NodeAvailability availability = NodeAvailability::kActive;

  static constexpr auto kFields = field_list(
      field(1, "Name", &NodeSpec::name), field(2, "Labels", &NodeSpec::labels),
      field(3, "Role", &NodeSpec::role), field(4, "Availability", &NodeSpec::availability));
  bool operator==(const NodeSpec&) const = default;
};

// What a node reports about itself when it joins, and after each change.
struct NodeDescription {
  std::string hostname;
  Platform platform;
  // allocatable: board total - system reserve - what edgeswarm itself takes
  // (CONTRIBUTING.md#principles)
  Resources resources;
  std::string engine_version;
  Labels engine_labels;
  // cgroup controllers. Without one, its limits are not enforced; without that of memory, the node
  // offers no memory reservations either.
  bool memory_controller = true;
  bool cpu_controller = true;
  bool pids_controller = true;
  // The kernel can give tasks a network interface of their own, and connect them with other nodes.
  bool task_networks = true;
  bool overlay_networks = true;
  // The WireGuard public key, for encrypted networks. Empty: its kernel has no WireGuard.
  std::string tunnel_key;
  bool ipv6_networks = true;  // it uses IPv6, and can give tasks such addresses
  // Published ports that another program of the node uses, such as "8080/tcp".
  std::vector<std::string> refused_ports;
  // The networks that it has routes to, such as "192.168.1.0/24" and "2001:db8::/64".
  std::vector<std::string> connected_ranges;
  std::string data_ip;             // for the traffic of tasks; empty: that of its control port
  uint64_t trust_bundle_hash = 0;  // of its stored CA certificates (core/model/cluster.h)
  // The addresses of its interfaces. A published port does not keep the address of a client that is
  // a node.
  std::vector<std::string> own_addresses;
  BoardDescription board;
  PathReport paths = {};  // set by the node's core, not by its host
  UpgradeReport upgrade = {};
  WallTime commit_time = {};  // of the program; it tells builds of one version apart
  SystemDescription system = {};
  BootReport boot = {};
  KeyListReport key_list = {};
  // The host name of its board, while another node has that name; `hostname` then has a suffix.
  // Otherwise empty. Only the leader sets it (core/orchestrator/node_names.h).
  std::string wanted_name = {};
  // Its kernel has no routing rules, so its tasks cannot reply to a client of another node directly.
  bool lacks_policy_routing = false;
  // Its disk may have all secrets of the cluster. The leader also sets this at a demotion, so it is
  // false only once the node has confirmed that it has erased them.
  bool has_cluster_secrets = false;

  const std::string& board_hostname() const { return wanted_name.empty() ? hostname : wanted_name; }

  static constexpr auto kFields = field_list(
      field(1, "Hostname", &NodeDescription::hostname),
      field(2, "Platform", &NodeDescription::platform),
      field(3, "Resources", &NodeDescription::resources),
      field(4, "EngineVersion", &NodeDescription::engine_version),
      field(5, "EngineLabels", &NodeDescription::engine_labels),
      field(6, "MemoryController", &NodeDescription::memory_controller),
      field(7, "CpuController", &NodeDescription::cpu_controller),
      field(8, "PidsController", &NodeDescription::pids_controller),
      field(9, "TaskNetworks", &NodeDescription::task_networks),
      field(10, "OverlayNetworks", &NodeDescription::overlay_networks),
      field(11, "TunnelKey", &NodeDescription::tunnel_key),
      field(12, "IPv6Networks", &NodeDescription::ipv6_networks),
      field(13, "RefusedPorts", &NodeDescription::refused_ports),
      field(14, "ConnectedRanges", &NodeDescription::connected_ranges),
      field(15, "DataPathAddr", &NodeDescription::data_ip),
      field(16, "TrustMark", &NodeDescription::trust_bundle_hash),
      field(17, "OwnAddresses", &NodeDescription::own_addresses),
      field(18, "Board", &NodeDescription::board), field(19, "DataPaths", &NodeDescription::paths),
      field(20, "Upgrade", &NodeDescription::upgrade),
      field(21, "CommitTime", &NodeDescription::commit_time),
      field(22, "System", &NodeDescription::system), field(23, "Boot", &NodeDescription::boot),
      field(24, "WantedName", &NodeDescription::wanted_name),
      field(25, "LacksPolicyRouting", &NodeDescription::lacks_policy_routing),
      field(28, "KeyList", &NodeDescription::key_list),
      field(29, "HasClusterSecrets", &NodeDescription::has_cluster_secrets, since(13)));
  bool operator==(const NodeDescription&) const = default;
};

// A node's membership in the Raft group. Set while the node is a member or becomes one.
struct ManagerInfo {
  uint64_t raft_id = 0;  // never reused

  static constexpr auto kFields = field_list(field(1, "RaftID", &ManagerInfo::raft_id));
  bool operator==(const ManagerInfo&) const = default;
};

struct Node {
  NodeId id;
  Meta meta;
  NodeSpec spec;
  NodeDescription description;
  SocketAddress address;  // of its control port
  std::optional<ManagerInfo> manager;
  NodeRole certificate_role = NodeRole::kWorker;  // the role in its certificate; follows spec.role
  // The incarnations of the last two starts of its daemon that were admitted
  // (core/node/fencing/clone_detector.h). 0: none yet.
  uint64_t incarnation = 0;
  uint64_t earlier_incarnation = 0;
  uint32_t feature_level = 0;            // as its program states it
  NetworkAddress network_address;        // in the ingress network
  std::vector<StoredImage> images = {};  // at most kMaxStoredImages
  DeviceInventory devices = {};
  // It has not reported since the cluster was restored, so its tasks and volumes are those of the
  // backup (core/orchestrator/survivors.h).
  bool is_unconfirmed = false;
  // Its last registration has announced a shutdown. This only explains why it is down.
  bool is_shut_down = false;
  // It was admitted, but has never registered. Its board may not have received the reply.
  bool is_joining = false;
  // Its kernel had WireGuard, and has it no more. Its traffic then stops, and does not go in clear.
  bool has_lost_wireguard = false;
  // It has joined by itself with the manager's token, under a name that another node has.
  bool is_spare = false;
  bool is_succeeded = false;  // A spare has taken its name.

  // Ends its membership in the Raft group, if it has one.
  void demote() {
    if (manager) description.has_cluster_secrets = true;
    manager.reset();
  }
  const std::string& data_ip() const {
    return description.data_ip.empty() ? address.ip : description.data_ip;
  }

  static constexpr auto kFields = field_list(
      field(1, "ID", &Node::id), field(2, "Meta", &Node::meta), field(3, "Spec", &Node::spec),
      field(4, "Description", &Node::description), field(5, "Address", &Node::address),
      field(6, "Manager", &Node::manager), field(7, "CertificateRole", &Node::certificate_role),
      field(8, "Incarnation", &Node::incarnation),
      field(9, "EarlierIncarnation", &Node::earlier_incarnation),
      field(10, "FeatureLevel", &Node::feature_level),
      field(11, "NetworkAddress", &Node::network_address), field(12, "Images", &Node::images),
      field(13, "Devices", &Node::devices), field(20, "Unconfirmed", &Node::is_unconfirmed),
      field(21, "ShutDown", &Node::is_shut_down), field(25, "Joining", &Node::is_joining),
      field(26, "LostWireGuard", &Node::has_lost_wireguard, since(13)),
      field(27, "Spare", &Node::is_spare, since(14)),
      field(28, "Succeeded", &Node::is_succeeded, since(14)));
  bool operator==(const Node&) const = default;
};

inline uint32_t actual_feature_level(const Node& node) {
  return actual_feature_level(node.feature_level, node.description.engine_version);
}

// Returns true if the node takes part in the encryption of networks with DefaultEncryption::kOn.
inline bool encrypts_by_default(const Node& node) {
  return node.feature_level >= kDefaultEncryptionLevel &&
         (!node.description.tunnel_key.empty() || node.has_lost_wireguard);
}

}  // namespace es
