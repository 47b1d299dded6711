#pragma once
// TaskSpec: a service's template for its tasks.

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/base/time.h"
#include "core/model/container_spec.h"
#include "core/model/log_driver.h"
#include "core/model/platform.h"
#include "core/model/resources.h"
#include "core/model/task_settings.h"

namespace es {

enum class RestartCondition : uint8_t { kAny = 0, kOnFailure = 1, kNone = 2 };
constexpr auto enum_names(RestartCondition) {
  return std::array{EnumName{RestartCondition::kAny, "any"},
                    EnumName{RestartCondition::kOnFailure, "on-failure"},
                    EnumName{RestartCondition::kNone, "none"}};
}

constexpr Duration kDefaultRestartDelay = seconds(5);

struct RestartPolicy {
  RestartCondition condition = RestartCondition::kAny;
  std::optional<Duration> delay;  // default: kDefaultRestartDelay
  uint64_t max_attempts = 0;      // per slot and spec version; 0: without limit
  // Attempts older than this do not count; 0 or not set: all count
  std::optional<Duration> window;

  static constexpr auto kFields = field_list(field(1, "Condition", &RestartPolicy::condition),
                                             field(2, "Delay", &RestartPolicy::delay),
                                             field(3, "MaxAttempts", &RestartPolicy::max_attempts),
                                             field(4, "Window", &RestartPolicy::window));
  bool operator==(const RestartPolicy&) const = default;
};

struct SpreadOver {
  std::string descriptor;  // "node.labels.rack"

  static constexpr auto kFields = field_list(field(1, "SpreadDescriptor", &SpreadOver::descriptor));
  bool operator==(const SpreadOver&) const = default;
};

struct PlacementPreference {
  SpreadOver spread;

  static constexpr auto kFields = field_list(field(1, "Spread", &PlacementPreference::spread));
  bool operator==(const PlacementPreference&) const = default;
};

struct Placement {
  std::vector<std::string> constraints;  // "node.labels.az==az1"
  std::vector<PlacementPreference> preferences;
  uint64_t max_replicas = 0;              // per node; 0: without limit
  std::vector<Platform> platforms;        // from the user or Docker's client; empty: any
  std::vector<Platform> image_platforms;  // from the image's archive; empty: unknown

  static constexpr auto kFields =
      field_list(field(1, "Constraints", &Placement::constraints),
                 field(2, "Preferences", &Placement::preferences),
                 field(3, "MaxReplicas", &Placement::max_replicas),
                 field(4, "Platforms", &Placement::platforms),
                 field(5, "ImagePlatforms", &Placement::image_platforms));
  bool operator==(const Placement&) const = default;
};

// Predefined networks, as in Docker.
constexpr const char* kBridgeNetwork = "bridge";  // only connections to the outside world
constexpr const char* kHostNetwork = "host";      // the interfaces of the node
constexpr const char* kNoNetwork = "none";        // only the loopback interface

// A network: the ID of one that a user has created, or the name of a predefined one.
struct NetworkAttachmentConfig {
  std::string target;
  std::vector<std::string> aliases;

  static constexpr auto kFields =
      field_list(field(1, "Target", &NetworkAttachmentConfig::target),
                 field(2, "Aliases", &NetworkAttachmentConfig::aliases));
  bool operator==(const NetworkAttachmentConfig&) const = default;
};

struct TaskSpec {
  ContainerSpec container;
  ResourceRequirements resources;
  RestartPolicy restart;
  Placement placement;
  std::vector<NetworkAttachmentConfig> networks;
  uint64_t force_update = 0;
  std::optional<LogDriver> log_driver;
  std::string runtime;  // "container", or empty

  static constexpr auto kFields = field_list(
      field(1, "ContainerSpec", &TaskSpec::container), field(2, "Resources", &TaskSpec::resources),
      field(3, "RestartPolicy", &TaskSpec::restart), field(4, "Placement", &TaskSpec::placement),
      field(5, "Networks", &TaskSpec::networks), field(6, "ForceUpdate", &TaskSpec::force_update),
      field(7, "LogDriver", &TaskSpec::log_driver), field(8, "Runtime", &TaskSpec::runtime));
  bool operator==(const TaskSpec&) const = default;
};

// kNetworkModeLabel is another way to name a predefined network.
inline bool is_attached_to(const TaskSpec& spec, std::string_view network) {
  if (const Labels& labels = spec.container.labels; spec.networks.empty() && !labels.empty()) {
    const auto mode = labels.find(kNetworkModeLabel);
    return mode != labels.end() && mode->second == network;
  }
  for (const NetworkAttachmentConfig& one : spec.networks) {
    if (one.target == network) return true;
  }
  return false;
}

// The networks that the cluster's users have created, in the order of the spec.
inline std::vector<NetworkId> networks_of(const TaskSpec& spec) {
  std::vector<NetworkId> networks;
  for (const NetworkAttachmentConfig& one : spec.networks) {
    if (const auto id = NetworkId::parse(one.target)) networks.push_back(*id);
  }
  return networks;
}

inline std::string_view network_owner_of(const TaskSpec& spec) {
  return network_owner_of(spec.container.labels);
}
inline bool is_guest(const TaskSpec& spec) { return !network_owner_of(spec).empty(); }

// The tasks have a network interface of their own, with addresses of the cluster.
inline bool has_own_network(const TaskSpec& spec) {
  return !is_attached_to(spec, kHostNetwork) && !is_attached_to(spec, kNoNetwork) &&
         !is_guest(spec);
}

}  // namespace es
