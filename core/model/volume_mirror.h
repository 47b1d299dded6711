#pragma once
// Mirrors: second copies of a volume on other nodes, which no task sees. A move is a mirror that is
// promoted after its last pass (docs/internals/design/volumes.md#mirrors).

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/base/result.h"
#include "core/base/time.h"
#include "core/model/copy_record.h"
#include "core/model/meta.h"
#include "core/model/set_aside.h"

namespace es {

using VolumeMirrorId = Id<struct VolumeMirrorTag>;
using VolumeMoveId = Id<struct VolumeMoveTag>;

// The VolumeSummary::handed_over of a former owner's copy that is fit to become this mirror.
inline VolumeMoveId verification_mark(VolumeMirrorId mirror) { return {mirror.bits}; }

// Labels of a volume. The first two are a duration or "off". On a service, they apply to all its data.
constexpr const char* kMirrorLabel = "edgeswarm.volume.mirror";
constexpr const char* kFailoverLabel = "edgeswarm.volume.failover";
constexpr const char* kFreezeTimeoutLabel = "edgeswarm.volume.freeze-timeout";
// For a service or a `volume update` that asks only for a failover.
constexpr Duration kDefaultMirrorAge = minutes(1);

// Of one copy: the present one, its replacement, the target of a move, and a discarded one.
constexpr size_t kMaxMirrorsPerCopy = 4;
// Volumes that move together, or are mirrored together. They share one pass.
constexpr size_t kMaxVolumesPerMove = 6;
// One task must not use up the volumes of its node.
constexpr size_t kMaxImageVolumes = 64;
// Anonymous volumes do not count for kMaxVolumesPerMove, because the user has not chosen them.
constexpr size_t kMaxVolumesPerPass = kMaxVolumesPerMove + kMaxImageVolumes;
constexpr size_t kMaxPassErrorBytes = 256;
constexpr size_t kMirrorDigestBytes = 64;
// How long a board that shuts down waits for its last passes, after its tasks have stopped.
constexpr Duration kLastPassTimeout = seconds(30);

// Checks the value of one of the three labels. Errors: kInvalid; the message describes a correct one.
Status check_mirror_label(std::string_view name, std::string_view value);
// Returns `base` with what the labels change; nothing if they have no valid setting.
std::optional<MirrorSettings> mirror_settings_of(const Labels& labels, MirrorSettings base = {});
// Rounded up, in the largest unit that gives at least 2: "42s", "5m", "3h", "12d".
std::string age_text(Duration age);

// What the owner of a volume has found in its passes to one mirror. It seldom changes.
struct PassFindings {
  // Why the last pass has read whole files, and not only what was written; empty: it has not.
  std::string full_read_reason = {};
  uint64_t comparison = 0;      // the last of MirrorSettings::requested_comparisons that has ended
  std::string difference = {};  // that the last comparison has found
  bool is_of_owner = false;  // otherwise, the difference was on the mirror's disk, and is repaired

  static constexpr auto kFields =
      field_list(field(1, "FullReadReason", &PassFindings::full_read_reason),
                 field(2, "Comparison", &PassFindings::comparison),
                 field(3, "Difference", &PassFindings::difference),
                 field(4, "OfOwner", &PassFindings::is_of_owner));
  bool operator==(const PassFindings&) const = default;
};

// A pass has found that the volumes of a group must not overwrite their mirrors. These take no more
// passes, and are either promoted or set aside (docs/internals/design/volumes.md#damage).
struct MirrorDamage {
  VolumeDamage what;
  bool is_proven = false;  // a file at rest is blank, shorter or gone, and sound in the mirror
  VolumeMirrorId id = {};  // random, and the same for the whole group; for the names of the copies

  static constexpr auto kFields =
      field_list(field(1, "What", &MirrorDamage::what),
                 field(2, "Proven", &MirrorDamage::is_proven), field(3, "ID", &MirrorDamage::id));
  bool operator==(const MirrorDamage&) const = default;
};

struct VolumeMirror {
  VolumeMirrorId id;
  NodeId node_id;
  bool is_complete = false;   // see MirrorSummary
  bool is_discarded = false;  // its node must delete it
  // Its age when the owner was found to be lost. Only set while that lasts: passes write nothing
  // to the log.
  std::optional<Duration> age_at_loss = {};
  // It was found after a restore, and may be of a later owner. So it can be promoted, but no pass
  // may overwrite it.
  bool is_adopted = false;
  bool is_failing = false;  // many passes to it have failed in a row
  PassFindings findings = {};
  bool has_disk_fault = false;      // it gets no passes, because one could hang
  std::string digest_at_loss = {};  // its MirrorSummary::digest, only while the owner is lost
  std::optional<VolumeDamage> damage = {};  // of the owner, as in MirrorSummary
  bool lacks_room = false;                  // see MirrorSummary
  // This is set only after a restore, while the owner is lost, for a comparison with the backup.
  Lineage lineage = {};
  // The tasks of the volume have failed since a power cut, so its owner makes no pass to this mirror.
  bool is_held = false;

