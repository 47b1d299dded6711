#pragma once
// VolumeCopy: the cluster's record that a node holds a named local volume. Nodes report their
// volumes, and the leader binds a copy when it places a task that mounts it
// (docs/internals/design/volumes.md#bindings). A host path that ties a slot has such a record, too;
// its name is the path.

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/base/time.h"
#include "core/model/meta.h"
#include "core/model/stack.h"
#include "core/model/volume.h"
#include "core/model/volume_failover.h"
#include "core/model/volume_mirror.h"

namespace es {

using VolumeCopyId = Id<struct VolumeCopyTag>;

// What the cluster must know of a volume's labels, options and files.
struct VolumeTraits {
  std::string stack = {};           // that has made it
  std::string target = {};          // see kTargetLabel
  std::optional<bool> backup = {};  // see kBackupLabel
  bool is_nfs = false;
  // A file that both the project and a container have changed, so that the project's has not arrived.
  std::string conflict = {};

  static constexpr auto kFields =
      field_list(field(1, "Stack", &VolumeTraits::stack), field(2, "Target", &VolumeTraits::target),
                 field(3, "Backup", &VolumeTraits::backup), field(4, "NFS", &VolumeTraits::is_nfs),
                 field(5, "Conflict", &VolumeTraits::conflict));
  bool operator==(const VolumeTraits&) const = default;
};

inline VolumeTraits traits_of(const Volume& volume) {
  const std::string backup = label_value(volume.labels, kBackupLabel);
  return {label_value(volume.labels, kStackLabel), label_value(volume.labels, kTargetLabel),
          backup.empty() ? std::nullopt : std::optional(backup != "false"), volume.is_nfs()};
}

// What a node reports about one of its volumes, unless that is anonymous and ends with its task.
struct VolumeSummary {
  std::string name;
  WallTime created_at = {};  // identifies the copy after its board has joined again
  bool is_bindable = true;   // see is_bindable() in volume.h
  // The move for which the node has given the volume up; nil: none. No container can open it then.
  VolumeMoveId handed_over = {};
  std::optional<MirrorSettings> mirror = {};  // from its labels
  bool has_options = false;                   // then it cannot be mirrored or moved
  bool is_absent = false;  // the node had it, and no user has removed it; its disk may be unplugged
  DiskFault fault = DiskFault::kNone;  // with `is_absent`: the volume is there, but counts as lost
  // A counter beside the data, as of the last listing. A pass with changes raises and syncs
  // that of the first volume of its group.
  uint64_t stamp = 0;
  std::optional<SetAside> set_aside = {};
  CopyRecord record = {};  // Only the report after a restore has more of it than the lineage.
  VolumeTraits traits = {};

  Lineage lineage() const { return with_stamp(record.lineage, stamp); }

