#pragma once
// Cluster: the object that describes the cluster itself.

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/hash.h"
#include "core/base/id.h"
#include "core/base/time.h"
#include "core/model/alert_settings.h"
#include "core/model/backup_schedule.h"
#include "core/model/channel.h"
#include "core/model/feature_level.h"
#include "core/model/ipv4.h"
#include "core/model/key_list.h"
#include "core/model/meta.h"
#include "core/model/network.h"
#include "core/model/platform.h"
#include "core/model/reboot.h"
#include "core/model/service_peak.h"
#include "core/model/site.h"
#include "core/model/upgrade.h"

namespace es {

// Docker Swarm's defaults.
constexpr int64_t kDefaultTaskHistory = 5;
constexpr Duration kDefaultHeartbeatInterval = seconds(5);

constexpr size_t kUnlockKeyBytes = 32;  // as in Docker Swarm

struct ClusterSpec {
  std::string name = "default";
  Labels labels;
  int64_t task_history = kDefaultTaskHistory;  // ended tasks kept per slot; negative: all
  Duration node_certificate_validity = hours(90 * 24);
  // If this is longer than the default, a silent node keeps its tasks for three such periods.
  Duration heartbeat = kDefaultHeartbeatInterval;
  bool auto_lock = false;     // managers need the unlock key to start
  uint64_t force_rotate = 0;  // each change starts a CA rotation

  static constexpr auto kFields =
      field_list(field(1, "Name", &ClusterSpec::name), field(2, "Labels", &ClusterSpec::labels),
                 field(3, "TaskHistoryRetentionLimit", &ClusterSpec::task_history),
                 field(4, "NodeCertExpiry", &ClusterSpec::node_certificate_validity),
                 field(5, "HeartbeatPeriod", &ClusterSpec::heartbeat),
                 field(6, "AutoLockManagers", &ClusterSpec::auto_lock),
                 field(7, "ForceRotate", &ClusterSpec::force_rotate));
  bool operator==(const ClusterSpec&) const = default;
};

// Chosen when the cluster is created. The defaults are those of Docker Swarm.
struct NetworkPlan {
  std::vector<Subnet> chosen_pools;
  uint32_t prefix_bits = 24;  // of a network from the pools
  uint32_t data_port = kDefaultDataPort;
  // A random number that the packets between nodes must contain.
  uint64_t tunnel_secret = 0;

  std::vector<Subnet> pools() const {
    return chosen_pools.empty() ? std::vector{Subnet{10u << 24, 8}} : chosen_pools;
  }

  static constexpr auto kFields =
      field_list(field(1, "DefaultAddrPool", &NetworkPlan::chosen_pools),
                 field(2, "SubnetSize", &NetworkPlan::prefix_bits),
                 field(3, "DataPathPort", &NetworkPlan::data_port),
                 field(4, "TunnelSecret", &NetworkPlan::tunnel_secret));
  bool operator==(const NetworkPlan&) const = default;
};

// Secrets that allow a board to join, 16 random bytes each. A rotation replaces one of them.
struct JoinSecrets {
  std::string worker;
  std::string manager;

  static constexpr auto kFields = field_list(field(1, "Worker", &JoinSecrets::worker),
                                             field(2, "Manager", &JoinSecrets::manager));
  bool operator==(const JoinSecrets&) const = default;
};

struct RootCa {
  std::string certificate;  // DER
  // DER. Only on managers, and never in a response of the API. Encrypted on disk, like the log.
  std::string key;

  static constexpr auto kFields =
      field_list(field(1, "Certificate", &RootCa::certificate), field(2, "Key", &RootCa::key));
  bool operator==(const RootCa&) const = default;
};

// The current step of the gossip key rotation (core/node/leader/gossip_keys.h).
enum class GossipKeyStep : uint8_t {
  kSteady = 0,      // one key
  kIntroduced = 1,  // nodes get the last key, but do not encrypt with it yet
  kRetiring = 2,    // nodes encrypt with the first key, and still accept the other
};
constexpr auto enum_names(GossipKeyStep) {
  return std::array{EnumName{GossipKeyStep::kSteady, "steady"},
                    EnumName{GossipKeyStep::kIntroduced, "introduced"},
                    EnumName{GossipKeyStep::kRetiring, "retiring"}};
}

// The image from a registry that a service of a stack had when it was removed. Its volumes stay, so
// the next deploy must not bring a newer program by itself.
struct FormerImage {
  std::string service;
  std::string image;  // "postgres:latest@sha256:…"
  std::vector<Platform> platforms;

