#include "core/state/image_catalog.h"

#include <algorithm>
#include <tuple>

#include "core/model/config_archive.h"
#include "core/state/constraint.h"
#include "core/state/draft.h"

namespace es::state {

namespace {

// "app:1" is "app".
std::string without_tag(const std::string& name) { return name.substr(0, name.rfind(':')); }

}  // namespace

ImageCatalog::ImageCatalog(const Tables& tables) : tables_(tables) {
  for (const auto& [id, node] : tables.rows<Node>()) {
    for (const StoredImage& image : node->images) {
      if (!image.is_from_registry) entries_.try_emplace(image.digest);
    }
  }
  for (const auto& [id, node] : tables.rows<Node>()) {
    for (const StoredImage& image : node->images) {
      // If a user has since loaded the same image, the registry's copies count as copies of it.
      const auto same_digest = entries_.find(image.digest);
      if (same_digest == entries_.end()) continue;
      same_digest->second.push_back({&*node, &image});
      if (!image.name.empty()) entries_[image.name].push_back({&*node, &image});
    }
  }
}

const std::vector<ImageCatalog::Entry>& ImageCatalog::find(const std::string& key) const {
  static const std::vector<Entry> kNone;
  const auto found = entries_.find(key);
  return found == entries_.end() ? kNone : found->second;
}

const ImageCatalog::Entry* ImageCatalog::resolve(const std::string& name) const {
  const auto rank = [](const Entry& one) {
    return std::tuple(one.is_on_manager(), one.image->state == ImageState::kLoaded,
                      one.image->sequence);
  };
  const Entry* best = nullptr;
  bool all_agree = true;
  for (const Entry& one : find(name)) {
    all_agree = all_agree && (best == nullptr || best->image->digest == one.image->digest);
    if (best == nullptr || rank(one) > rank(*best)) best = &one;
  }
  return all_agree || best->is_on_manager() ? best : nullptr;
}

bool ImageCatalog::is_outdated(const Entry& one) const {
  if (!one.is_on_manager() || one.image->state != ImageState::kLoaded) return false;
  const Entry* const last = resolve(one.image->name);
  return last != nullptr && last->node != one.node && last->image->digest != one.image->digest &&
         std::ranges::count(platforms_of(last->image->digest), one.image->platform) > 0;
}

std::vector<Platform> ImageCatalog::platforms_of(const std::string& digest) const {
  std::vector<Platform> platforms;
  for (const Entry& one : find(digest)) {
    if (one.image->state != ImageState::kFailed &&
        std::ranges::count(platforms, one.image->platform) == 0)
      platforms.push_back(one.image->platform);
  }
  return platforms;
}

std::vector<ImageCatalog::Use> ImageCatalog::uses() const {
  if (entries_.empty()) return {};
  std::map<std::string, Use> by_digest;
  const auto add = [&](const Service& service, const std::string& image, bool is_rollback) {
    const ImagePin pin = ImagePin::parse(image);
    const Entry* const named = pin.digest.empty() ? resolve(pin.name) : nullptr;
    const std::string& digest = named != nullptr ? named->image->digest : pin.digest;
    if (!entries_.contains(digest)) return;
    Use& use = by_digest[digest];
    if (use.services.empty() || use.services.back() != &service) use.services.push_back(&service);
    if (!use.reference.empty() || (named != nullptr && !named->is_on_manager())) return;
    use.reference = named != nullptr ? pin.name + "@" + digest : image;
    // A copy gets the tag of its reference, which must stay with the current build.
    if (is_rollback && !pin.name.empty() &&
        pin.name == ImagePin::parse(service.spec.task->container.image).name)
      use.reference = without_tag(pin.name) + "@" + digest;
  };
  for (const auto& [id, service] : tables_.rows<Service>()) {
    for (const std::string& image : images_of(service->spec.task->container))
      add(*service, image, false);
    if (!service->previous_spec) continue;
    for (const std::string& image : images_of(service->previous_spec->task->container))
      add(*service, image, true);
  }
  std::vector<Use> all;
  for (const auto& [digest, users] : by_digest) {
    for (const Platform& platform : platforms_of(digest)) {
      Use use{digest, platform, users.reference, users.services, {}};
      for (const Entry& one : find(digest)) {
        if (one.image->platform == platform &&
            (use.entries.empty() || use.entries.back().node != one.node))
          use.entries.push_back(one);
      }
      all.push_back(std::move(use));
    }
  }
  return all;
}

std::vector<std::string> images_of_users(const Tables& tables, const VolumeCopy& copy) {
  std::vector<std::string> images;
  Rows<Service> users;
  for (const VolumeClaim& claim : copy.claims) {
    if (const Ref<Service> service = tables.service_by_name(claim.service))
      users[service->id] = service;
  }
  for (const auto& [id, service] : users) {
    for (std::string& image : images_of(service->spec.task->container)) {
      if (!ImagePin::parse(image).digest.empty()) images.push_back(std::move(image));
    }
  }
  return images;
}

bool may_keep(const Tables& tables, const Node& node, const ImageCatalog::Use& use) {
  return node.manager || std::ranges::any_of(use.services, [&](const Service* service) {
           const std::vector<std::string>& constraints = service->spec.task->placement.constraints;
           return constraints.empty() ||
                  may_hold_bytes(constraints, node, Draft(tables).managers());
         });
}

ImageRetention image_needs(const Tables& tables) {
  ImageRetention needs;
  std::set<uint64_t> seen;
  const auto add = [&](const TaskSpec& spec, std::vector<uint64_t>& to) {
    for (const std::string& image : images_of(spec.container)) {
      if (const uint64_t key = image_key(ImagePin::parse(image)); seen.insert(key).second)
        to.push_back(key);
    }
  };
  for (const auto& [id, service] : tables.rows<Service>()) {
    add(*service->spec.task, needs.needed);
    if (service->previous_spec) add(*service->previous_spec->task, needs.needed);
    for (const SlotVersion& version : service->slot_versions) add(*version.spec, needs.needed);
    if (!is_update_in_progress(*service) && !is_update_paused(*service)) continue;
    for (const auto& task : tables.tasks_of_service(id)) {
      if (task->spec_version != service->spec_version &&
          task->desired_state <= TaskState::kComplete)
        add(*task->spec, needs.needed);
    }
  }
  Releases all = Draft(tables).all<StackRelease>();
  std::ranges::sort(all, {}, [](const ReleaseRef& one) {
    return std::tuple(one->meta.created_index, one->number, one->id);
  });
  std::map<std::string, Releases> by_stack;
  for (const ReleaseRef& one : all) by_stack[one->stack].push_back(one);
  for (const auto& [stack, releases] : by_stack) {
    for (const PrunedService& pruned : releases.back()->trial.pruned)
      add(*pruned.spec.task, needs.needed);
    for (const ReleaseRef& one :
         {previous_good_release(releases), last_good_release(releases),
          is_under_way(releases.back()->phase) || releases.back()->is_rollback_on_trial()
              ? releases.back()
              : nullptr}) {
      for (size_t i = 0; one && i < one->services.size(); ++i)
        add(*one->services[i].task, needs.needed);
    }
  }
  for (auto one = all.rbegin(); one != all.rend(); ++one) {
    for (const ServiceSpec& spec : (*one)->services) add(*spec.task, needs.released);
  }
  // A build that was taken back outlives its release, because an edit of its service asks for it.
  for (const auto& [stack, releases] : by_stack) {
    for (const OfferedBuild& build : releases.back()->offered_builds) {
      if (const uint64_t key = image_key(build.digest); seen.insert(key).second)
        needs.released.push_back(key);
    }
  }
  std::ranges::sort(needs.needed);
  std::ranges::reverse(needs.released);
  return needs;
}

}  // namespace es::state
