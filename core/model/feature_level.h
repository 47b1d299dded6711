#pragma once
// The feature level says what a version of edgeswarm can read. Each node reports its level, and the
// cluster uses the lowest level of its managers. During a rolling upgrade, no manager writes newer
// data before all managers are updated, because all managers must understand the log in the same
// way. An older manager that finds newer data in the log stops there and asks to be updated.
//
// Every commit of main counts as released. So raise kFeatureLevel in the commit that brings a new
// kind of object, action or command, or a new field of an object, and mark those with the new level
// (core/base/fields.h).
//
// A binary on trial behaves as if it had the level of the previous binary
// (docs/internals/formats/upgrade.md). So a new format of any file in the data directory needs a
// new level, too.

#include <cstdint>
#include <string_view>

#include "core/base/version_order.h"

namespace es {

// The level of this version.
constexpr uint32_t kFeatureLevel = 15;
// From this level on, a bundle can repair volumes, and a copy counts the outages of its board.
constexpr uint32_t kRepairLevel = 15;
// From this level on, backups have the host directories of global services, and a run records what it has checked.
constexpr uint32_t kGlobalDirectoryLevel = 14;
// From this level on, the tables say which writers to shared storage have no fence.
constexpr uint32_t kUnfencedWriterLevel = 14;
// From this level on, the tables say which loaded images have lost their name to a pull.
constexpr uint32_t kPulledOverLevel = 14;
// From this level on, a spare succeeds its namesake, and the tie of a device outlasts its node.
constexpr uint32_t kSuccessionLevel = 14;
// From this level on, the tables have the lineage of each copy of a volume.
constexpr uint32_t kLineageLevel = 13;
// From this level on, the tables say which anonymous volumes are data, and what backups leave out.
constexpr uint32_t kAllDataLevel = 13;
// From this level on, a service has the versions of its slots, and may await a pin.
constexpr uint32_t kSlotVersionLevel = 13;
// The level of the first released commit, 0b7c5728. Fields and labels that this level knows are not
// marked with any level.
constexpr uint32_t kMinFeatureLevel = 11;
// The level of commit d29bef3e, whose program states the level 11 for itself. No cluster's row ever
// has this level, because such a leader would then refuse new managers of its own version.
constexpr uint32_t kUnstatedLevel = 12;
constexpr std::string_view kFirstUnstatedVersion = "0.1.0~20270104084740";
constexpr std::string_view kLastUnstatedVersion = "0.1.0~20270104223143";

// Returns the level of a program with this version that states the level `stated`. A later version
// that states the level 11 is on trial, and must be taken at its word.
inline uint32_t actual_feature_level(uint32_t stated, std::string_view version) {
  const bool is_unstated = stated == kMinFeatureLevel &&
                           !is_older_version(version, kFirstUnstatedVersion) &&
                           !is_older_version(kLastUnstatedVersion, version);
  return is_unstated ? kUnstatedLevel : stated;
}

}  // namespace es
