#pragma once
// VolumeMirror: the cluster's record that a node keeps a second copy of another node's volume, which
// no task sees. A move is a mirror that is promoted after its last pass (docs/decisions/0054).

#include <array>
#include <cstdint>
#include <optional>
#include <string>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/base/time.h"
#include "core/model/feature_level.h"
#include "core/model/volume_copy.h"

namespace es {

using VolumeMirrorId = Id<struct VolumeMirrorTag>;

// What a node reports about one of the mirrors on its disk.
struct MirrorSummary {
  VolumeMirrorId id;
  std::string name;          // of the volume
  bool is_complete = false;  // it holds a crash-consistent copy, and can be promoted
  // Since the last round of the last complete pass began, at the time of this report. Not set if
  // there was none, or if the clock cannot tell after a reboot.
  std::optional<Duration> age = {};

  static constexpr auto fields() {
    using M = MirrorSummary;
    return field_list(field(1, "ID", &M::id), field(2, "Name", &M::name),
                      field(3, "Complete", &M::is_complete), field(4, "Age", &M::age));
  }
  bool operator==(const MirrorSummary&) const = default;
};

}  // namespace es
