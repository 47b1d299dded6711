#pragma once
// The roll-out of a new binary (docs/formats/upgrade.md).

#include <string>
#include <vector>

#include "core/model/upgrade.h"
#include "services/schema/schema.h"

namespace es::schema {

enum class UpgradeStep : uint8_t {
  kQueued,
  kWaiting,
  kTransfer,
  kTrial,
  kDone,
  kFailed,
  kDown,
  kLost,
  kReboot
};
constexpr auto enum_names(UpgradeStep) {
  using enum UpgradeStep;
  return std::array{
      EnumName{kQueued, "queued"}, EnumName{kWaiting, "waiting"}, EnumName{kTransfer, "transfer"},
      EnumName{kTrial, "trial"},   EnumName{kDone, "done"},       EnumName{kFailed, "failed"},
      EnumName{kDown, "down"},     EnumName{kLost, "lost"},       EnumName{kReboot, "reboot"}};
}

struct UpgradeNode {
  std::string name;
  std::string version;
  std::string architecture;
  std::string variant;
  bool is_manager = false;
  std::string bundle;  // the digest of the last bundle that the node has received
  UpgradeStep step = UpgradeStep::kQueued;  // `lost`: the node went down during its trial
  WallTime commit_time = {};                // of its program; it tells builds of one version apart
  std::string system = {};   // the version of the card image's system; empty: it runs another one
  uint32_t card_layout = 0;  // 0: its system cannot be updated

  static constexpr auto fields() {
    using U = UpgradeNode;
    return field_list(field(1, "Name", &U::name), field(2, "Version", &U::version),
                      field(3, "Architecture", &U::architecture), field(4, "Variant", &U::variant),
                      field(5, "Manager", &U::is_manager), field(6, "Bundle", &U::bundle),
                      field(7, "Step", &U::step), field(8, "CommitTime", &U::commit_time),
                      field(9, "System", &U::system), field(10, "CardLayout", &U::card_layout));
  }
};

// GET /upgrade. POST /upgrade returns only its ID.
struct UpgradeOverview {
  std::string id;    // "0" if there has been no upgrade
  std::string name;  // of the bundle
  bool is_rollback = false;
  UpgradeState state = UpgradeState::kCompleted;
  std::string error;                              // why the roll-out has stopped
  std::string activity;                           // what a running roll-out does or waits for
  uint32_t feature_level = 0;                     // of the cluster
  std::vector<UpgradeNode> nodes;                 // empty in the overview
  std::vector<std::string> pending_reboots = {};  // nodes that are down, and still lack its system

  static constexpr auto fields() {
    using U = UpgradeOverview;
    return field_list(field(1, "ID", &U::id), field(2, "Name", &U::name),
                      field(3, "Rollback", &U::is_rollback), field(4, "State", &U::state),
                      field(5, "Error", &U::error), field(6, "Activity", &U::activity),
                      field(7, "FeatureLevel", &U::feature_level), field(8, "Nodes", &U::nodes),
                      field(9, "PendingReboots", &U::pending_reboots));
  }
};

// The body of POST /upgrade.
struct UpgradeRequest {
  std::string bundle;  // the digest of a bundle that a manager has; empty for a rollback
  std::string name;    // of the bundle
  bool is_rollback = false;

  static constexpr auto fields() {
    using U = UpgradeRequest;
    return field_list(field(1, "Bundle", &U::bundle), field(2, "Name", &U::name),
                      field(3, "Rollback", &U::is_rollback));
  }
};

}  // namespace es::schema
