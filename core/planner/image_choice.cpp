#include "core/planner/image_choice.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <optional>
#include <set>
#include <utility>

#include "core/base/text.h"
#include "core/model/feature_level.h"
#include "core/orchestrator/releases/history.h"
#include "core/state/image_catalog.h"

namespace es::planner {

namespace {

using state::ImageCatalog;

void set_image(ServiceSpec& spec, std::string image, std::vector<Platform> platforms = {}) {
  TaskSpec& task = spec.task.own();
  task.container.image = std::move(image);
  task.placement.platforms = std::move(platforms);
}

void tell_why_loaded_stays(const std::string& image, std::string_view cause,
                           ReleaseInputs& inputs) {
  std::string line = fmt::format("Keeping the loaded image {}, because {}", image, cause);
  if (!std::ranges::contains(inputs.lines, line)) inputs.lines.push_back(std::move(line));
}

class ImageChooser {
 public:
  ImageChooser(const state::Tables& tables, ReleaseInputs& inputs)
      : draft_(tables), catalog_(tables), inputs_(inputs) {}

  Result<ImageLookups> run() && {
    for (auto& [name, stack] : inputs_.order.stacks) {
      for (StackService& service : stack.services) ES_CHECK(choose(name, service));
    }
    if (!kept_.empty() && !order_.is_dry_run)
      inputs_.lines.push_back(fmt::format(
          "Kept {} as deployed before; --pull takes updates",
          kept_.size() == 1 ? "image " + *kept_.begin() : fmt::format("{} images", kept_.size())));
    return std::move(lookups_);
  }

 private:
  std::string pin_for(const std::string& image) const {
    const ImagePin parts = ImagePin::parse(image);
    return parts.digest.empty() ? label_value(order_.pins, parts.name.c_str()) : "";
  }

  // Gives a service with the key `build` the first loaded image that Compose would name. No registry
  // is asked, because the name would be somebody else's there. Returns false if there is none.
  bool choose_built_image(std::vector<std::string> names, const std::string& deployed,
                          ServiceSpec& spec) const {
    const bool is_named = names.empty();
    if (is_named) names.push_back(spec.task->container.image);
    const std::function<bool(const std::string&)> tests[] = {
        [&](const std::string& name) { return !pin_for(name).empty(); },
        [&](const std::string& name) { return inputs_.loaded_as(name).is_loaded; },
        [&](const std::string& name) { return name == cut_at(deployed, '@').first; }};
    for (const auto& test : tests) {
      const auto found = std::ranges::find_if(names, test);
      if (found == names.end()) continue;
      set_image(spec, *found);
      if (!is_named) spec.labels[kImageLabel] = *found;
      return true;
    }
    return false;
  }

  // The report of a new load may not be in the tables yet, but the build counts it already.
  bool is_pulled_over(const OfferedBuild& build) const {
    bool is_marked = false;
    uint64_t load_count = 0;
    for (const ImageCatalog::Entry& one : catalog_.find(build.name)) {
      if (one.image->digest != build.digest) continue;
      if (one.image->state == ImageState::kLoaded && !one.image->is_pulled_over) return false;
      is_marked = is_marked || one.image->is_pulled_over;
      load_count += one.image->load_count;
    }
    return is_marked && load_count >= build.load_count;
  }

  // Returns the digest that the name `image` has for this service: its own, its stack's, or that of
  // a service which was removed.
  std::optional<FormerImage> find_known_digest(const std::string& stack, const std::string& service,
                                               const std::string& image) const {
    std::vector<FormerImage> candidates = draft_.cluster()->former_images;  // The last one wins.
    std::ranges::stable_partition(
        candidates, [&](const FormerImage& one) { return !one.service.starts_with(stack + "_"); });
    std::ranges::stable_partition(candidates,
                                  [&](const FormerImage& one) { return one.service != service; });
    const auto add = [&](const ServiceSpec& spec) {
      candidates.push_back({spec.name, spec.task->container.image, spec.task->placement.platforms});
    };
    for (const ReleaseRef& release : state::releases_of(draft_, stack)) {
      if (release->phase == ReleasePhase::kSucceeded) std::ranges::for_each(release->services, add);
    }
    for (const state::Ref<Service>& other : orchestrator::services_of(draft_, stack))
      add(other->spec);
    if (const state::Ref<Service> own = draft_.service_by_name(service)) add(own->spec);
    std::erase_if(candidates,
                  [&](const FormerImage& one) { return !one.image.starts_with(image + "@"); });
    return candidates.empty() ? std::nullopt : std::optional(candidates.back());
  }

