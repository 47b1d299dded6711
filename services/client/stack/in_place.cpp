#include "services/client/stack/in_place.h"

#include "core/model/stack.h"
#include "services/client/console/document.h"
#include "services/client/stack/merge_preview.h"

namespace es::client {

Status choose_place(EngineClient& engine, const DeployedServices& deployed, bool is_requested,
                    compose::Project& project) {
  const bool was_in_place = std::ranges::any_of(
      deployed, [](const auto& one) { return one.second.spec.labels.contains(kInPlaceLabel); });
  if (!is_requested && !was_in_place) return {};
  ES_TRY(const Json info, engine.get("/info"));
  project.in_place_node = text_at(info, "/Swarm/NodeID");
  for (const auto& [name, service] : deployed) {
    const std::string place = label_value(service.spec.labels, kInPlaceLabel);
    // The daemon then refuses the release, and names the right place.
    if (!is_requested && !place.empty() && !place.starts_with(project.in_place_node))
      project.in_place_node.clear();
  }
  if (was_in_place) return {};
  ES_TRY(const auto copies, copies_with_data(engine, project.name + "_"));
  for (const schema::VolumeOverview& copy : copies) {
    const auto is_it = [&](const compose::Value& one) { return project.name_of(one) == copy.name; };
    if (copy.state == CopyState::kExempt ||
        std::ranges::any_of(project.document["volumes"].children, is_it))
      continue;
    const std::string text =
        "--in-place leaves the data in volume " + copy.name +
        " behind; name it in the file, or fetch it with `edgeswarm volume export`";
    if (!deployed.empty() && copy.state == CopyState::kBound)
      return precondition(text + ", and run `edgeswarm stack rm " + project.name + "` first");
    project.warnings.push_back("WARNING: " + text);
  }
  return {};
}

void mount_adopted_volume(const Mount& mount, StackService& service) {
  std::vector<Mount>& mounts = service.own_container().mounts;
  for (Mount& one : mounts) {
    if (normalized_path(one.target) != normalized_path(mount.target)) continue;
    if (one.is_volume() && one.source.empty()) one = mount;
    return;
  }
  mounts.push_back(mount);
}

}  // namespace es::client
