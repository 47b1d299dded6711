#include "services/daemon/api/releases/release_inputs.h"

#include <algorithm>

#include "core/base/text.h"
#include "services/daemon/api/documents/documents.h"
#include "services/daemon/api/routes/loaded_images.h"
#include "services/daemon/api/routes/registries.h"
#include "services/shared/images/reference.h"
#include "services/shared/json/lenient.h"

namespace es::daemon::api {

namespace {

constexpr const char* kImagePointer = "/TaskTemplate/ContainerSpec/Image";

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

// Gives the service the image that it has if no lookup succeeds. Returns what to look up; empty: nothing.
Result<std::string> choose_image(const Call& call, const std::string& stack,
                                 schema::StackObject& one, ReleaseInputs& inputs) {
  using enum schema::ResolveImage;
  const schema::ReleaseRequest& request = inputs.request;
  const state::Ref<Service> service = call.cluster.tables()->service_by_name(one.name);
  const std::string deployed = service ? service->spec.task->container.image : "";
  const Json built = json::member(one.spec, schema::kBuiltImagesMember);
  one.spec.erase(schema::kBuiltImagesMember);
  const bool is_unbuilt =
      built.is_array() && !choose_built_image(call, request, built, deployed, one.spec);
  const std::string image = json::text_at(one.spec, kImagePointer);
  if (is_unbuilt && request.is_dry_run) return std::string();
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
  return request.resolve == kAlways ||
                 (request.resolve == kChanged && !is_same && wanted != deployed)
             ? wanted
             : "";
}

void use_lookup(const std::string& image, const std::vector<Json*>& specs,
                const Result<ports::RegistryEntry>& entry, ReleaseInputs& inputs) {
  if (!entry.ok() && entry.error().code != Errc::kUnsupported)
    inputs.response.warnings.push_back(
        "cannot look up " + image + ", so each node will search for it: " + entry.error().message);
  for (Json* spec : specs) {
    if (entry.ok())
      set_image(*spec, image.find('@') == image.npos ? image + "@" + entry->digest : image,
                entry->platforms);
  }
}

}  // namespace

void gather_inputs(const CallPtr& call, schema::ReleaseRequest request,
                   std::function<void(const std::shared_ptr<ReleaseInputs>&)> done) {
  const auto inputs = std::make_shared<ReleaseInputs>();
  inputs->request = std::move(request);
  std::map<std::string, std::vector<Json*>> lookups;  // the specifications, by image
  bool has_mounts = false;
  bool has_new_volume = false;
  for (auto& [stack, objects] : inputs->request.stacks) {
    for (schema::StackObject& one : objects) {
      if (one.kind == "volume" && call->cluster.tables()->copies_named(one.name).empty())
        has_new_volume = true;
      if (one.kind != "service") continue;
      ES_REPLY_TRY(const std::string image, call, choose_image(*call, stack, one, *inputs));
      if (!image.empty()) lookups[image].push_back(&one.spec);
      has_mounts =
          has_mounts || !json::value_at(one.spec, "/TaskTemplate/ContainerSpec/Mounts").empty();
    }
  }
  const auto finish_one = [inputs, done,
                           left = std::make_shared<size_t>(lookups.size() + 1 + has_new_volume)] {
    if (--*left == 0) done(inputs);
  };
  for (const auto& lookup : lookups) {
    const std::string& image = lookup.first;
    // A forgotten load shows in this line.
    if (const auto origin = loaded_image_origin(*call, image);
        origin && !inputs->request.is_dry_run && image.find('@') == image.npos)
      inputs->response.lines.push_back("Using image " + image + " " + *origin);
    ES_REPLY_TRY(RegistryLogin login, call,
                 decode_login(label_value(inputs->request.logins,
                                          std::string(cut_at(image, '@').first).c_str()),
                              image));
    look_up_image(call, image, std::move(login), [inputs, lookup, finish_one](const auto& entry) {
      use_lookup(lookup.first, lookup.second, entry, *inputs);
      finish_one();
    });
  }
  if (has_new_volume) {
    call->cluster.collect_readings(
        true, seconds(2), [call, inputs, finish_one](Result<wire::ReadingsByNode> others) {
          wire::ReadingsByNode all = std::move(others).value_or({});
          all[call->membership.status().node] = call->host.readings(true);
          for (const auto& [node, readings] : all) {
            for (const std::string& name : readings.docker_volumes)
              inputs->docker_volumes[name] = node;
          }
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
