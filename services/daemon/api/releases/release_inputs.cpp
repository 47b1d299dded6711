#include "services/daemon/api/releases/release_inputs.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/orchestrator/releases/history.h"
#include "core/state/image_catalog.h"
#include "services/daemon/api/documents/documents.h"
#include "services/daemon/api/routes/loaded_images.h"
#include "services/daemon/api/routes/registries.h"
#include "services/daemon/api/views.h"
#include "services/shared/images/reference.h"
#include "services/shared/json/lenient.h"

namespace es::daemon::api {

namespace {

constexpr const char* kImagePointer = "/TaskTemplate/ContainerSpec/Image";
constexpr const char* kSendImagesHint =
    "; if the boards have no route to the registry, deploy with --send-images";

void set_image(Json& spec, const std::string& image, const std::vector<Platform>& platforms = {}) {
  Json& task = spec["TaskTemplate"];
  task["ContainerSpec"]["Image"] = image;
  task["Placement"]["Platforms"] = distribution_document({{}, {}, 0, platforms})["Platforms"];
}

std::string pin_for(const schema::ReleaseRequest& request, const std::string& image) {
  return label_value(request.pins, images::familiar_reference(image).value_or("").c_str());
}

// Gives a service with the key `build` the first loaded image that Compose would name. No registry
// is asked, because the name would be somebody else's there. Returns false if there is none.
bool choose_built_image(const Call& call, const schema::ReleaseRequest& request, Json names,
                        const std::string& deployed, Json& spec) {
  const bool is_named = names.empty();
  if (is_named) names.push_back(json::text_at(spec, kImagePointer));
  const std::function<bool(const std::string&)> tests[] = {
      [&](const std::string& name) { return !pin_for(request, name).empty(); },
      [&](const std::string& name) {
        const auto loaded = find_loaded_image(call, name);
        return !loaded.ok() || *loaded;
      },
      [&](const std::string& name) { return name == cut_at(deployed, '@').first; }};
  for (const auto& test : tests) {
    const auto found =
        std::ranges::find_if(names, test, [](const Json& one) { return json::text_of(one); });
    if (found == names.end()) continue;
    set_image(spec, json::text_of(*found));
    if (!is_named) spec["Labels"][schema::kImageLabel] = *found;
    return true;
  }
  return false;
}

// Returns the digest from a registry that the name `image` has for this service: its own, its stack's,
// or that of a service which was removed. Nothing if there is none, or if the name means a loaded image.
std::optional<FormerImage> find_known_digest(const Call& call, const std::string& stack,
                                             const std::string& service, const std::string& image) {
  const state::Draft draft(*call.cluster.tables());
  if (const auto loaded = find_loaded_image(call, image); !loaded.ok() || *loaded)
    return std::nullopt;
  std::vector<FormerImage> candidates = draft.cluster()->former_images;  // The last one wins.
  std::ranges::stable_partition(
      candidates, [&](const FormerImage& one) { return !one.service.starts_with(stack + "_"); });
  const auto add = [&](const ServiceSpec& spec) {
    candidates.push_back({spec.name, spec.task->container.image, spec.task->placement.platforms});
  };
  std::ranges::stable_partition(candidates,
                                [&](const FormerImage& one) { return one.service != service; });
  for (const ReleaseRef& release : state::releases_of(draft, stack)) {
    if (release->phase == ReleasePhase::kSucceeded) std::ranges::for_each(release->services, add);
  }
  for (const state::Ref<Service>& other : orchestrator::services_of(draft, stack)) add(other->spec);
  if (const state::Ref<Service> own = draft.service_by_name(service)) add(own->spec);
  std::erase_if(candidates,
                [&](const FormerImage& one) { return !one.image.starts_with(image + "@"); });
  if (candidates.empty()) return std::nullopt;
  const bool is_loaded = !state::ImageCatalog(draft.base())
                              .find(ImagePin::parse(candidates.back().image).digest)
                              .empty();
  return is_loaded ? std::nullopt : std::optional(candidates.back());
}

// Returns true if the service works without a digest, because its registry did not answer at the time.
// A lookup could give it a newer program, so it gets the digest of the build that it runs.
bool runs_without_digest(const Call& call, const Service& service, const std::string& image) {
  const state::Tables& tables = *call.cluster.tables();
  if (service.spec.task->container.image != image || find_own_image(call, image)) return false;
  if (!state::ImageCatalog(tables).find(ImagePin::parse(image).name).empty()) return false;
  return std::ranges::any_of(state::Draft(tables).tasks_of_service(service.id),
                             [](const auto& task) { return container_runs(task->status); });
}

struct ImageLookup {
  std::vector<Json*> specs;
  std::map<std::string, PinRule> pin_rules;  // For its services, if the lookup fails.
  bool has_known_digest = false;  // The services keep it if the registry does not answer.
};

struct ImageChoices {
  std::map<std::string, ImageLookup> lookups;  // by image
  std::set<std::string> kept;                  // The names for which no registry is asked.
};

// Gives the service the image that it has if no lookup succeeds, and adds it to `choices`.
Status choose_image(const Call& call, const std::string& stack, schema::StackObject& one,
                    ReleaseInputs& inputs, ImageChoices& choices) {
  using enum schema::ResolveImage;
  const schema::ReleaseRequest& request = inputs.request;
  const state::Ref<Service> service = call.cluster.tables()->service_by_name(one.name);
  const std::string deployed = service ? service->spec.task->container.image : "";
  const Json built = json::member(one.spec, schema::kBuiltImagesMember);
  one.spec.erase(schema::kBuiltImagesMember);
  const bool pulls_always = one.spec.erase(schema::kPullsAlwaysMember) > 0;
  const bool is_unbuilt =
      built.is_array() && !choose_built_image(call, request, built, deployed, one.spec);
  const std::string image = json::text_at(one.spec, kImagePointer);
  if (is_unbuilt && request.is_dry_run) return {};
  if (is_unbuilt && !built.empty())
    return not_found(
        one.location +
        "no image is loaded for the key build; add --build, or run `docker compose -p " + stack +
        " build` for the boards' platform, and `docker save " + image + " | edgeswarm image load`");
  if (is_unbuilt)
    inputs.response.warnings.push_back(
        one.location + image +
        " is not loaded, so the nodes will pull it; to use your own build, add --build");
  const bool has_digest = image.find('@') != image.npos;
  if (auto build = has_digest ? std::nullopt : find_build(call, image))
    inputs.builds[one.name] = std::move(*build);
  const bool is_same = deployed.starts_with(image + "@");
  std::string pin = has_digest ? "" : pin_for(request, image);
  if (const auto own = find_own_image(call, image);
      own && pin.empty() && !has_digest && !is_same && request.resolve == kLoaded)
    pin = own->digest;
  const std::string wanted = pin.empty() ? image : image + "@" + pin;
  if (service && (wanted == deployed || (pin.empty() && is_same)))
    set_image(one.spec, deployed, service->spec.task->placement.platforms);
  else
    set_image(one.spec, wanted);
  if (request.resolve == kNever) inputs.pin_rules[one.name] = PinRule::kNoPin;
  if (request.resolve == kNever || request.resolve == kLoaded) return {};
  const bool pulls = pulls_always || request.resolve == kAlways;
  if (has_digest && wanted == deployed && !pulls) return {};
  if (service && !pulls && runs_without_digest(call, *service, wanted)) {
    inputs.pin_rules[one.name] = PinRule::kIfAlike;
    choices.kept.insert(image);
    return {};
  }
  const auto known =
      has_digest || !pin.empty() ? std::nullopt : find_known_digest(call, stack, one.name, image);
  if (known) set_image(one.spec, known->image, known->platforms);
  if (known && !pulls) {
    choices.kept.insert(image);
    return {};
  }
  ImageLookup& lookup = choices.lookups[wanted];
  lookup.specs.push_back(&one.spec);
  const bool runs = service && runs_without_digest(call, *service, wanted);
  lookup.pin_rules[one.name] = runs ? PinRule::kIfAlike : PinRule::kFirstTask;
  if (known) lookup.has_known_digest = true;
  return {};
}

Status use_lookup(const std::string& image, const ImageLookup& lookup,
                  const Result<ports::RegistryEntry>& entry, ReleaseInputs& inputs) {
  if (!entry.ok()) {
    const Error& error = entry.error();
    if (error.code == Errc::kUnsupported) return {};
    if (lookup.has_known_digest && inputs.request.resolve == schema::ResolveImage::kAlways)
      return precondition("cannot look for a newer " + image + ": " + error.message +
                          "; without --pull, the present image stays");
    inputs.pin_rules.insert(lookup.pin_rules.begin(), lookup.pin_rules.end());
    const bool lacks_route = error.code == Errc::kUnavailable || error.code == Errc::kTimeout;
    inputs.response.warnings.push_back("cannot look up " + image +
                                       (lookup.has_known_digest
                                            ? ", so the present image stays: "
                                            : ", so each node will search for it: ") +
                                       error.message + (lacks_route ? kSendImagesHint : ""));
    return {};
  }
  const std::string pinned = image.find('@') == image.npos ? image + "@" + entry->digest : image;
  const auto is_older = [&](const Json* spec) {
    return json::text_at(*spec, kImagePointer) != pinned;
  };
  if (lookup.has_known_digest && std::ranges::any_of(lookup.specs, is_older))
    inputs.response.lines.push_back("Image " + image + " has an update");
  for (Json* spec : lookup.specs) set_image(*spec, pinned, entry->platforms);
  return {};
}

std::string kept_images_line(const std::set<std::string>& kept) {
  const std::string subject =
      kept.size() == 1 ? "image " + *kept.begin() : std::to_string(kept.size()) + " images";
  return "Kept " + subject + " as deployed before; --pull takes updates";
}

}  // namespace

void gather_inputs(const CallPtr& call, schema::ReleaseRequest request,
                   std::function<void(const std::shared_ptr<ReleaseInputs>&)> done) {
  const auto inputs = std::make_shared<ReleaseInputs>();
  inputs->request = std::move(request);
  ImageChoices choices;
  bool has_mounts = false;
  bool has_new_volume = false;
  for (auto& [stack, objects] : inputs->request.stacks) {
    for (schema::StackObject& one : objects) {
      if (one.kind == "volume" && call->cluster.tables()->copies_named(one.name).empty())
        has_new_volume = true;
      if (one.kind != "service") continue;
      if (one.spec.is_object() && one.spec.erase(schema::kSpreadsMember) > 0)
        inputs->spread.insert(one.name);
      if (const Status chosen = choose_image(*call, stack, one, *inputs, choices); !chosen.ok())
        return call->fail(chosen.error());
      has_mounts =
          has_mounts || !json::value_at(one.spec, "/TaskTemplate/ContainerSpec/Mounts").empty();
    }
  }
  if (!choices.kept.empty() && !inputs->request.is_dry_run)
    inputs->response.lines.push_back(kept_images_line(choices.kept));
  const bool needs_readings = has_new_volume || (has_mounts && inputs->request.is_dry_run) ||
                              std::ranges::any_of(inputs->pin_rules, [](const auto& one) {
                                return one.second == PinRule::kIfAlike;
                              });
  const auto outcome = std::make_shared<Status>();
  const auto left = std::make_shared<size_t>(choices.lookups.size() + 1 + needs_readings);
  const auto finish_one = [call, inputs, done, outcome, left] {
    if (--*left == 0) outcome->ok() ? done(inputs) : call->fail(outcome->error());
  };
  for (const auto& lookup : choices.lookups) {
    const std::string& image = lookup.first;
    if (const auto origin = loaded_image_origin(*call, image);
        origin && !inputs->request.is_dry_run && image.find('@') == image.npos)
      inputs->origin_lines[ImagePin::parse(image).name] = "Using image " + image + " " + *origin;
    ES_REPLY_TRY(RegistryLogin login, call,
                 decode_login(label_value(inputs->request.logins,
                                          std::string(cut_at(image, '@').first).c_str()),
                              image));
    const auto look_up = lookup.second.has_known_digest ? ask_registry : look_up_image;
    look_up(call, image, std::move(login),
            [inputs, lookup, outcome, finish_one](const auto& entry) {
              if (outcome->ok()) *outcome = use_lookup(lookup.first, lookup.second, entry, *inputs);
              finish_one();
            });
  }
  if (needs_readings) {
    collect_all_readings(*call, [inputs, has_new_volume, finish_one](wire::ReadingsByNode all) {
      for (const auto& [node, readings] : all) {
        for (const std::string& name : readings.docker_volumes) {
          if (has_new_volume) inputs->docker_volumes.emplace(name, node);
        }
      }
      inputs->readings = std::move(all);
      finish_one();
    });
  }
  if (!has_mounts || call->storage.volumes() == nullptr) return finish_one();
  call->storage.volumes()->list([inputs, finish_one](Result<std::vector<Volume>> volumes) {
    inputs->volumes = std::move(volumes).value_or({});
    finish_one();
  });
}

}  // namespace es::daemon::api
