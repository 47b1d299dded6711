#include "core/orchestrator/image_inventory.h"

#include <algorithm>

#include "core/model/config_archive.h"
#include "core/orchestrator/commands/size.h"
#include "core/state/image_catalog.h"

namespace es::orchestrator {

namespace {

uint64_t last_sequence_of(const state::Draft& draft, const std::string& name) {
  uint64_t last = 0;
  for (const auto& node : draft.nodes()) {
    for (const StoredImage& image : node->images) {
      if (image.name == name) last = std::max(last, image.sequence);
    }
  }
  return last;
}

// Those of the service and of its rollback.
std::vector<std::string> images_in_use(const Service& service) {
  std::vector<std::string> all = images_of(service.spec.task->container);
  if (!service.previous_spec) return all;
  for (std::string& one : images_of(service.previous_spec->task->container))
    all.push_back(std::move(one));
  return all;
}

void mark_image(state::Draft& draft, const ImagePin& pin, bool is_superseded) {
  for (const auto& known : draft.nodes()) {
    std::string digest = pin.digest;
    for (const StoredImage& image : known->images) {
      if (digest.empty() && image.name == pin.name) digest = image.digest;
    }
    const auto needs_mark = [&](const StoredImage& image) {
      return image.digest == digest &&
             (image.name.empty() || pin.name.empty() || image.name == pin.name) &&
             image.state == ImageState::kLoaded && image.is_superseded != is_superseded;
    };
    if (std::ranges::none_of(known->images, needs_mark)) continue;
    Node node = *known;
    for (StoredImage& image : node.images) {
      if (needs_mark(image)) image.is_superseded = is_superseded;
    }
    draft.put(std::move(node));
  }
}

}  // namespace

void record_images(state::Draft& draft, NodeId id, std::vector<StoredImage> reported,
                   WallTime wall) {
  const auto known = draft.node(id);
  if (!known) return;
  const state::ImageCatalog catalog(draft.base());
  for (StoredImage& image : reported) {
    image.is_from_registry =
        image.state != ImageState::kLoaded && catalog.find(image.digest).empty();
    image.sequence = 0;
    image.is_superseded = false;
    image.is_pulled_over = false;
    image.named_at = {};
    for (const StoredImage& old : known->images) {
      if (old.digest != image.digest || old.state != image.state) continue;
      if (image.name.empty() || old.name == image.name)
        image.is_superseded = image.is_superseded || old.is_superseded;
      if (old.name != image.name) continue;
      image.sequence = old.sequence;
      image.named_at = old.named_at;
      image.is_pulled_over = old.is_pulled_over && old.load_count == image.load_count;
    }
    if (image.name.empty() || image.sequence != 0) continue;
    image.sequence = last_sequence_of(draft, image.name) + 1;
    image.named_at = wall;
  }
  if (reported == known->images) return;
  Node node = *known;
  node.images = std::move(reported);
  draft.put(std::move(node));
}

void mark_superseded_images(state::Draft& draft, std::vector<std::string> old,
                            const Service& after) {
  const auto spare = [&](const Service& user) {
    for (const std::string& one : old.empty() ? old : images_in_use(user)) {
      // Without a digest, a name that is still in use means a later build by now.
      std::erase_if(old, [used = ImagePin::parse(one)](const std::string& image) {
        const ImagePin pin = ImagePin::parse(image);
        return used.name == pin.name && (pin.digest.empty() || used.digest == pin.digest);
      });
    }
  };
  spare(after);
  for (const auto& other : old.empty() ? std::vector<state::Ref<Service>>() : draft.services()) {
    if (other->id != after.id) spare(*other);
  }
  for (const std::string& image : old) mark_image(draft, ImagePin::parse(image), true);
}

void mark_superseded_images(state::Draft& draft, const Service& before, const Service& after) {
  mark_superseded_images(draft, images_in_use(before), after);
  for (const std::string& image : images_of(after.spec.task->container))
    mark_image(draft, ImagePin::parse(image), false);
}

void mark_pulled_over(state::Draft& draft, const Labels& digests) {
  const auto needs_mark = [&](const StoredImage& image) {
    return !image.is_pulled_over && label_value(digests, image.name.c_str()) == image.digest;
  };
  for (const auto& known : draft.nodes()) {
    if (std::ranges::none_of(known->images, needs_mark)) continue;
    Node node = *known;
    for (StoredImage& image : node.images) {
      if (needs_mark(image)) image.is_pulled_over = true;
    }
    draft.put(std::move(node));
  }
}

void remember_image(state::Draft& draft, const ServiceSpec& spec) {
  const std::string& image = spec.task->container.image;
  const std::string digest = ImagePin::parse(image).digest;
  if (digest.empty() || !state::ImageCatalog(draft.base()).find(digest).empty()) return;
  Cluster cluster = *draft.cluster();
  std::vector<FormerImage>& known = cluster.former_images;
  std::erase_if(known, [&](const FormerImage& old) { return old.service == spec.name; });
  if (known.size() >= kMaxFormerImages) known.erase(known.begin());
  known.push_back({spec.name, image, spec.task->placement.platforms});
  if (checked_size(cluster).ok()) draft.put(std::move(cluster));
}

}  // namespace es::orchestrator