  static constexpr auto kFields = field_list(
      field(1, "Name", &VolumeSummary::name), field(2, "CreatedAt", &VolumeSummary::created_at),
      field(3, "Bindable", &VolumeSummary::is_bindable),
      field(4, "HandedOver", &VolumeSummary::handed_over),
      field(5, "Mirror", &VolumeSummary::mirror),
      field(6, "HasOptions", &VolumeSummary::has_options),
      field(7, "Absent", &VolumeSummary::is_absent), field(8, "Fault", &VolumeSummary::fault),
      field(9, "Stamp", &VolumeSummary::stamp), field(20, "SetAside", &VolumeSummary::set_aside),
      field(21, "Record", &VolumeSummary::record), field(22, "Traits", &VolumeSummary::traits));
  bool operator==(const VolumeSummary&) const = default;
};

// A copy that was set aside keeps its labels, but needs no mirror.
inline VolumeSummary summary_of(const Volume& volume, VolumeMoveId handed_over = {}) {
  return {.name = volume.name,
          .created_at = volume.created_at,
          .is_bindable = is_bindable(volume),
          .handed_over = handed_over,
          .mirror = volume.set_aside ? std::nullopt : mirror_settings_of(volume.labels),
          .has_options = !volume.options.empty(),
          .set_aside = volume.set_aside,
          .record = volume.record,
          .traits = traits_of(volume)};
}

enum class CopyState : uint8_t {
  kUnbound = 0,    // the node has it, and no task was placed for it yet
  kBound = 1,      // tasks that mount this name run on a node with a bound copy
  kAbandoned = 2,  // the node must set it aside
  kExempt = 3,     // not bindable on this node: NFS, tmpfs or disposable
};
constexpr auto enum_names(CopyState) {
  using enum CopyState;
  return std::array{EnumName{kUnbound, "unbound"}, EnumName{kBound, "bound"},
                    EnumName{kAbandoned, "abandoned"}, EnumName{kExempt, "exempt"}};
}

// Whether the node has the copy. Only kAbsent can come with a VolumeCopy::fault.
enum class CopyPresence : uint8_t {
  kExpected = 0,  // a task or a promotion is about to create it
  kPresent = 1,
  // The node expects it back: without a fault, its disk may be unplugged. With a fault, the volume
  // is there, but counts as lost.
  kAbsent = 2,
  // A restored backup says that it is bound, but the node knows nothing of it.
  kMissing = 3,
};
constexpr auto enum_names(CopyPresence) {
  using enum CopyPresence;
  return std::array{EnumName{kExpected, "expected"}, EnumName{kPresent, "present"},
                    EnumName{kAbsent, "absent"}, EnumName{kMissing, "missing"}};
}

// Why a node must delete a copy. The names are the reasons in the log.
enum class DiscardReason : uint8_t {
  kNone = 0,
  kRequested = 1,
  kDiskIsLow = 2,
  kRoomForMirror = 3,
  kUnwrittenFiles = 4,
};
constexpr auto enum_names(DiscardReason) {
  using enum DiscardReason;
  return std::array{
      EnumName{kNone, "none"}, EnumName{kRequested, "requested by a client"},
      EnumName{kDiskIsLow, "its disk is almost full, and an older and a newer copy stay"},
      EnumName{kRoomForMirror, "a mirror needs the room, and the copy of a later owner stays"},
      EnumName{kUnwrittenFiles,
               "it has only the files of its project, and would keep a mirror away"}};
}

// An abandoned copy becomes a mirror of its successor if it has what the promoted mirror had
// (core/volumes/demotions.h).
struct PendingDemotion {
  WallTime successor;        // the `created_at` of the copy that has taken its place
  std::string digest;        // as in MirrorSummary
  bool is_verified = false;  // its node has read it, and found this digest

  static constexpr auto kFields = field_list(field(1, "Successor", &PendingDemotion::successor),
                                             field(2, "Digest", &PendingDemotion::digest),
                                             field(3, "Verified", &PendingDemotion::is_verified));
  bool operator==(const PendingDemotion&) const = default;
};

struct VolumeCopy {
  VolumeCopyId id;
  Meta meta;
  std::string name;
  NodeId node_id;
  std::string hostname;  // of the node, for messages after it was removed
  CopyState state = CopyState::kUnbound;
  std::vector<VolumeClaim> claims;  // oldest first, at most kMaxTasksPerNode
  CopyPresence presence = CopyPresence::kExpected;
  WallTime created_at;   // as in VolumeSummary
  Lineage lineage = {};  // as its node has reported it; see lineage_of()
  // No task has opened the copy since a restore, so a descendant may still take its place.
  bool is_provisional = false;
  // These services wait, because another image than the backup's has opened the copy since. The value
  // is the version_mark() that they must not start with.
  Labels barred_versions = {};
  WallTime unused_time =
      {};  // Nothing reads this, but the state of the released commits may have it.

  // Not set until a label or a client has given them. The last change counts.
  std::optional<MirrorSettings> mirror = {};
  std::vector<VolumeMirror> mirrors = {};  // at most kMaxMirrorsPerCopy
  std::optional<VolumeMove> move = {};     // its target has one of `mirrors`
  std::string move_error = {};             // why the last move was given up
  // The mirror that the node must yet turn into this volume. No task is placed before that.
  VolumeMirrorId promoted_from = {};
  bool has_options = false;  // as in VolumeSummary

