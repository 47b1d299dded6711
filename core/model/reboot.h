#pragma once
// The rolling reboot of `node reboot`: what the cluster stores about it, and what each node reports
// (docs/internals/design/boards.md#reboots).

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/base/time.h"

namespace es {

// The limit of each phase. It allows for a check of the file system.
constexpr Duration kRebootTimeout = minutes(10);

struct BootReport {
  uint64_t id = 0;  // changes with each boot of the board, and only then; 0: it is unknown
  uint64_t failed_reboot = 0;  // the RollingReboot::id that the node could not carry out; 0: none
  std::string error = {};      // why: one line of at most identity::kMaxStatusBytes

  static constexpr auto kFields = field_list(field(1, "ID", &BootReport::id),
                                             field(2, "FailedReboot", &BootReport::failed_reboot),
                                             field(3, "Error", &BootReport::error));
  bool operator==(const BootReport&) const = default;
};

struct RebootTarget {
  NodeId node;
  uint64_t boot_id = 0;  // at the time of the command; any other one shows that it has rebooted

  static constexpr auto kFields =
      field_list(field(1, "Node", &RebootTarget::node), field(2, "BootID", &RebootTarget::boot_id));
  bool operator==(const RebootTarget&) const = default;
};

enum class RebootPhase : uint8_t {
  kCompleted = 0,
  kWaiting = 1,    // until the cluster can do without the node
  kRebooting = 2,  // until the node reports another boot
  kStarting = 3,   // until the tasks run again
  kStopped = 4,
};
constexpr auto enum_names(RebootPhase) {
  using enum RebootPhase;
  return std::array{EnumName{kCompleted, "completed"}, EnumName{kWaiting, "waiting"},
                    EnumName{kRebooting, "rebooting"}, EnumName{kStarting, "starting"},
                    EnumName{kStopped, "stopped"}};
}

// The last rolling reboot.
struct RollingReboot {
  uint64_t id = 0;  // random; 0: there has been none
  // The nodes that remain, in their order. It is empty exactly if the phase is kCompleted.
  std::vector<RebootTarget> targets = {};
  RebootPhase phase = RebootPhase::kCompleted;  // of the first target
  uint32_t missing_tasks = 0;  // how many tasks did not run even before the first target's turn
  std::string error = {};      // why it has stopped

  bool is_running() const { return !targets.empty() && phase != RebootPhase::kStopped; }
  // The node that may be down for its turn; empty: there is none.
  NodeId rebooting_node() const {
    return is_running() && phase != RebootPhase::kWaiting ? targets.front().node : NodeId();
  }

  static constexpr auto kFields =
      field_list(field(1, "ID", &RollingReboot::id), field(2, "Targets", &RollingReboot::targets),
                 field(3, "Phase", &RollingReboot::phase),
                 field(4, "MissingTasks", &RollingReboot::missing_tasks),
                 field(5, "Error", &RollingReboot::error));
  bool operator==(const RollingReboot&) const = default;
};

}  // namespace es
