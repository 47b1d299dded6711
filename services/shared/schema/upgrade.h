#pragma once
// The roll-out of a new binary (docs/internals/formats/upgrade.md).

#include <string>
#include <vector>

#include "core/model/upgrade.h"
#include "services/shared/schema/schema.h"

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
  bool is_down = false;

  static constexpr auto kFields = field_list(
      field(1, "Name", &UpgradeNode::name), field(2, "Version", &UpgradeNode::version),
      field(3, "Architecture", &UpgradeNode::architecture),
      field(4, "Variant", &UpgradeNode::variant), field(5, "Manager", &UpgradeNode::is_manager),
      field(6, "Bundle", &UpgradeNode::bundle), field(7, "Step", &UpgradeNode::step),
      field(8, "CommitTime", &UpgradeNode::commit_time), field(9, "System", &UpgradeNode::system),
      field(10, "CardLayout", &UpgradeNode::card_layout), field(11, "Down", &UpgradeNode::is_down));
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
  bool is_left_to_channel = false;  // its channel tries it again, or has superseded it

  static constexpr auto kFields = field_list(
      field(1, "ID", &UpgradeOverview::id), field(2, "Name", &UpgradeOverview::name),
      field(3, "Rollback", &UpgradeOverview::is_rollback),
      field(4, "State", &UpgradeOverview::state), field(5, "Error", &UpgradeOverview::error),
      field(6, "Activity", &UpgradeOverview::activity),
      field(7, "FeatureLevel", &UpgradeOverview::feature_level),
      field(8, "Nodes", &UpgradeOverview::nodes),
      field(9, "PendingReboots", &UpgradeOverview::pending_reboots),
      field(10, "LeftToChannel", &UpgradeOverview::is_left_to_channel));
};

// The body of POST /upgrade.
struct UpgradeRequest {
  std::string bundle;  // the digest of a bundle that a manager has; empty for a rollback
  std::string name;    // of the bundle
  bool is_rollback = false;

  static constexpr auto kFields = field_list(field(1, "Bundle", &UpgradeRequest::bundle),
                                             field(2, "Name", &UpgradeRequest::name),
                                             field(3, "Rollback", &UpgradeRequest::is_rollback));
};

}  // namespace es::schema
