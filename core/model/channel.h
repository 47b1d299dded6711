#pragma once
// Channel: what the cluster knows about one series of bundles, whether they come from a URL or from
// a file (docs/internals/design/bundles.md#channels). core/orchestrator/channels.h has the rules by
// which it changes.

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/base/result.h"
#include "core/base/time.h"
#include "core/model/channel_settings.h"
#include "core/model/volume_repair.h"

namespace es {

// Each change of the cluster writes all channels.
constexpr size_t kMaxChannels = 64;
constexpr size_t kMaxChannelCauseBytes = 1'200;
constexpr size_t kMaxChannelOutputBytes = 2'000;
// A program may itself be the cause of a power cut or a crash, so this many fail its bundle.
constexpr uint32_t kMaxTrialInterruptions = 3;
// The sequence of the bundle on the cards of a new site, which is older than any other.
constexpr uint64_t kFirstBundleSequence = 0;

// Identifies a bundle, and orders it in its series.
struct BundleId {
  uint64_t sequence = 0;
  std::string digest = {};  // empty: there is no bundle
  uint64_t key_list = 0;    // the number of its list of keys; a higher one resets the sequence

  bool empty() const { return digest.empty(); }
  bool is_first() const { return sequence == kFirstBundleSequence; }
  bool is_newer_than(const BundleId& other) const {
    return other.empty() ||
           std::pair(key_list, sequence) > std::pair(other.key_list, other.sequence);
  }

  static constexpr auto kFields =
      field_list(field(1, "Sequence", &BundleId::sequence), field(2, "Digest", &BundleId::digest),
                 field(3, "KeyList", &BundleId::key_list));
  bool operator==(const BundleId&) const = default;
};

// Checks that the name of a series is safe as a file name. Errors: kInvalid.
Status check_bundle_name(std::string_view name);

// Accepts `last` itself, and any newer bundle of the series `name`. The message begins with
// `subject`, the bundle, and names the `owner` of `last`. Errors: kPrecondition.
Status check_sequence(const std::string& name, const BundleId& bundle, const BundleId& last,
                      const std::string& subject, const char* owner);

enum class BundleOutcome : uint8_t {
  kNone = 0,       // No bundle has been tried.
  kWaiting = 1,    // Something is missing, and each run of the timer tries again.
  kUpgrading = 2,  // The leader rolls out the program and the system.
  kUpgraded = 3,   // The nodes have them, and a manager must apply the rest.
  kDeploying = 4,  // The leader carries out the releases of the stacks.
  kApplied = 5,
  kFailed = 6,    // A program or a task has failed, so nobody tries again.
  kReplaced = 7,  // A command has undone or replaced the bundle before its verdict.
};
constexpr auto enum_names(BundleOutcome) {
  using enum BundleOutcome;
  return std::array{EnumName{kNone, "none"},           EnumName{kWaiting, "waiting"},
                    EnumName{kUpgrading, "upgrading"}, EnumName{kUpgraded, "upgraded"},
                    EnumName{kDeploying, "deploying"}, EnumName{kApplied, "applied"},
                    EnumName{kFailed, "failed"},       EnumName{kReplaced, "replaced"}};
}

enum class BundleFault : uint8_t {
  kFailed = 0,
  kRefused = 1,
  kUnreachable = 2,
  kPending = 3,
  kWaiting = 4,
  kNodeKept = 5,
  kNotRepaired = 6,
};
constexpr auto enum_names(BundleFault) {
  using enum BundleFault;
  return std::array{EnumName{kFailed, "failed"},           EnumName{kRefused, "refused"},
                    EnumName{kUnreachable, "unreachable"}, EnumName{kPending, "pending"},
                    EnumName{kWaiting, "waiting"},         EnumName{kNodeKept, "node kept"},
                    EnumName{kNotRepaired, "not repaired"}};
}

// Why one manager gets no bundle.
struct ChannelProblem {
  NodeId node;
  BundleFault fault = BundleFault::kRefused;  // see BundleReport
  std::string cause = {};

  // A manager has at most one problem with its channel, and one with the bundle of its card.
  bool is_replaced_by(NodeId reporter, BundleFault reported) const {
    return node == reporter &&
           (fault == BundleFault::kPending) == (reported == BundleFault::kPending);
  }

  static constexpr auto kFields =
      field_list(field(1, "Node", &ChannelProblem::node), field(2, "Fault", &ChannelProblem::fault),
                 field(3, "Cause", &ChannelProblem::cause));
  bool operator==(const ChannelProblem&) const = default;
};

// Which manager downloads and applies a bundle, so that the site pays for one download.
struct ChannelClaim {
  NodeId node;
  BundleId bundle = {};

