#pragma once
// The upgrade of edgeswarm itself: what the cluster rolls out, and what each node reports about it
// (docs/internals/design/boards.md#upgrades).

#include <array>
#include <cstdint>
#include <optional>
#include <string>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/base/time.h"

namespace es {

// A program on trial that gives no sign of life for this long is replaced by the previous one. As
// long as systemd's WatchdogSec.
constexpr Duration kMaxTrialSilence = seconds(30);

// How long a board may be down for the trial of a new system: two attempts, which the card image
// ends after 10 minutes each, and the boot of the old system.
constexpr Duration kMaxSystemTrialTime = minutes(30);

// The system of the card image that a node runs (docs/internals/design/boards.md#systems).
struct SystemDescription {
  std::string version;       // empty: the node does not run the card image
  uint32_t card_layout = 0;  // of its boot partition; 0: its system cannot be updated

  static constexpr auto kFields =
      field_list(field(1, "Version", &SystemDescription::version),
                 field(2, "CardLayout", &SystemDescription::card_layout));
  bool operator==(const SystemDescription&) const = default;
};

// What each node is asked to do.
struct UpgradeOrder {
  uint64_t id = 0;     // random, and new for each roll-out; 0: there is none
  std::string bundle;  // the digest of the bundle
  // Go back to the previous program, if the current one is from this bundle.
  bool is_rollback = false;

  static constexpr auto kFields =
      field_list(field(1, "ID", &UpgradeOrder::id), field(2, "Bundle", &UpgradeOrder::bundle),
                 field(3, "Rollback", &UpgradeOrder::is_rollback));
  bool operator==(const UpgradeOrder&) const = default;
};

// Of a roll-out, and of one node's part in it.
enum class UpgradeState : uint8_t { kCompleted = 0, kRunning = 1, kFailed = 2 };
constexpr auto enum_names(UpgradeState) {
  using enum UpgradeState;
  return std::array{EnumName{kCompleted, "completed"}, EnumName{kRunning, "running"},
                    EnumName{kFailed, "failed"}};
}

// What the failure of a node says about the new program or system.
enum class UpgradeFault : uint8_t {
  kBroken = 0,       // It does not work on the node.
  kInterrupted = 1,  // A power cut, a restart, or a lost leader or network has ended its trial.
  kNotTried = 2,     // The node lacks something else, such as a key or room on its disk.
};
constexpr auto enum_names(UpgradeFault) {
  using enum UpgradeFault;
  return std::array{EnumName{kBroken, "broken"}, EnumName{kInterrupted, "interrupted"},
                    EnumName{kNotTried, "not tried"}};
}

// A roll-out that a rollback undoes.
struct EarlierUpgrade {
  std::string bundle;
  std::string name;
  uint32_t feature_level = 0;  // as in Upgrade

  static constexpr auto kFields = field_list(
      field(1, "Bundle", &EarlierUpgrade::bundle), field(2, "Name", &EarlierUpgrade::name),
      field(3, "FeatureLevel", &EarlierUpgrade::feature_level));
  bool operator==(const EarlierUpgrade&) const = default;
};

// The last roll-out. A completed one runs again when a node appears that it has not reached.
struct Upgrade {
  UpgradeOrder order;
  std::string name;            // of the bundle, for messages
  uint32_t feature_level = 0;  // the lowest to which a rollback would take the cluster or a node
  UpgradeState state = UpgradeState::kCompleted;
  NodeId node;        // whose turn it is, or was when it failed; may be empty
  NodeId source;      // the manager that must send the order to `node` now; may be empty
  std::string error;  // why it has failed
  // The roll-out before this one, until a node has completed this one.
  std::optional<EarlierUpgrade> earlier = {};
  uint32_t retry_count = 0;  // how often the leader has begun this roll-out again
  bool is_revoked = false;   // a newer key list has come, so no further node gets the bundle
  // It has failed before any node had completed it, and its channel has a newer bundle.
  bool is_superseded = false;

  static constexpr auto kFields = field_list(
      field(1, "Order", &Upgrade::order), field(2, "Name", &Upgrade::name),
      field(3, "FeatureLevel", &Upgrade::feature_level), field(4, "State", &Upgrade::state),
      field(5, "Node", &Upgrade::node), field(6, "Source", &Upgrade::source),
      field(7, "Error", &Upgrade::error), field(8, "Earlier", &Upgrade::earlier),
      field(9, "Retries", &Upgrade::retry_count), field(10, "Superseded", &Upgrade::is_superseded),
      field(12, "Revoked", &Upgrade::is_revoked));
  bool operator==(const Upgrade&) const = default;
};

// The outcome of the last order to a node. The state is kRunning while a new program or system is
// on trial, also one from `bundle apply`.
struct UpgradeReport {
  uint64_t order = 0;  // UpgradeOrder::id; 0: none
  UpgradeState state = UpgradeState::kCompleted;
  std::string error;   // why it has failed: one line of at most identity::kMaxStatusBytes
  std::string bundle;  // the digest of the bundle that the node can pass on; may be empty
  bool bundle_has_system = false;
  bool is_rebooting = false;  // the trial is that of a system, so the board is down for a while
  // Why the last system from `bundle apply` has failed, in the form of `error`; empty if it has not.
  // That command ends before the reboot, and belongs to no roll-out that could report it.
  std::string apply_error = {};
  bool is_retryable = false;  // it has failed only because a channel did not answer
  UpgradeFault fault = UpgradeFault::kBroken;  // if it has failed

  static constexpr auto kFields = field_list(
      field(1, "Order", &UpgradeReport::order), field(2, "State", &UpgradeReport::state),
      field(3, "Error", &UpgradeReport::error), field(4, "Bundle", &UpgradeReport::bundle),
      field(5, "BundleHasSystem", &UpgradeReport::bundle_has_system),
      field(6, "Rebooting", &UpgradeReport::is_rebooting),
      field(7, "ApplyError", &UpgradeReport::apply_error),
      field(8, "Retryable", &UpgradeReport::is_retryable),
      field(9, "Fault", &UpgradeReport::fault));
  bool operator==(const UpgradeReport&) const = default;
};

}  // namespace es
