#pragma once
// The labels that begin with "edgeswarm.": the settings for which Docker's API has no fields
// (docs/internals/design/tasks.md#labels). One table says where each may stand, which version knows
// it, and which values it can have.

#include <cstdint>

#include <span>
#include "core/base/result.h"
#include "core/model/meta.h"

namespace es {

// The object that has a label.
enum class LabelPlace : uint8_t { kContainer, kService, kCluster, kNode, kNetwork, kFile, kVolume };

struct KnownLabel {
  std::string_view name;  // with a final '.': all labels that begin with it, on any object
  LabelPlace place;
  // The error's message gives the fault and the remedy; the caller names the label. Null: the value
  // is free, or is checked with the rest of the object.
  Status (*check)(std::string_view name, std::string_view value) = nullptr;
  // The first feature level that knows the setting. Older nodes would ignore it.
  Since since = {};
};

std::span<const KnownLabel> known_labels();

// Checks the labels that begin with "edgeswarm.". `stored` are the labels that the object has now.
// They stay valid, because a newer version may have accepted them before a rollback. Errors: kInvalid for a label that is
// unknown, belongs to another place, or has a malformed value.
Status check_labels(LabelPlace place, const Labels& labels, const Labels& stored = {});

// Returns the lowest feature level that knows all settings among the labels; 0 if every supported
// version knows them.
uint32_t feature_level_of(LabelPlace place, const Labels& labels);

}  // namespace es
