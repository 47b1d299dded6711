#pragma once
// Failover: the promotion of a mirror without a command
// (docs/internals/design/volumes.md#failover). While it is armed, the owner of the volume runs its
// tasks only with a lease, which the node of the mirror grants.

#include <array>
#include <optional>
#include <string>

#include <algorithm>
#include "core/model/disk_fault.h"
#include "core/model/volume_mirror.h"

namespace es {

// From the request, on the owner's clock.
constexpr Duration kLeaseDuration = seconds(15);
// The tasks get their stop signal this long before the lease ends, so that they can save what they hold
// in memory.
constexpr Duration kLeaseStopTime = seconds(3);
// A mirror is promoted only this long after its last grant. The excess covers the drift of the
// clocks, the rounding of the fence, and the time that tasks take to die.
constexpr Duration kLeaseGuardTime = seconds(20);
// After an orderly shutdown or a power cut of the site, the owner has at least this long to return.
constexpr Duration kOwnerBootTimeout = minutes(5);
// If a proven damage has not led to a failover in this time, the owner goes on, and the mirror is
// set aside.
constexpr Duration kDamageFailoverTimeout = minutes(2);

// Returns the age up to which a mirror is promoted. A burst of writes delays a pass for minutes.
constexpr Duration max_failover_age(Duration max_age) { return std::max(max_age * 2, minutes(5)); }

enum class FailoverState : uint8_t {
  kOff = 0,
  kArming = 1,  // the owner asks for a lease, and has not promised yet to depend on it
  kArmed = 2,
};
constexpr auto enum_names(FailoverState) {
  using enum FailoverState;
  return std::array{EnumName{kOff, "off"}, EnumName{kArming, "arming"}, EnumName{kArmed, "armed"}};
}

struct VolumeFailover {
  FailoverState state = FailoverState::kOff;
  // Only a higher one frees the owner from its promise, so a deposed leader cannot.
  uint64_t epoch = 0;
  VolumeMirrorId mirror = {};  // unless it is off
  std::string obstacle = {};   // why it is off although it is wanted
  // Set while the mirror's node says that the owner is overdue: see LeaseReport.
  std::optional<Duration> lost_span = {};

  static constexpr auto kFields = field_list(
      field(1, "State", &VolumeFailover::state), field(2, "Epoch", &VolumeFailover::epoch),
      field(3, "Mirror", &VolumeFailover::mirror), field(4, "Obstacle", &VolumeFailover::obstacle),
      field(5, "LostSpan", &VolumeFailover::lost_span));
  bool operator==(const VolumeFailover&) const = default;
};

// The failover that has made a copy.
struct PastFailover {
  std::string old_copy;  // the name under which the earlier owner sets its data aside
  std::string hostname;  // of that node
  Duration lost_span;
  DiskFault fault = DiskFault::kNone;

  static constexpr auto kFields = field_list(
      field(1, "OldCopy", &PastFailover::old_copy), field(2, "Hostname", &PastFailover::hostname),
      field(3, "LostSpan", &PastFailover::lost_span), field(4, "Fault", &PastFailover::fault));
  bool operator==(const PastFailover&) const = default;
};

enum class LeaseState : uint8_t {
  kPromised = 0,   // from the owner: its disk says that it needs a lease
  kWithdrawn = 1,  // from either node: the failover must be disarmed
  kOverdue = 2,    // from the mirror's node: the owner has not asked for the set time
};

// What a node tells the leader about the lease of one volume.
struct LeaseReport {
  std::string name;
  uint64_t epoch = 0;
  LeaseState state = LeaseState::kPromised;
  Duration lost_span = {};  // with kOverdue: the mirror lacks at most the writes of this time

  static constexpr auto kFields = field_list(
      field(1, "Name", &LeaseReport::name), field(2, "Epoch", &LeaseReport::epoch),
      field(3, "State", &LeaseReport::state), field(4, "LostSpan", &LeaseReport::lost_span));
  bool operator==(const LeaseReport&) const = default;
};

}  // namespace es
