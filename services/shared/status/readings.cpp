#include "services/shared/status/readings.h"

#include <algorithm>

namespace es::status {

namespace {

// Returns what the node says about the mirror; empty values if it has not answered.
wire::MirrorReadings readings_of(const Readings& readings, NodeId node, VolumeMirrorId mirror) {
  const auto answer = readings.find(node.to_string());
  if (answer == readings.end()) return {};
  const auto found = std::ranges::find(answer->second.mirrors, mirror, &wire::MirrorReadings::id);
  return found == answer->second.mirrors.end() ? wire::MirrorReadings() : *found;
}

}  // namespace

void add_mirror_state(schema::VolumeOverview& volume, const Readings& readings) {
  const schema::MirrorOverview* newest = nullptr;
  std::optional<int64_t> newest_age_ns;
  volume.mirror_error = "";
  for (const schema::MirrorOverview& mirror : volume.mirrors) {
    const std::optional<int64_t> age_ns = readings_of(readings, mirror.node_id, mirror.id).age_ns;
    if (auto of_owner = readings_of(readings, volume.node_id, mirror.id); !of_owner.id.empty())
      volume.mirror_error = std::move(of_owner.error);
    const bool is_newer = age_ns && (!newest_age_ns || *age_ns < *newest_age_ns);
    if (newest != nullptr && newest->is_complete && !is_newer) continue;
    newest = &mirror;
    newest_age_ns = age_ns;
  }
  volume.is_mirror_complete = newest != nullptr && newest->is_complete;
  volume.mirror_age_s.reset();
  if (newest_age_ns) volume.mirror_age_s = *newest_age_ns / seconds(1).ns;
  volume.mirror = newest == nullptr      ? "none"
                  : !newest->is_complete ? newest->node + ", incomplete"
                  : !newest_age_ns
                      ? newest->node + ", age unknown"
                      : newest->node + ", " + age_text(Duration{*newest_age_ns}) + " old";
}

void add_readings(schema::Overview& overview, const Readings& readings) {
  for (schema::NodeOverview& node : overview.nodes) {
    const auto answer = readings.find(node.id.to_string());
    node.readings = answer == readings.end() ? std::nullopt : std::optional(answer->second);
  }
  for (schema::VolumeOverview& volume : overview.volumes) add_mirror_state(volume, readings);
}

}  // namespace es::status
