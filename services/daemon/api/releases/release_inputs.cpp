#include "services/daemon/api/releases/release_inputs.h"

#include <algorithm>
#include <utility>

#include "core/base/text.h"
#include "core/planner/image_choice.h"
#include "platform/linux/layers/byte_source.h"
#include "services/daemon/api/access.h"
#include "services/daemon/api/documents/changes.h"
#include "services/daemon/api/documents/service_request.h"
#include "services/daemon/api/routes/loaded_images.h"
#include "services/daemon/api/routes/registries.h"
#include "services/daemon/api/routes/services.h"
#include "services/daemon/api/views.h"
#include "services/shared/images/image_digests.h"
#include "services/shared/specs/service_spec.h"

namespace es::daemon::api {

namespace {

using planner::ReleaseInputs;

planner::LoadedName describe_loaded_name(const Call& call, const std::string& name) {
  planner::LoadedName out;
  if (const auto own = find_own_image(call, name)) out.own_digest = own->digest;
  const auto found = find_loaded_image(call, name);
  out.is_loaded = !found.ok() || found->has_value();
  const std::optional<ports::RegistryEntry> entry = found.ok() ? *found : std::nullopt;
  if (!entry) return out;
  out.build = find_build(call, name);
  out.platforms = entry->platforms;
  out.origin = loaded_image_origin(call, name).value_or("");
  if (entry->platforms.size() < 2) return out;
  for (const ports::Image& image : call.storage.images().list()) {
    if (images::is_known_by(image, entry->digest)) out.part_digests.push_back(image.id);
  }
  return out;
}

Result<RegistryLogin> login_for(const Labels& logins, const std::string& image) {
  return decode_login(label_value(logins, std::string(cut_at(image, '@').first).c_str()), image);
}

// Adds what this node knows of the chosen images, and the warnings that `service create` has, too.
Status complete_services(const Call& call, const Labels& logins, ReleaseInputs& inputs) {
  if (call.cluster.tables() == nullptr) return check_manager({}).error();
  for (auto& [name, stack] : inputs.order.stacks) {
    for (StackService& one : stack.services) {
      const state::Ref<Service> existing = call.cluster.tables()->service_by_name(one.name());
      const ServiceSpec* const previous = existing ? &existing->spec : nullptr;
      complete_service_spec(call.storage.images(), previous, one.spec);
      Result<RegistryLogin> login = login_for(logins, one.container().image);
      if (!login.ok()) return prefixed(one.location, login.error());
      one.own_container().login = std::move(*login);
      for (const std::string& warning : warnings_of(call, one.unknown_fields, previous, one.spec))
        inputs.warnings.push_back(one.location + warning);
    }
  }
  return {};
}

void start_lookup(const CallPtr& call, const ReleaseInputs& inputs, const std::string& image,
                  planner::ImageLookup::Kind kind, RegistryLogin login,
                  Done<ports::RegistryEntry> done) {
  using enum planner::ImageLookup::Kind;
  if (kind == kAnywhere) return look_up_image(call, image, std::move(login), std::move(done));
  ports::PullRequest request{image, std::move(login), call->host.board().platform};
  if (const auto& build = inputs.loaded_as(image).build; build && kind == kRival) {
    const std::optional<ports::Image> here = call->storage.images().find(build->digest);
    request.loaded_id = here ? here->id : build->digest;
    if (here) request.platform = here->platform;
  }
  ask_registry(call, std::move(request), std::move(done));
}

Result<planner::LookupAnswer> answer_of(const Result<ports::RegistryEntry>& entry) {
  if (!entry.ok()) return entry.error();
  return planner::LookupAnswer{entry->digest, entry->platforms, entry->loaded};
}

}  // namespace

void gather_inputs(const CallPtr& call, schema::ReleaseRequest request,
                   std::function<void(const std::shared_ptr<ReleaseInputs>&)> done) {
  const auto inputs = std::make_shared<ReleaseInputs>();
  inputs->order = {
      std::move(request.stacks), request.origin, request.prunes, request.resolve, request.pins,
      request.is_dry_run,        request.spared};
  inputs->node = call->membership.status().node;
  bool has_mounts = false;
  bool has_new_volume = false;
  for (const auto& [name, stack] : inputs->order.stacks) {
    for (const StackVolume& one : stack.volumes)
      has_new_volume = has_new_volume || call->cluster.tables()->copies_named(one.name).empty();
    for (const StackService& one : stack.services) {
      has_mounts = has_mounts || !one.container().mounts.empty();
      std::vector<std::string> names = one.built_images.value_or(std::vector<std::string>());
      names.push_back(one.container().image);
      for (const std::string& image : names) {
        if (!inputs->loaded.contains(image))
          inputs->loaded[image] = describe_loaded_name(*call, image);
      }
    }
  }
  ES_REPLY_TRY(const planner::ImageLookups lookups, call,
               planner::choose_images(*call->cluster.tables(), *inputs));
  const bool needs_readings = has_new_volume || (has_mounts && request.is_dry_run) ||
                              std::ranges::any_of(inputs->images.pin_rules, [](const auto& one) {
                                return one.second == PinRule::kIfAlike;
                              });
  const auto outcome = std::make_shared<Status>();
  const auto left = std::make_shared<size_t>(lookups.size() + 1 + (needs_readings ? 1 : 0));
  const auto finish_one = [call, inputs, done = std::move(done), outcome, left,
                           logins = request.logins] {
    if (--*left > 0) return;
    if (outcome->ok()) *outcome = complete_services(*call, logins, *inputs);
    outcome->ok() ? done(inputs) : call->fail(outcome->error());
  };
  for (const auto& lookup : lookups) {
    ES_REPLY_TRY(RegistryLogin login, call, login_for(request.logins, lookup.first));
    start_lookup(call, *inputs, lookup.first, lookup.second.kind, std::move(login),
                 [inputs, lookup, outcome, finish_one](const Result<ports::RegistryEntry>& entry) {
                   if (outcome->ok())
                     *outcome = use_lookup(lookup.first, lookup.second, answer_of(entry), *inputs);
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

planner::PlanTools plan_tools() {
  return {[](std::string_view content) { return layers::digest_of(content); },
          [](const ServiceSpec& before, const ServiceSpec& after) {
            return changes_between(specs::write_service_spec(before),
                                   specs::write_service_spec(after));
          }};
}

}  // namespace es::daemon::api