  // Returns true if the service works without a digest, because its registry did not answer at the
  // time. A lookup could give it a newer program, so it gets the digest of the build that it runs.
  bool runs_without_digest(const Service* service, const std::string& image) const {
    return service != nullptr && service->spec.task->container.image == image &&
           inputs_.loaded_as(image).own_digest.empty() &&
           catalog_.find(ImagePin::parse(image).name).empty() &&
           std::ranges::any_of(draft_.tasks_of_service(service->id),
                               [](const auto& task) { return container_runs(task->status); });
  }

  Status choose(const std::string& stack, StackService& one) {
    using enum ResolveImage;
    const state::Ref<Service> service = draft_.service_by_name(one.name());
    const std::string deployed = service ? service->spec.task->container.image : "";
    const bool is_unbuilt =
        one.built_images && !choose_built_image(*one.built_images, deployed, one.spec);
    const std::string image = one.container().image;
    if (is_unbuilt && order_.is_dry_run) return {};
    if (is_unbuilt && !one.built_images->empty())
      return not_found(
          fmt::format("{}no image is loaded for the key build; add --build, or run `docker compose "
                      "-p {} build` "
                      "for the boards' platform, and `docker save {} | edgeswarm image load`",
                      one.location, stack, image));
    if (is_unbuilt)
      inputs_.warnings.push_back(fmt::format(
          "{}{} is not loaded, so the nodes will pull it; to use your own build, add --build",
          one.location, image));
    const LoadedName& loaded = inputs_.loaded_as(image);
    const bool has_digest = image.contains('@');
    if (loaded.build && !has_digest) inputs_.images.builds[one.name()] = *loaded.build;
    const bool is_same = deployed.starts_with(image + "@");
    std::string pin = pin_for(image);
    if (pin.empty() && !has_digest && !is_same && order_.resolve == kLoaded)
      pin = loaded.own_digest;
    const std::string wanted = pin.empty() ? image : image + "@" + pin;
    if (service && (wanted == deployed || (pin.empty() && is_same)))
      set_image(one.spec, deployed, service->spec.task->placement.platforms);
    else
      set_image(one.spec, wanted);
    if (order_.resolve == kNot) inputs_.images.pin_rules[one.name()] = PinRule::kNoPin;
    if (order_.resolve == kNot || order_.resolve == kLoaded) {
      if (one.pulls_always && !pin.empty() && order_.origin.bundle)
        tell_why_loaded_stays(image, "the bundle has brought it", inputs_);
      return {};
    }
    const bool pulls = one.pulls_always || order_.resolve == kAlways;
    if (pulls && !pin.empty()) tell_why_loaded_stays(image, "this deploy has sent it", inputs_);
    if (!wanted.contains('@'))
      resolve_name(stack, one, service.get(), image, pulls);
    else if (!has_digest || wanted != deployed || pulls)
      add_lookup(wanted, one, ImageLookup::Kind::kAnywhere, PinRule::kFirstTask);
    return {};
  }

  void resolve_name(const std::string& stack, StackService& one, const Service* service,
                    const std::string& image, bool pulls) {
    inputs_.images.by_name.insert(one.name());
    const bool runs = runs_without_digest(service, image);
    if (runs && !pulls) {
      inputs_.images.pin_rules[one.name()] = PinRule::kIfAlike;
      kept_.insert(image);
      return;
    }
    const LoadedName& loaded = inputs_.loaded_as(image);
    const bool has_lost_name = loaded.build && !one.built_images && is_pulled_over(*loaded.build);
    std::optional<FormerImage> known = find_known_digest(stack, one.name(), image);
    if (known && !has_lost_name &&
        (loaded.is_loaded || !catalog_.find(ImagePin::parse(known->image).digest).empty()))
      known.reset();
    if (!known && loaded.build) return take_loaded(one, image, pulls || has_lost_name);
    if (known) {
      set_image(one.spec, known->image, known->platforms);
      inputs_.images.builds.erase(one.name());
    }
    if (known && !pulls) {
      kept_.insert(image);
      return;
    }
    add_lookup(image, one, known ? ImageLookup::Kind::kUpdate : ImageLookup::Kind::kAnywhere,
               runs ? PinRule::kIfAlike : PinRule::kFirstTask);
  }