  static constexpr auto kFields =
      field_list(field(1, "Service", &FormerImage::service), field(2, "Image", &FormerImage::image),
                 field(3, "Platforms", &FormerImage::platforms));
  bool operator==(const FormerImage&) const = default;
};
// Each change of the cluster writes the whole list. This is more than the services of a large site.
constexpr size_t kMaxFormerImages = 64;

struct Cluster {
  ClusterId id;
  Meta meta;
  ClusterSpec spec;
  JoinSecrets join_secrets;
  RootCa root_ca;
  std::vector<std::string> gossip_keys;  // 16 bytes each; the first encrypts, all decrypt
  // The highest time that a leader has stamped (CONTRIBUTING.md#principles)
  WallTime time_floor;
  std::vector<NodeId> removed_nodes;  // at most kMaxRemovedNodes; their certificates are refused
  uint64_t next_raft_id = 1;
  GossipKeyStep gossip_key_step = GossipKeyStep::kSteady;
  bool gossip_keys_compromised = false;  // a removed node knows the newest key
  WallTime gossip_key_since;             // when the first key came into use
  uint32_t feature_level = 0;            // the lowest of all managers
  NetworkPlan network_plan;
  std::string unlock_key;  // only with spec.auto_lock
  // During a CA rotation (core/node/leader/ca_rotation.h): the next CA, or the previous one
  // without its key
  RootCa other_ca;
  bool is_rotating_ca = false;
  // Of the last restore from a backup; 0: none. The managers of the later one replace the others.
  WallTime restored_at;
  // Identifies the backup of the last restore, so that it is not continued with another one.
  std::string restored_from = {};
  bool is_restoring = false;    // until the volumes are in place, no task is created or scheduled
  SignedKeyList key_list = {};  // the newest that a manager has verified
  Upgrade upgrade = {};
  RollingReboot reboot = {};
  AlertSettings alerts = {};
  std::optional<BackupSchedule> backup = {};
  std::vector<FormerImage> former_images = {};  // at most kMaxFormerImages; the newest last
  SiteIdentity site = {};
  std::vector<Channel> channels = {};   // at most kMaxChannels
  std::vector<ServicePeak> peaks = {};  // by service; at most kMaxServicePeaks
  WallTime peaks_recorded_at = {};

  // The trust bundle: the CA certificates that nodes must trust. The first CA signs.
  std::vector<std::string> ca_certificates() const {
    if (other_ca.certificate.empty()) return {root_ca.certificate};
    return {root_ca.certificate, other_ca.certificate};
  }

  static constexpr auto kFields = field_list(
      field(1, "ID", &Cluster::id), field(2, "Meta", &Cluster::meta),
      field(3, "Spec", &Cluster::spec), field(4, "JoinSecrets", &Cluster::join_secrets),
      field(5, "RootCA", &Cluster::root_ca), field(6, "GossipKeys", &Cluster::gossip_keys),
      field(7, "TimeFloor", &Cluster::time_floor),
      field(8, "RemovedNodes", &Cluster::removed_nodes),
      field(9, "NextRaftID", &Cluster::next_raft_id),
      field(20, "GossipKeyStep", &Cluster::gossip_key_step),
      field(21, "GossipKeysKnown", &Cluster::gossip_keys_compromised),
      field(22, "GossipKeySince", &Cluster::gossip_key_since),
      field(23, "FeatureLevel", &Cluster::feature_level),
      field(24, "NetworkPlan", &Cluster::network_plan),
      field(25, "UnlockKey", &Cluster::unlock_key), field(26, "OtherCA", &Cluster::other_ca),
      field(27, "IsRotatingCA", &Cluster::is_rotating_ca), field(30, "Upgrade", &Cluster::upgrade),
      field(31, "Reboot", &Cluster::reboot), field(40, "RestoredAt", &Cluster::restored_at),
      field(41, "IsRestoring", &Cluster::is_restoring),
      field(42, "RestoredFrom", &Cluster::restored_from), field(50, "Alerts", &Cluster::alerts),
      field(52, "Backup", &Cluster::backup), field(53, "FormerImages", &Cluster::former_images),
      field(54, "Site", &Cluster::site), field(57, "KeyList", &Cluster::key_list),
      field(60, "Channels", &Cluster::channels), field(61, "Peaks", &Cluster::peaks, since(14)),
      field(62, "PeaksRecordedAt", &Cluster::peaks_recorded_at, since(14)));
  bool operator==(const Cluster&) const = default;
};

// Identifies a trust bundle. It only tracks the progress of a CA rotation, so it need not be a
// cryptographic hash.
inline uint64_t trust_bundle_hash(const std::vector<std::string>& ca_certificates) {
  Hash64 hash;
  for (const std::string& one : ca_certificates) hash.add(one);
  return hash.value();
}

}  // namespace es