  // The target of the last move, if that has failed; a drain then tries again.
  NodeId move_failed_on = {};
  VolumeFailover failover = {};
  // While `promoted_from` is set: the earlier owner may still have a lease of this epoch; 0: none.
  uint64_t leased_epoch = 0;
  std::optional<PastFailover> failed_over = {};
  DiskFault fault = DiskFault::kNone;  // as in VolumeSummary
  // What its node has reported. For an abandoned copy, it is what the node must record.
  std::optional<SetAside> set_aside = {};
  // The former mirrors that were kept because this data is damaged, oldest first, and at most
  // kMaxMirrorsPerCopy. One that a user has removed no longer counts. A restore clears the list.
  std::vector<VolumeCopyId> sound_copies = {};
  // The first name of the volumes that are mirrored as of one instant; empty if it is alone.
  std::string group = {};
  std::optional<MirrorSettings> service_mirror = {};  // what its services have asked for last
  // A volume on the same node whose data this one is about to get. Its tasks stop meanwhile.
  std::string replacement = {};
  // For the copy of a former owner: a later promotion has a higher number, and the volumes of a
  // group have the same. The leader sets it, so no node can make its own copy the newest. 0: unknown.
  uint64_t promotion_number = 0;
  // The first copy from which this one descends by moves and promotions; empty: it is that one. Each
  // replica has its own, so its old copies do not give way to those of another.
  VolumeCopyId ancestor = {};
  DiscardReason discard_reason = DiscardReason::kNone;

  VolumeTraits traits = {};  // as its node has reported them
  // Its last task has mounted it as an external volume, so the stack that has made it does not own it.
  bool is_external = false;
  // This rises when a bound copy is stranded, and again when it is back, so it is odd in between.
  uint64_t outage_count = 0;

  bool is_stranded() const { return outage_count % 2 == 1; }
  bool is_discarded() const { return discard_reason != DiscardReason::kNone; }
  std::optional<PendingDemotion> demotion = {};  // only if it is abandoned

  bool is_host_path() const { return name.starts_with('/'); }
  // "volume db", or "directory /srv/db".
  std::string title() const {
    return (is_host_path() ? "directory " : "volume ") + name +
           (traits.target.empty() ? "" : " (" + traits.target + ")");
  }
  // Whether its node has reported it; it may be absent since.
  bool exists() const { return presence == CopyPresence::kPresent || is_absent(); }
  bool is_absent() const { return presence == CopyPresence::kAbsent; }
  bool is_missing() const { return presence == CopyPresence::kMissing; }
  bool is_mirrored() const { return mirror && mirror->max_age.ns > 0; }
  bool wants_failover() const { return mirror && mirror->failover_delay.ns > 0; }
  // Whether it was set aside, and no task has mounted it since.
  bool is_old_copy() const { return state == CopyState::kUnbound && set_aside.has_value(); }
  bool is_old_copy(SetAsideReason reason) const {
    return is_old_copy() && set_aside->reason == reason;
  }
  bool stops_tasks() const {
    return (move && move->phase >= MovePhase::kStopping) || !replacement.empty();
  }
  // Null if the node has none that is still wanted.
  const VolumeMirror* mirror_on(NodeId node) const {
    for (const VolumeMirror& one : mirrors) {
      if (one.node_id == node && !one.is_discarded) return &one;
    }
    return nullptr;
  }
  bool has_claim(const VolumeClaim& claim) const { return std::ranges::count(claims, claim) > 0; }

