#include "core/volumes/comparison.h"

#include <algorithm>

namespace es::volumes {
namespace {

// Returns true if `copy` has been through the newest generation of `other`.
bool has_generation_of(const Lineage& copy, const Lineage& other) {
  return other.generations.empty() ||
         std::ranges::count(copy.generations, other.generations[0]) > 0;
}

Kinship descendant_if(bool is_newer) {
  return is_newer ? Kinship::kDescendant : Kinship::kAncestor;
}

}  // namespace

LineageVerdict compare(const Lineage& copy, const Lineage& other) {
  using enum LineageRule;
  if (copy.data == 0 || copy.data != other.data) return {Kinship::kUnrelated, kData};
  const bool has_all = has_generation_of(copy, other);
  const bool other_has_all = has_generation_of(other, copy);
  if (!has_all && !other_has_all) return {Kinship::kDiverged, kGenerations};
  if (has_all != other_has_all) return {descendant_if(has_all), kGenerations};
  // The stamp also counts against the original, because a card can go back to an older state.
  const bool has_stamps = copy.stamp != 0 && other.stamp != 0;
  if (has_stamps && copy.stamp != other.stamp)
    return {descendant_if(copy.stamp > other.stamp), kStamps};
  if (copy.is_opened != other.is_opened) return {descendant_if(copy.is_opened), kOriginal};
  return {Kinship::kSame, has_stamps ? kEqualStamps : kNoStamps};
}

LineageVerdict combine(const LineageVerdict& first, const LineageVerdict& second) {
  if (first.rule != second.rule) return first.rule < second.rule ? first : second;
  return {first.kinship == second.kinship ? first.kinship : Kinship::kDiverged, first.rule};
}

}  // namespace es::volumes
