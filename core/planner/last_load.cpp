#include "core/planner/last_load.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/text.h"
#include "core/orchestrator/releases/history.h"
#include "core/state/constraint.h"
#include "core/state/image_catalog.h"

namespace es::planner {

namespace {

using state::ImageCatalog;

// Returns null if no node has a load of the name, or if this node's last one is not in the tables yet.
const ImageCatalog::Entry* find_last_load(const ImageCatalog& catalog, const std::string& name,
                                          NodeId own_node, const std::string& own_digest) {
  const ImageCatalog::Entry* last = nullptr;
  bool is_own_reported = own_digest.empty();
  for (const ImageCatalog::Entry& one : catalog.find(name)) {
    if (one.image->state != ImageState::kLoaded) continue;
    if (one.node->id == own_node && one.image->digest == own_digest) is_own_reported = true;
    if (last == nullptr || one.image->sequence > last->image->sequence) last = &one;
  }
  return is_own_reported ? last : nullptr;
}

bool is_board_of(const state::Draft& draft, const Node& node, const ServiceSpec& spec) {
  if (const state::Ref<Service> service = draft.service_by_name(spec.name)) {
    for (const state::Ref<Task>& task : draft.tasks_of_service(service->id)) {
      if (task->node_id == node.id && task->desired_state <= TaskState::kRunning) return true;
    }
  }
  return std::ranges::all_of(draft.nodes(), [&](const state::Ref<Node>& one) {
    return state::meets_constraints(spec.task->placement.constraints, *one) == (one->id == node.id);
  });
}

// A service without a digest takes the image of its board, but only when it starts anew.
bool gets_build(const state::Draft& draft, const ReleaseInputs& inputs, const ServiceSpec& spec,
                const StoredImage& build) {
  const std::string& image = spec.task->container.image;
  const std::string digest = ImagePin::parse(image).digest;
  if (digest.empty()) {
    const state::Ref<Service> service = draft.service_by_name(spec.name);
    return !service || !is_same_version(spec, service->spec);
  }
  const LoadedName& loaded = inputs.loaded_as(std::string(cut_at(image, '@').first));
  return digest == build.digest || (inputs.images.builds.contains(spec.name) && loaded.build &&
                                    (loaded.build->digest == build.digest ||
                                     std::ranges::contains(loaded.part_digests, build.digest)));
}

}  // namespace

Status check_delivers_last_load(const state::Draft& draft, const ReleaseInputs& inputs,
                                const StackRelease& release) {
  const ImageCatalog catalog(draft.base());
  const Releases earlier = state::releases_of(draft, release.stack);
  for (const ServiceSpec& spec : release.services) {
    if (!inputs.images.by_name.contains(spec.name)) continue;
    const std::string image(cut_at(spec.task->container.image, '@').first);
    const std::string name = ImagePin::parse(image).name;
    const ImageCatalog::Entry* const last =
        find_last_load(catalog, name, inputs.node, inputs.loaded_as(image).own_digest);
    if (last == nullptr || last->image->is_pulled_over ||
        inputs.images.pulled_over.contains(name) ||
        (!earlier.empty() && last->image->named_at < earlier.back()->meta.created_at) ||
        (last->node->id != inputs.node && !is_board_of(draft, *last->node, spec)) ||
        gets_build(draft, inputs, spec, *last->image))
      continue;
    return precondition(fmt::format(
        "service {0} would not get the build {1} of {2}, which was just loaded on {3}; load it on "
        "this manager, in one archive for all platforms, or run `edgeswarm image rm {2}` on {3}",
        spec.name, cut_at(last->image->digest, ':').second.substr(0, 12), name,
        last->node->description.hostname));
  }
  return {};
}

}  // namespace es::planner