  static constexpr auto kFields =
      field_list(field(1, "Node", &ChannelClaim::node), field(2, "Bundle", &ChannelClaim::bundle));
  bool operator==(const ChannelClaim&) const = default;
};

// The last roll-out that a channel has begun.
struct ChannelUpgrade {
  std::string contents = {};     // a digest of its programs, its systems and their signer
  bool is_whole_bundle = false;  // the bundle has nothing else
  bool is_complete = false;      // it has reached all nodes that were up
  std::string bundle = {};       // the digest of the bundle

  static constexpr auto kFields =
      field_list(field(1, "Contents", &ChannelUpgrade::contents),
                 field(2, "WholeBundle", &ChannelUpgrade::is_whole_bundle),
                 field(3, "Complete", &ChannelUpgrade::is_complete),
                 field(4, "Bundle", &ChannelUpgrade::bundle));
  bool operator==(const ChannelUpgrade&) const = default;
};

// A release can take the way to the server of its channel away, as a VPN does that takes all routes. So
// a header must come after it, or the services that can do that go back
// (docs/internals/design/bundles.md#the-updater).
enum class CheckPhase : uint8_t {
  kNone = 0,
  kDeploying = 1,   // Such a release is under way, so a header proves nothing yet.
  kDeployed = 2,    // It has succeeded, and the next header ends the check.
  kRolledBack = 3,  // The next request shows whether the server has returned.
};
constexpr auto enum_names(CheckPhase) {
  using enum CheckPhase;
  return std::array{EnumName{kNone, "none"}, EnumName{kDeploying, "deploying"},
                    EnumName{kDeployed, "deployed"}, EnumName{kRolledBack, "rolled back"}};
}

// An uplink can fail at any time, so a bundle fails only if the server has left with its services, and
// returned without them, this many times.
constexpr uint32_t kMaxServerReturns = 2;

// The check that a release has left the channel open.
struct ChannelCheck {
  CheckPhase phase = CheckPhase::kNone;
  bool is_unanswered = false;   // the last manager that has asked has got no header
  uint32_t rollback_count = 0;  // of the last bundle
  uint32_t return_count = 0;    // of those rollbacks after which the server has answered at once

  static constexpr auto kFields = field_list(field(1, "Phase", &ChannelCheck::phase),
                                             field(2, "Unanswered", &ChannelCheck::is_unanswered),
                                             field(3, "Rollbacks", &ChannelCheck::rollback_count),
                                             field(4, "Returns", &ChannelCheck::return_count));
  bool operator==(const ChannelCheck&) const = default;
};

// The state of a series of bundles. GET /channels returns a list of these.
struct Channel {
  std::string name;
  BundleId running = {};   // the last bundle that was applied completely
  BundleId previous = {};  // the one before it, which runs again if a release fails its trial
  BundleId last = {};      // the last bundle that was tried; older ones are refused
  BundleOutcome outcome = BundleOutcome::kNone;  // of the last bundle
  std::string cause = {};           // why it waits or has failed; `bundle dismiss` clears this
  uint32_t interruption_count = 0;  // of the trials of its program and system
  std::optional<ChannelClaim> claim = {};
  std::vector<ChannelProblem> problems = {};
  ChannelUpgrade upgrade = {};
  bool has_deployed = false;  // the leader has accepted the stacks of some bundle
  ChannelSettings settings = {};
  BundleId configured = {};  // the last bundle that has changed settings or removed nodes
  std::vector<NodeId> kept_nodes = {};  // which that bundle has not removed
  // The last lines of the task that has failed the last bundle; only with the setting report-logs.
  std::string output = {};
  // The stacks that the last bundle has left unchanged during the trial of an earlier release.
  std::vector<std::string> unproven_stacks = {};
  ChannelCheck check = {};
  std::vector<RepairRecord> repairs = {};  // the oldest first; at most kMaxRepairRecords

  // Returns true unless `bundle` has its verdict, or is in the hands of the leader.
  bool needs_manager_for(const BundleId& bundle) const {
    return bundle != last || outcome == BundleOutcome::kWaiting ||
           outcome == BundleOutcome::kUpgraded;
  }

