#include "core/dispatcher/image_keepers.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "core/state/constraint.h"

namespace es::dispatcher {

struct ImageKeepers::Candidate {
  NodeId node;
  std::optional<ImageState> state;  // empty: it has reported nothing about the image
  bool is_down = false;
  bool has_task = false;    // of a service that uses the image; then it probably has the image
  bool has_mirror = false;  // of a volume of such a service
  bool may_keep = false;
  int score = 0;

  bool has_image() const { return state && *state != ImageState::kFailed; }
};

namespace {

bool could_run(const Node& node, const state::ImageCatalog::Use& use) {
  return node.spec.availability != NodeAvailability::kDrain &&
         runs(node.description.platform, use.platform) &&
         std::ranges::any_of(use.services, [&](const Service* service) {
           return state::meets_constraints(service->spec.task->placement.constraints, node);
         });
}

bool has_task_of(const state::Tables& tables, NodeId node, const state::ImageCatalog::Use& use) {
  return std::ranges::any_of(tables.tasks_of_node(node), [&](const auto& task) {
    return std::ranges::any_of(
        use.services, [&](const Service* service) { return service->id == task->service_id; });
  });
}

// After a move or a promotion, the task must not have to wait for its image.
bool has_mirror_for(const state::Tables& tables, NodeId node, const state::ImageCatalog::Use& use) {
  for (const auto& copy : tables.copies_mirrored_on(node)) {
    for (const Service* service : use.services) {
      if (copy->mirror_on(node) != nullptr &&
          std::ranges::count(copy->claims, service->spec.name, &VolumeClaim::service) > 0)
        return true;
    }
  }
  return false;
}

// The plan reads all services, but of each only its name and the templates of its tasks.
bool has_same_templates(const Service& a, const Service& b) {
  if (a.spec_version == b.spec_version) return true;
  return a.spec.name == b.spec.name && a.spec.task == b.spec.task && a.previous_spec &&
         b.previous_spec && a.previous_spec->task == b.previous_spec->task;
}

}  // namespace

void ImageKeepers::on_event(const state::Event& event) {
  const auto* service = std::get_if<state::Altered<Service>>(&event);
  if (const auto* copy = std::get_if<state::Altered<VolumeCopy>>(&event))
    is_dirty_ = is_dirty_ || !copy->object().mirrors.empty();
  is_dirty_ = is_dirty_ || std::holds_alternative<state::Altered<Node>>(event) ||
              std::holds_alternative<state::Altered<StackRelease>>(event) ||
              (service != nullptr && (!service->before || !service->after ||
                                      !has_same_templates(*service->before, *service->after)));
}

ImageRetention ImageKeepers::retention_of(NodeId node) const {
  const auto found = plan_.find(node);
  return found == plan_.end() ? ImageRetention() : found->second;
}

// The best node comes first. Among those that could run the image, the order avoids transfers.
std::vector<ImageKeepers::Candidate> ImageKeepers::rank(const state::Tables& tables,
                                                        const state::Liveness& liveness,
                                                        const state::ImageCatalog::Use& use) const {
  std::vector<Candidate> ranked;
  auto entry = use.entries.begin();  // in the order of the table
  for (const auto& [id, node] : tables.rows<Node>()) {
    Candidate one{id, {}, liveness.of(id) == NodeState::kDown};
    if (entry != use.entries.end() && entry->node->id == id) one.state = (entry++)->image->state;
    const auto planned = plan_.find(id);
    const bool was_chosen =
        one.state || (planned != plan_.end() && planned->second.keeps(use.digest));
    one.has_task = !one.has_image() && has_task_of(tables, id, use);
    one.has_mirror = could_run(*node, use) && has_mirror_for(tables, id, use);
    one.may_keep = state::may_keep(tables, *node, use);
    for (const bool criterion : {!one.is_down, one.may_keep, could_run(*node, use), one.has_mirror,
                                 one.has_image(), one.state == ImageState::kLoaded, was_chosen,
                                 liveness.of(id) == NodeState::kReady, one.has_task})
      one.score = 2 * one.score + criterion;
    ranked.insert(
        std::ranges::upper_bound(ranked, one.score, std::ranges::greater(), &Candidate::score),
        one);
  }
  return ranked;
}

// A node that has failed stays chosen but does not count. Otherwise, it would stop reporting the
// failure, and be chosen again.
void ImageKeepers::choose(const std::vector<Candidate>& ranked, const state::ImageCatalog::Use& use,
                          Plan& plan) {
  const bool has_source = std::ranges::any_of(ranked, [](const Candidate& one) {
    return !one.is_down && (one.has_image() || one.has_task);
  });
  size_t chosen = 0;
  size_t expected = 0;  // of the chosen nodes, those that have not failed
  size_t complete = 0;  // and those that have the image
  for (const Candidate& one : ranked) {
    const bool is_chosen =
        (one.has_mirror || (expected < state::kImageCopies && chosen < kMaxKeepers)) &&
        one.may_keep && !one.is_down && has_source && !use.reference.empty();
    if (is_chosen) {
      ++chosen;
      expected += one.state != ImageState::kFailed;
      complete += one.has_image();
    }
    const bool is_needed = one.state == ImageState::kLoaded ||
                           (one.has_image() && complete < (one.may_keep ? state::kImageCopies : 1));
    if (!is_chosen && !is_needed) continue;
    std::vector<KeptImage>& kept = plan[one.node].kept;
    if (kept.size() < kMaxStoredImages)
      kept.push_back({use.digest, use.platform, is_chosen ? use.reference : ""});
  }
}

std::vector<NodeId> ImageKeepers::update(const state::Tables& tables,
                                         const state::Liveness& liveness) {
  const uint64_t changes = liveness.changes() - liveness.digest_changes();
  const bool has_other_liveness = std::exchange(liveness_changes_, changes) != changes;
  if (!std::exchange(is_dirty_, false) && !has_other_liveness) return {};
  Plan plan;
  const state::ImageCatalog catalog(tables);
  for (const auto& use : catalog.uses()) choose(rank(tables, liveness, use), use, plan);
  // A failover must not wait for a registry, whose images are not in the catalog.
  for (const auto& [id, copy] : tables.rows<VolumeCopy>()) {
    if (!copy->wants_failover()) continue;
    for (const std::string& image : state::images_of_users(tables, *copy)) {
      const std::string digest = ImagePin::parse(image).digest;
      for (const VolumeMirror& mirror : copy->mirrors) {
        const auto node = tables.node(mirror.node_id);
        if (node && !mirror.is_discarded && !plan[node->id].keeps(digest) &&
            catalog.find(digest).empty() && plan[node->id].kept.size() < kMaxStoredImages)
          plan[node->id].kept.push_back({digest, node->description.platform, image});
      }
    }
  }
  const ImageRetention needs = state::image_needs(tables);
  std::vector<NodeId> changed;
  for (const auto& [id, node] : tables.rows<Node>()) {
    for (const StoredImage& image : node->images) {
      // An image stays while it has a name that no service has used.
      const auto keeps_it = [&](const StoredImage& one) {
        return one.digest == image.digest && one.state == ImageState::kLoaded && !one.is_superseded;
      };
      if (image.is_superseded && std::ranges::none_of(node->images, keeps_it))
        plan[id].superseded.push_back(image.digest);
      if (catalog.is_outdated({&*node, &image}))
        plan[id].outdated.push_back(image.name + "@" + image.digest);
    }
    ImageRetention& planned = plan[id];
    planned.needed = needs.needed;
    planned.released = needs.released;
    if (needs.needed.empty() && !planned.superseded.empty())
      planned.needed = {0};  // none, but known
    if (planned != retention_of(id)) changed.push_back(id);
  }
  plan_ = std::move(plan);
  return changed;
}

}  // namespace es::dispatcher
