#pragma once
// SetAside: why a volume is an old copy of another (docs/internals/design/volumes.md#copies). It is
// a part of the volume's record on its node, which reports it. The name of such a copy is only for
// people.

#include <array>
#include <cstdint>
#include <optional>
#include <string>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/model/lineage.h"

namespace es {

enum class SetAsideReason : uint8_t {
  kAbandoned = 0,     // a user has given it up, or it was in the way of a promotion
  kFormerOwner = 1,   // a mirror has taken its place, in a failover or by `volume promote`
  kFormerMirror = 2,  // it was a mirror, and its volume is gone or damaged
  kRestored = 3,      // a restore has imported it beside the volume
  kReplaced = 4,      // it has the data from before a restore
  kDisplaced = 5,     // it has the files that a deploy has displaced; only `volume rm` deletes it
};
constexpr auto enum_names(SetAsideReason) {
  using enum SetAsideReason;
  return std::array{
      EnumName{kAbandoned, "abandoned"},        EnumName{kFormerOwner, "former-owner"},
      EnumName{kFormerMirror, "former-mirror"}, EnumName{kRestored, "restored"},
      EnumName{kReplaced, "replaced"},          EnumName{kDisplaced, "displaced"}};
}

// What the disk of an owner has done to a volume, or to another one of its group.
struct VolumeDamage {
  NodeId node;
  std::string description;  // follows "the disk of pi-2 ", as in "has lost the file base/1"

  static constexpr auto kFields = field_list(field(1, "NodeID", &VolumeDamage::node),
                                             field(2, "Description", &VolumeDamage::description));
  bool operator==(const VolumeDamage&) const = default;
};

struct SetAside {
  SetAsideReason reason = SetAsideReason::kAbandoned;
  std::string original_name = {};
  // With kFormerOwner, this copy is the damaged one. With kFormerMirror, this copy is sound, and the
  // volume is damaged. All copies of a group have the same value. Only a user deletes such a copy.
  std::optional<VolumeDamage> damage = {};
  // After a restore, another copy has won, and this says what this copy is to that one. Only a user
  // deletes such a copy, because it may have a day of writes.
  std::optional<LineageVerdict> verdict = {};

  static constexpr auto kFields = field_list(
      field(1, "Reason", &SetAside::reason), field(2, "OriginalName", &SetAside::original_name),
      field(3, "Damage", &SetAside::damage), field(4, "Verdict", &SetAside::verdict, since(13)));
  bool operator==(const SetAside&) const = default;
};

}  // namespace es
