#pragma once
// The feature level: what a version of edgeswarm can read. Each node says which one it has, and the
// cluster uses the lowest one of its managers. During a rolling upgrade, no manager writes newer
// data before all managers are updated, because all of them must understand the log in the same
// way. An older manager that finds something newer in the log stops there and asks to be updated.
//
// Raise it in the release that brings a new kind of object, action or command, or a new field of an
// object, and mark those with the new level (core/base/fields.h).
//
// A program on trial behaves as one of the previous program's level (docs/formats/upgrade.md). So a
// new format of any file in the data directory needs a new level, too.

#include <cstdint>

namespace es {

constexpr uint32_t kFirstFeatureLevel = 1;
// Of this version. 2: networks; 3: health checks, secrets, configs and volumes; 4: registries,
// images from other nodes, autolock and CA rotation; 5: boards; 6: volume bindings, and tasks that
// outlast an outage; 7: data paths, pinned images and their copies; 8: devices, dependencies,
// schedules and the floating address; 9: the number of managers, volumes that move or are
// mirrored, restores and upgrades
constexpr uint32_t kFeatureLevel = 9;
constexpr uint32_t kFailoverLevel = 6;
constexpr uint32_t kDataPathLevel = 7;
constexpr uint32_t kDeployLevel = 7;
constexpr uint32_t kHardwareLevel = 8;
constexpr uint32_t kLifecycleLevel = 9;

}  // namespace es