  void take_loaded(StackService& one, const std::string& image, bool pulls) {
    const LoadedName& loaded = inputs_.loaded_as(image);
    set_image(one.spec, image + "@" + loaded.build->digest, loaded.platforms);
    if (!order_.is_dry_run)
      inputs_.images.origin_lines[loaded.build->name] =
          fmt::format("Using image {} {}", image, loaded.origin);
    if (!pulls) return;
    if (one.built_images)
      tell_why_loaded_stays(image, "its service has the key build", inputs_);
    else if (draft_.cluster()->feature_level < kPulledOverLevel)
      tell_why_loaded_stays(image, "a manager has an older edgeswarm", inputs_);
    else
      add_lookup(image, one, ImageLookup::Kind::kRival, PinRule::kUnset);
  }

  void add_lookup(const std::string& image, StackService& one, ImageLookup::Kind kind,
                  PinRule rule) {
    ImageLookup& lookup = lookups_[image];
    lookup.kind = std::max(lookup.kind, kind);
    lookup.specs.push_back(&one.spec);
    lookup.pin_rules[one.name()] = rule;
  }

  const state::Draft draft_;
  const ImageCatalog catalog_;
  ReleaseInputs& inputs_;
  const ReleaseOrder& order_ = inputs_.order;
  ImageLookups lookups_;
  std::set<std::string> kept_;  // No registry is asked for these names.
};

Status note_failed_lookup(const std::string& image, const ImageLookup& lookup, const Error& error,
                          ReleaseInputs& inputs) {
  if (error.code == Errc::kUnsupported) return {};
  const bool has_digest = lookup.kind == ImageLookup::Kind::kUpdate;
  if (has_digest && inputs.order.resolve == ResolveImage::kAlways)
    return precondition(
        fmt::format("cannot look for a newer {}: {}; without --pull, the present image stays",
                    image, error.message));
  inputs.images.pin_rules.insert(lookup.pin_rules.begin(), lookup.pin_rules.end());
  const bool lacks_route = error.code == Errc::kUnavailable || error.code == Errc::kTimeout;
  inputs.warnings.push_back(fmt::format(
      "cannot look up {}, so {}: {}{}", image,
      has_digest ? "the present image stays" : "each node will search for it", error.message,
      lacks_route ? "; if the boards have no route to the registry, deploy with --send-images"
                  : ""));
  return {};
}

// Returns why the loaded image stays, or an empty text if the registry's takes its place.
std::string cause_to_keep_loaded(const Result<LookupAnswer>& answer) {
  if (!answer.ok()) return "no registry offers another one: " + answer.error().message;
  if (answer->loaded == LoadedOrigin::kCurrent) return "its registry has no newer one";
  if (answer->loaded == LoadedOrigin::kUnknown)
    return "its registry does not know this build, so it counts as your own";
  return {};
}

}  // namespace

Result<ImageLookups> choose_images(const state::Tables& tables, ReleaseInputs& inputs) {
  return ImageChooser(tables, inputs).run();
}

Status use_lookup(const std::string& image, const ImageLookup& lookup,
                  const Result<LookupAnswer>& answer, ReleaseInputs& inputs) {
  const std::optional<OfferedBuild>& build = inputs.loaded_as(image).build;
  if (lookup.kind == ImageLookup::Kind::kRival && build) {
    if (const std::string cause = cause_to_keep_loaded(answer); !cause.empty()) {
      tell_why_loaded_stays(image, cause, inputs);
      return {};
    }
    inputs.images.pulled_over[build->name] = build->digest;
    for (const ServiceSpec* spec : lookup.specs) inputs.images.builds.erase(spec->name);
  }
  if (!answer.ok()) return note_failed_lookup(image, lookup, answer.error(), inputs);
  const std::string pinned = image.contains('@') ? image : image + "@" + answer->digest;
  const auto is_older = [&](const ServiceSpec* spec) {
    return spec->task->container.image != pinned;
  };
  if (lookup.kind != ImageLookup::Kind::kAnywhere && std::ranges::any_of(lookup.specs, is_older))
    inputs.lines.push_back(fmt::format("Image {} has an update", image));
  for (ServiceSpec* spec : lookup.specs) set_image(*spec, pinned, answer->platforms);
  return {};
}

}  // namespace es::planner