  static constexpr auto kFields = field_list(
      field(1, "ID", &VolumeCopy::id), field(2, "Meta", &VolumeCopy::meta),
      field(3, "Name", &VolumeCopy::name), field(4, "NodeID", &VolumeCopy::node_id),
      field(5, "Hostname", &VolumeCopy::hostname), field(6, "State", &VolumeCopy::state),
      field(7, "Claims", &VolumeCopy::claims), field(9, "CreatedAt", &VolumeCopy::created_at),
      field(10, "Mirror", &VolumeCopy::mirror), field(11, "Mirrors", &VolumeCopy::mirrors),
      field(12, "Move", &VolumeCopy::move), field(13, "MoveError", &VolumeCopy::move_error),
      field(14, "PromotedFrom", &VolumeCopy::promoted_from),
      field(15, "HasOptions", &VolumeCopy::has_options),
      field(8, "Presence", &VolumeCopy::presence), field(17, "SetAside", &VolumeCopy::set_aside),
      field(18, "SoundCopies", &VolumeCopy::sound_copies),
      field(21, "Disputed", &VolumeCopy::is_provisional),
      field(22, "Replaced", &VolumeCopy::unused_time),
      field(24, "MoveFailedOn", &VolumeCopy::move_failed_on),
      field(25, "Failover", &VolumeCopy::failover),
      field(26, "LeasedEpoch", &VolumeCopy::leased_epoch),
      field(27, "FailedOver", &VolumeCopy::failed_over), field(28, "Fault", &VolumeCopy::fault),
      field(30, "Group", &VolumeCopy::group),
      field(31, "ServiceMirror", &VolumeCopy::service_mirror),
      field(32, "Replacement", &VolumeCopy::replacement),
      field(19, "DiscardReason", &VolumeCopy::discard_reason),
      field(34, "Demotion", &VolumeCopy::demotion),
      field(35, "PromotionNumber", &VolumeCopy::promotion_number),
      field(36, "Ancestor", &VolumeCopy::ancestor),
      field(37, "Lineage", &VolumeCopy::lineage, since(13)),
      field(38, "BarredVersions", &VolumeCopy::barred_versions, since(13)),
      field(39, "Traits", &VolumeCopy::traits, since(13)),
      field(40, "External", &VolumeCopy::is_external, since(13)),
      field(41, "Outages", &VolumeCopy::outage_count, since(15)));
  bool operator==(const VolumeCopy&) const = default;
};

// Returns the lineage that the copy's node has reported. For a copy that an earlier version has made, it
// derives one from the row alone, so that an old backup and an upgraded board agree.
inline Lineage lineage_of(const VolumeCopy& copy) {
  if (copy.lineage.data != 0) return copy.lineage;
  Lineage derived{0, {record_number(copy.id.bits.low)}, true};
  if (!copy.ancestor.empty()) derived.generations.push_back(record_number(copy.ancestor.bits.low));
  derived.data = derived.generations.back();
  return derived;
}

// Returns what the tables know of the copy's record.
inline CopyRecord record_of(const VolumeCopy& copy) {
  CopyRecord record{lineage_of(copy)};
  for (const VolumeClaim& claim : copy.claims) {
    if (record.users.size() < kMaxCopyUsers) record.users.push_back({claim});
  }
  if (const auto& mirror = copy.mirror)
    record.mirror = {mirror->max_age, mirror->freeze_timeout, mirror->failover_delay};
  return record;
}

// Returns true if two copies of one name cannot both be in use, because they hold the same data or
// serve the same slot. Each replica has data of its own, so the copies of two slots are no rivals.
inline bool are_rivals(const VolumeCopy& first, const VolumeCopy& second) {
  return first.id != second.id && (lineage_of(first).data == lineage_of(second).data ||
                                   std::ranges::any_of(first.claims, [&](const auto& one) {
                                     return second.has_claim(one);
                                   }));
}

// Returns true if the user must choose between two copies, because a restore has bound both.
inline bool is_split_brain(const VolumeCopy& first, const VolumeCopy& second) {
  return first.state == CopyState::kBound && second.state == CopyState::kBound &&
         (first.is_provisional || second.is_provisional) && are_rivals(first, second);
}

// "shop_db.abandoned-4fjq8c1x", from a name, a mark and an ID. At most 255 bytes.
inline std::string set_aside_name(const std::string& name, const char* mark,
                                  const std::string& id) {
  constexpr size_t kMaxPrefixBytes = 200;
  constexpr size_t kSuffixDigits = 8;
  return name.substr(0, kMaxPrefixBytes) + mark +
         id.substr(id.size() - std::min(id.size(), kSuffixDigits));
}
// The name that an abandoned copy gets on its node.
inline std::string set_aside_name(const VolumeCopy& copy) {
  return set_aside_name(copy.name, ".abandoned-", copy.id.to_string());
}
// The name that a mirror gets when its volume is gone or was abandoned.
inline std::string set_aside_name(const std::string& name, VolumeMirrorId mirror) {
  return set_aside_name(name, ".mirror-", mirror.to_string());
}
// The name that the earlier data of volume `name` gets when `replacement` takes its place.
inline std::string replaced_volume_name(const std::string& name, const std::string& replacement) {
  return set_aside_name(name, ".replaced-", replacement);
}

// After a move or a PendingDemotion, the old copy becomes the mirror with this ID.
inline VolumeMirrorId demoted_id(const VolumeCopy& copy) { return {copy.id.bits}; }

}  // namespace es