  static constexpr auto kFields = field_list(
      field(1, "ID", &VolumeMirror::id), field(2, "NodeID", &VolumeMirror::node_id),
      field(3, "Complete", &VolumeMirror::is_complete),
      field(4, "Discarded", &VolumeMirror::is_discarded),
      field(5, "AgeAtLoss", &VolumeMirror::age_at_loss),
      field(6, "Adopted", &VolumeMirror::is_adopted),
      field(7, "Failing", &VolumeMirror::is_failing), field(8, "Findings", &VolumeMirror::findings),
      field(9, "DiskFault", &VolumeMirror::has_disk_fault),
      field(10, "DigestAtLoss", &VolumeMirror::digest_at_loss),
      field(11, "Damage", &VolumeMirror::damage), field(20, "LacksRoom", &VolumeMirror::lacks_room),
      field(21, "Lineage", &VolumeMirror::lineage, since(13)),
      field(22, "Held", &VolumeMirror::is_held, since(13)));
  bool operator==(const VolumeMirror&) const = default;
};

enum class MovePhase : uint8_t {
  kCopying = 0,     // tasks go on
  kCaughtUp = 1,    // little is left to copy; it waits for the other volumes of the move
  kStopping = 2,    // its tasks stop and no others start; then the rest is copied
  kHandedOver = 3,  // the mirror has everything, and the owner has given the volume up on its disk
};
constexpr auto enum_names(MovePhase) {
  using enum MovePhase;
  return std::array{EnumName{kCopying, "copying"}, EnumName{kCaughtUp, "caught up"},
                    EnumName{kStopping, "stopping"}, EnumName{kHandedOver, "handed over"}};
}

struct VolumeMove {
  VolumeMoveId id;  // the same for all volumes that move together, and new for each attempt
  NodeId to;
  MovePhase phase = MovePhase::kCopying;
  bool is_drain = false;  // no client has asked for it

  static constexpr auto kFields =
      field_list(field(1, "ID", &VolumeMove::id), field(2, "To", &VolumeMove::to),
                 field(3, "Phase", &VolumeMove::phase), field(4, "Drain", &VolumeMove::is_drain));
  bool operator==(const VolumeMove&) const = default;
};

// What a node reports about one of the mirrors on its disk.
struct MirrorSummary {
  VolumeMirrorId id;
  std::string name;          // of the volume
  bool is_complete = false;  // it holds a crash-consistent copy, and can be promoted
  // Since the last round of the last complete pass began, at the time of this report. Not set if
  // there was none, or if the clock cannot tell after a reboot.
  std::optional<Duration> age = {};
  WallTime created_at = {};  // of the volume
  uint64_t stamp = 0;        // that the owner had synced before the last pass; see VolumeSummary
  // A hash of its files, with which a former owner compares its own; empty: unknown.
  std::string digest = {};
  std::optional<MirrorDamage> damage = {};
  bool lacks_room = false;  // the last pass has failed because this disk is too full
  CopyRecord record = {};   // Only the report after a restore has this.

  static constexpr auto kFields = field_list(
      field(1, "ID", &MirrorSummary::id), field(2, "Name", &MirrorSummary::name),
      field(3, "Complete", &MirrorSummary::is_complete), field(4, "Age", &MirrorSummary::age),
      field(5, "CreatedAt", &MirrorSummary::created_at), field(6, "Stamp", &MirrorSummary::stamp),
      field(7, "Digest", &MirrorSummary::digest), field(8, "Damage", &MirrorSummary::damage),
      field(20, "LacksRoom", &MirrorSummary::lacks_room),
      field(21, "Record", &MirrorSummary::record));
  bool operator==(const MirrorSummary&) const = default;
};

}  // namespace es
