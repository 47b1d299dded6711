#include "services/client/stack/in_place.h"

#include "core/model/stack.h"
#include "services/client/console/document.h"
#include "services/client/spec/flag.h"
#include "services/client/stack/merge_preview.h"
#include "services/client/stack/stack_objects.h"

namespace es::client {

Result<Json> deployed_specs(EngineClient& engine, const std::string& stack) {
  Json specs = Json::object();
  ES_CHECK(
      engine.for_each("/services" + query({{"filters", filters_document({stack_filter(stack)})}}),
                      [&](const Json& service) {
                        specs[text_at(service, "/Spec/Name")] = value_at(service, "/Spec");
                        return Status();
                      }));
  return specs;
}

Status choose_place(EngineClient& engine, const Json& deployed, bool is_requested,
                    compose::Project& project) {
  const bool was_in_place = std::ranges::any_of(
      deployed, [](const Json& spec) { return value_at(spec, "/Labels").contains(kInPlaceLabel); });
  if (!is_requested && !was_in_place) return {};
  ES_TRY(const Json info, engine.get("/info"));
  project.in_place_node = text_at(info, "/Swarm/NodeID");
  for (const Json& spec : deployed) {
    const std::string place = text_of(json::member(value_at(spec, "/Labels"), kInPlaceLabel));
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

void mount_adopted_volume(const Json& mount, Json& spec) {
  for (Json& one : container(spec)["Mounts"]) {
    if (normalized_path(text_at(one, "/Target")) != normalized_path(text_at(mount, "/Target")))
      continue;
    if (text_at(one, "/Type") == "volume" && text_at(one, "/Source").empty()) one = mount;
    return;
  }
  container(spec)["Mounts"].push_back(mount);
}

}  // namespace es::client
