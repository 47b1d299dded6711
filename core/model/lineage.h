#pragma once
// Lineage: which data a copy of a volume holds, and which states of that data it descends from
// (docs/internals/design/volumes.md#copies). No clock has a part in it.

#include <array>
#include <cstdint>
#include <vector>

#include "core/base/fields.h"

namespace es {

// Two copies that are more generations apart than this count as diverged.
constexpr size_t kMaxGenerations = 16;

struct Lineage {
  // This is random, and stays through moves, promotions and restores. It is 0 if the copy has no
  // record yet, because an earlier version has made it.
  uint64_t data = 0;
  // These are random, and the newest comes first. A generation begins when a task first opens a new,
  // a promoted or a restored copy.
  std::vector<uint64_t> generations = {};
  // The newest generation has begun on this copy. Otherwise, this copy is a snapshot of it.
  bool is_opened = false;
  // This orders the states of one generation; see VolumeSummary::stamp. It is 0 if it is unknown.
  uint64_t stamp = 0;

  static constexpr auto kFields =
      field_list(field(1, "Data", &Lineage::data), field(2, "Generations", &Lineage::generations),
                 field(3, "Opened", &Lineage::is_opened), field(4, "Stamp", &Lineage::stamp));
  bool operator==(const Lineage&) const = default;
};

// Returns the lineage with the stamp that lies beside the data. A snapshot keeps the stamp of its
// source, because nothing has changed it since.
inline Lineage with_stamp(Lineage lineage, uint64_t stamp) {
  if (lineage.is_opened) lineage.stamp = stamp;
  return lineage;
}

// Returns the lineage of a mirror or a backup that was taken from a copy at this stamp.
inline Lineage snapshot_of(const Lineage& source, uint64_t stamp) {
  Lineage snapshot = with_stamp(source, stamp);
  snapshot.is_opened = false;
  return snapshot;
}

// What one copy is to another.
enum class Kinship : uint8_t {
  kSame = 0,
  kAncestor = 1,
  kDescendant = 2,
  kDiverged = 3,
  kUnrelated = 4
};
constexpr auto enum_names(Kinship) {
  using enum Kinship;
  return std::array{EnumName{kSame, "same"}, EnumName{kAncestor, "ancestor"},
                    EnumName{kDescendant, "descendant"}, EnumName{kDiverged, "diverged"},
                    EnumName{kUnrelated, "unrelated"}};
}

// What has decided a comparison. Among the volumes of a group, an earlier rule outweighs a later one.
enum class LineageRule : uint8_t {
  kData = 0,         // The copies hold different data.
  kGenerations = 1,  // One copy has a generation that the other lacks.
  kStamps = 2,       // The stamps of one generation differ.
  kOriginal = 3,     // One copy is a snapshot of the other, which may have later writes.
  kEqualStamps = 4,  // Two snapshots or two clones have the same stamp.
  kNoStamps = 5,     // Two snapshots or two clones cannot be ordered, because a stamp is unknown.
};
constexpr auto enum_names(LineageRule) {
  using enum LineageRule;
  return std::array{EnumName{kData, "data"},
                    EnumName{kGenerations, "generations"},
                    EnumName{kStamps, "stamps"},
                    EnumName{kOriginal, "original"},
                    EnumName{kEqualStamps, "equal-stamps"},
                    EnumName{kNoStamps, "no-stamps"}};
}

struct LineageVerdict {
  Kinship kinship = Kinship::kSame;
  LineageRule rule = LineageRule::kNoStamps;

  static constexpr auto kFields = field_list(field(1, "Kinship", &LineageVerdict::kinship),
                                             field(2, "Rule", &LineageVerdict::rule));
  bool operator==(const LineageVerdict&) const = default;
};

}  // namespace es
