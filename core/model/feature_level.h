#pragma once
// The feature level says what a version of edgeswarm can read. Each node reports its level, and the
// cluster uses the lowest level of its managers. During a rolling upgrade, no manager writes newer
// data before all managers are updated, because all managers must understand the log in the same
// way. An older manager that finds newer data in the log stops there and asks to be updated.
//
// Raise kFeatureLevel in the release that brings a new kind of object, action or command, or a new
// field of an object, and mark those with the new level (core/base/fields.h).
//
// A binary on trial behaves as if it had the level of the previous binary
// (docs/formats/upgrade.md). So a new format of any file in the data directory needs a new level,
// too.

#include <cstdint>

#include "core/base/result.h"

namespace es {

// The level of this version.
constexpr uint32_t kFeatureLevel = 11;
// The level of version 0.1.0. The levels below it were never released, and their data and nodes are
// refused. Fields and labels that this level knows are not marked with any level.
constexpr uint32_t kMinFeatureLevel = 11;

// Returns the error for a data directory or a backup from before kMinFeatureLevel.
inline Error unsupported_data() {
  return {Errc::kUnsupported,
          "this data is from a version of edgeswarm that was never released and is not supported; "
          "move it away, and create or join a cluster again"};
}

// The reason why a node below kMinFeatureLevel may neither join nor open a session.
constexpr const char* kUnsupportedNode =
    "the node runs a version of edgeswarm that was never released and is not supported; install "
    "the cluster's version on it";

}  // namespace es