  static constexpr auto kFields = field_list(
      field(1, "Name", &Channel::name), field(2, "Running", &Channel::running),
      field(3, "Previous", &Channel::previous), field(4, "Last", &Channel::last),
      field(5, "Outcome", &Channel::outcome), field(6, "Cause", &Channel::cause),
      field(7, "Interruptions", &Channel::interruption_count), field(8, "Claim", &Channel::claim),
      field(9, "Problems", &Channel::problems), field(10, "Upgrade", &Channel::upgrade),
      field(11, "Deployed", &Channel::has_deployed),
      field(12, "UnprovenStacks", &Channel::unproven_stacks),
      field(13, "Check", &Channel::check, since(12)), field(25, "Settings", &Channel::settings),
      field(26, "Configured", &Channel::configured), field(27, "KeptNodes", &Channel::kept_nodes),
      field(35, "Output", &Channel::output), field(36, "Repairs", &Channel::repairs, since(15)));
  bool operator==(const Channel&) const = default;
};

// Returns the text as the row stores it: one line of at most kMaxChannelCauseBytes.
std::string channel_cause(const std::string& text);

// Returns the pause before a system or a release is tried again that has gone back for want of its
// channel: 15 minutes, and then 1, 2, 4 and 8 hours, because a site may be off each night.
constexpr Duration channel_retry_backoff(uint32_t retry_count) {
  return retry_count == 0 ? minutes(15) : hours(1 << (std::min(retry_count, 4U) - 1));
}

// Returns the channel of this name, or a new one if there is none.
Channel channel_named(const std::vector<Channel>& channels, const std::string& name);

// Returns true if `bundle` is that of the cards, and a later one has begun a roll-out that has not
// failed. The cluster keeps only one roll-out for the boards that come later.
bool yields_to_later_upgrade(const std::vector<Channel>& channels, const BundleId& bundle);

enum class ChannelAction : uint8_t {
  kClaim = 0,         // The node is going to download the bundle.
  kUnclaim = 1,       // The node's source no longer has the bundle that it has claimed.
  kUpgrade = 2,       // The leader must roll out the programs of the bundle, which a manager has.
  kWait = 3,          // The bundle could not be applied, for a cause that may pass.
  kFinish = 4,        // The bundle is applied, and has no stacks whose releases would say so.
  kReport = 5,        // The node has a problem, or none if the cause is empty.
  kDismiss = 6,       // The user ends the claim and all problems.
  kConfigure = 7,     // The bundle asks for other URLs or another window, or has removed its nodes.
  kConfirm = 8,       // A URL has served the bundle.
  kKeepOutput = 9,    // A task of the bundle has failed, and may be removed with its output.
  kAnswered = 10,     // For ChannelCheck: a server has sent a header.
  kUnanswered = 11,   // No server has sent one.
  kBeginRepair = 12,  // The node may run the repair only if its record then says that it has begun.
  kEndRepair = 13,    // It has failed if there is a cause.
};
constexpr auto enum_names(ChannelAction) {
  using enum ChannelAction;
  return std::array{EnumName{kClaim, "claim"},
                    EnumName{kUnclaim, "unclaim"},
                    EnumName{kUpgrade, "upgrade"},
                    EnumName{kWait, "wait"},
                    EnumName{kFinish, "finish"},
                    EnumName{kReport, "report"},
                    EnumName{kDismiss, "dismiss"},
                    EnumName{kConfigure, "configure"},
                    EnumName{kConfirm, "confirm"},
                    EnumName{kKeepOutput, "keep output"},
                    EnumName{kAnswered, "answered"},
                    EnumName{kUnanswered, "unanswered"},
                    EnumName{kBeginRepair, "begin repair"},
                    EnumName{kEndRepair, "end repair"}};
}

// The body of POST /channels, and the command for the leader.
struct UpdateChannel {
  std::string name;
  ChannelAction action = ChannelAction::kClaim;
  BundleId bundle = {};
  std::string cause = {};                     // for `wait` and `report`
  BundleFault fault = BundleFault::kRefused;  // for `report`
  ChannelUpgrade upgrade = {};                // for `upgrade`
  bool reapplies = false;                     // a verdict on the bundle does not count
  NodeId overdue = {};  // for `claim`: this manager has had its turn for too long
  NodeId node = {};     // the manager that asks; its daemon sets this
  // For `configure`: those of the bundle. For `confirm`: those of the manager's edgeswarm.conf.
  std::vector<std::string> urls = {};
  std::string window = {};              // for `configure`; it and the URLs are empty if they stay
  std::vector<NodeId> kept_nodes = {};  // for `configure`
  std::string url = {};                 // for `confirm`
  std::string output = {};              // for `keep output`
  // For `answered` and `unanswered`: the phase of the check before the manager has asked.
  CheckPhase phase = CheckPhase::kNone;
  std::string repair = {};  // for `begin repair` and `end repair`

  static constexpr auto kFields = field_list(
      field(1, "Name", &UpdateChannel::name), field(2, "Action", &UpdateChannel::action),
      field(3, "Bundle", &UpdateChannel::bundle), field(4, "Cause", &UpdateChannel::cause),
      field(5, "Fault", &UpdateChannel::fault), field(6, "Upgrade", &UpdateChannel::upgrade),
      field(7, "Again", &UpdateChannel::reapplies), field(8, "Overdue", &UpdateChannel::overdue),
      field(9, "Node", &UpdateChannel::node), field(10, "Phase", &UpdateChannel::phase),
      field(25, "URLs", &UpdateChannel::urls), field(26, "Window", &UpdateChannel::window),
      field(27, "KeptNodes", &UpdateChannel::kept_nodes), field(28, "URL", &UpdateChannel::url),
      field(35, "Output", &UpdateChannel::output),
      field(36, "Repair", &UpdateChannel::repair, since(15)));
  bool operator==(const UpdateChannel&) const = default;
};

}  // namespace es
