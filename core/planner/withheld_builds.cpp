#include "core/planner/withheld_builds.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "core/base/text.h"
#include "core/model/dependency.h"
#include "core/orchestrator/releases/history.h"

namespace es::planner {

namespace {

ServiceSpec with_image_of(ServiceSpec spec, const ServiceSpec& running) {
  TaskSpec& task = spec.task.own();
  task.container.image = running.task->container.image;
  task.placement.platforms = running.task->placement.platforms;
  task.placement.image_platforms = running.task->placement.image_platforms;
  return spec;
}

// None of these settings can repair a build, so an edit of them does not ask for one.
ServiceSpec without_site_settings(ServiceSpec spec) {
  spec.mode = {};
  spec.update = spec.rollback = {};
  spec.labels.erase(kMirrorLabel);
  spec.labels.erase(kFailoverLabel);
  TaskSpec& task = spec.task.own();
  task.placement = {};
  for (Mount& mount : task.container.mounts) {
    mount.volume.labels.erase(kMirrorLabel);
    mount.volume.labels.erase(kFailoverLabel);
  }
  return spec;
}

bool is_edited(const ServiceSpec& spec, const ServiceSpec& before) {
  return !is_same_version(without_site_settings(spec), without_site_settings(before));
}

bool is_edited_since(const ServiceSpec& spec, const ReleaseRef& release) {
  return !release || std::ranges::all_of(release->services, [&](const ServiceSpec& before) {
    return before.name != spec.name || is_edited(spec, before);
  });
}

std::string name_of_build(const OfferedBuild& build) {
  return "the build " + std::string(cut_at(build.digest, ':').second.substr(0, 12)) + " of " +
         build.name;
}

// Returns true if the last release has offered this build, nobody has loaded it since, and the
// service has ended up with another one.
bool was_taken_back(const StackRelease& last, const OfferedBuild& build, const Service& service) {
  const ImagePin running = ImagePin::parse(service.spec.task->container.image);
  if (running.name != build.name || running.digest.empty() || running.digest == build.digest)
    return false;
  const auto awaits_build = [&](const ServiceSpec& spec) {
    return spec.name == service.spec.name &&
           ImagePin::parse(spec.task->container.image).digest == build.digest;
  };
  const bool advances =
      last.phase == ReleasePhase::kPulling || last.phase == ReleasePhase::kUpdating;
  if (advances && std::ranges::any_of(last.services, awaits_build)) return false;
  return std::ranges::any_of(last.offered_builds, [&](const OfferedBuild& offered) {
    return offered.name == build.name && offered.digest == build.digest &&
           offered.load_count >= build.load_count;
  });
}

// A program and its migration must come from one build, so each takes the other along. A step
// whose build is not withheld stays as it is, so it takes no further service along.
void add_steps_and_dependents(const StackRelease& release,
                              const std::map<std::string, ServiceSpec>& withheld,
                              std::set<std::string>& changed) {
  for (size_t count = 0; std::exchange(count, changed.size()) != changed.size();) {
    for (const ServiceSpec& spec : release.services) {
      for (const Dependency& step : dependencies_of(spec.task->container.labels)) {
        if (step.condition != DependencyCondition::kCompleted) continue;
        if (changed.contains(step.service)) changed.insert(spec.name);
        if (changed.contains(spec.name) && withheld.contains(step.service))
          changed.insert(step.service);
      }
    }
  }
}

}  // namespace

std::vector<std::string> withhold_builds(const state::Draft& draft, const ReleaseInputs& inputs,
                                         StackRelease& release) {
  const Releases earlier = state::releases_of(draft, release.stack);
  const ReleaseRef good = last_good_release(earlier);
  std::map<std::string, OfferedBuild> offered;
  std::map<std::string, ServiceSpec> withheld;
  std::set<std::string> changed;
  std::set<std::string> rejected;  // Their build was taken back, however often it was loaded since.
  for (const ServiceSpec& spec : release.services) {
    const auto build = inputs.images.builds.find(spec.name);
    const bool has_build = build != inputs.images.builds.end();
    if (has_build) offered[build->second.name] = build->second;
    const state::Ref<Service> service = draft.service_by_name(spec.name);
    if (service && has_build && !earlier.empty() &&
        ImagePin::parse(spec.task->container.image).digest == build->second.digest &&
        was_taken_back(*earlier.back(), {build->second.name, build->second.digest}, *service))
      rejected.insert(spec.name);
    // A pin comes from --build, --send-images or a bundle, which all ask for the image.
    if (service && has_build && !earlier.empty() && !release.origin.bundle &&
        !inputs.order.pins.contains(build->second.name) &&
        was_taken_back(*earlier.back(), build->second, *service)) {
      ServiceSpec kept = with_image_of(spec, service->spec);
      if (is_edited(kept, service->spec)) changed.insert(spec.name);
      withheld.emplace(spec.name, std::move(kept));
    } else if (!service || is_edited(spec, service->spec) || is_edited_since(spec, good)) {
      changed.insert(spec.name);
    }
  }
  for (const auto& [name, build] : offered) release.offered_builds.push_back(build);
  add_steps_and_dependents(release, withheld, changed);
  std::vector<std::string> lines;
  for (ServiceSpec& spec : release.services) {
    const auto kept = withheld.find(spec.name);
    if (kept == withheld.end() || changed.contains(spec.name)) {
      if (rejected.contains(spec.name))
        lines.push_back(fmt::format("Service {} gets {} again, which was taken back", spec.name,
                                    name_of_build(inputs.images.builds.at(spec.name))));
      continue;
    }
    spec = kept->second;
    lines.push_back(
        fmt::format("Service {} keeps its running image, because {} was taken back; to try it "
                    "again, use --build, load it, or edit the service",
                    spec.name, name_of_build(inputs.images.builds.at(spec.name))));
  }
  return lines;
}

}  // namespace es::planner
