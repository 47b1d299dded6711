#include "services/shared/specs/stack_form.h"

#include <optional>
#include <utility>

#include "services/shared/json/lenient.h"
#include "services/shared/json/read.h"
#include "services/shared/json/write.h"
#include "services/shared/specs/file_spec.h"
#include "services/shared/specs/network_spec.h"
#include "services/shared/specs/service_spec.h"

namespace es::specs {

namespace {

using json::Json;

// Each of these structs has the members that an object of Docker's API gets in a stack.
struct AddedToService {
  std::optional<std::vector<std::string>> built_images;
  bool pulls_always = false;
  bool spreads = false;

  static constexpr auto kFields = field_list(field(1, "BuiltImages", &AddedToService::built_images),
                                             field(2, "PullsAlways", &AddedToService::pulls_always),
                                             field(3, "Spreads", &AddedToService::spreads));
};

struct AddedToMount {
  bool is_relative = false;

  static constexpr auto kFields = field_list(field(1, "Relative", &AddedToMount::is_relative));
};

struct AddedToFile {
  std::string digest;

  static constexpr auto kFields = field_list(field(1, "Digest", &AddedToFile::digest));
};

struct AddedToVolume {
  std::vector<std::string> docker_names;

  static constexpr auto kFields = field_list(field(1, "DockerNames", &AddedToVolume::docker_names));
};

// The member of such a setting is absent unless the file has chosen it.
struct ChosenSetting {
  const char* config;
  const char* member;
  bool StackService::* is_set;
};
constexpr ChosenSetting kChosenSettings[] = {
    {"UpdateConfig", "Order", &StackService::sets_update_order},
    {"UpdateConfig", "FailureAction", &StackService::sets_failure_action},
    {"RollbackConfig", "Order", &StackService::sets_rollback_order}};

// Reads the members of Added, and removes them from `object`.
template <class Added>
Result<Added> take_added(Json& object) {
  ES_TRY(Added added, json::read_known<Added>(object));
  if (object.is_object())
    Added::kFields.for_each([&](const auto& one) { object.erase(std::string(one.name)); });
  return added;
}

Json& mounts_in(Json& spec) { return spec["TaskTemplate"]["ContainerSpec"]["Mounts"]; }

Json write_stack_service(const StackService& service) {
  Json spec = write_service_spec(service.spec);
  spec.update(
      json::write(AddedToService{service.built_images, service.pulls_always, service.spreads}));
  const std::vector<Mount>& mounts = service.container().mounts;
  for (size_t i = 0; i < mounts.size(); ++i)
    mounts_in(spec)[i].update(json::write(AddedToMount{service.is_relative(mounts[i])}));
  for (const ChosenSetting& one : kChosenSettings) {
    if (!(service.*one.is_set) && spec.contains(one.config)) spec[one.config].erase(one.member);
  }
  // A manager of an earlier version would keep what a port had before, if these were absent.
  for (size_t i = 0; service.spec.endpoint && i < service.spec.endpoint->ports.size(); ++i) {
    const PublishedPort& port = service.spec.endpoint->ports[i];
    spec["EndpointSpec"]["Ports"][i].update(
        Json{{"Address", port.address}, {"KeepSource", port.keeps_source}});
  }
  return spec;
}

Result<StackService> read_stack_service(StackObject& object) {
  ES_TRY(AddedToService added, take_added<AddedToService>(object.spec));
  StackService service{
      object.location, {}, std::move(added.built_images), added.pulls_always, added.spreads};
  if (json::value_at(object.spec, "/TaskTemplate/ContainerSpec/Mounts").is_array()) {
    for (Json& mount : mounts_in(object.spec)) {
      ES_TRY(const AddedToMount mark, take_added<AddedToMount>(mount));
      if (mark.is_relative) service.relative_targets.push_back(json::text_at(mount, "/Target"));
    }
  }
  ES_TRY(service.spec, read_service_spec(object.spec, service.unknown_fields));
  for (const ChosenSetting& one : kChosenSettings)
    service.*one.is_set =
        !json::text_of(json::member(json::member(object.spec, one.config), one.member)).empty();
  return service;
}

Status add_stack_object(StackObject& one, Stack& stack) {
  const bool is_external = one.spec.is_null();
  if (one.kind == "service") {
    ES_TRY(stack.services.emplace_back(), read_stack_service(one));
  } else if (one.kind == "volume") {
    ES_TRY(AddedToVolume added, take_added<AddedToVolume>(one.spec));
    stack.volumes.push_back({one.name, one.location, is_external, std::move(added.docker_names)});
  } else if (one.kind == "network") {
    stack.networks.push_back({one.name, one.location});
    if (is_external) return {};
    json::UnknownNames unknown;
    ES_TRY(stack.networks.back().spec, read_network_spec(one.spec, unknown));
  } else if (FileKind kind{}; from_string(one.kind, kind)) {
    ES_TRY(AddedToFile added, take_added<AddedToFile>(one.spec));
    stack.files.push_back({kind, one.name, one.location, {}, std::move(added.digest)});
    if (is_external) return {};
    ES_TRY(stack.files.back().spec, read_file_spec(one.spec, kind));
  } else {
    return invalid("a stack has no objects of this kind");
  }
  return {};
}

}  // namespace

std::vector<StackObject> objects_of(const Stack& stack) {
  std::vector<StackObject> objects;
  objects.reserve(stack.networks.size() + stack.volumes.size() + stack.files.size() +
                  stack.services.size());
  for (const StackNetwork& one : stack.networks)
    objects.push_back(
        {"network", one.name, one.location, one.spec ? write_network_spec(*one.spec) : Json()});
  for (const StackVolume& one : stack.volumes)
    objects.push_back({"volume", one.name, one.location,
                       one.is_external ? Json() : json::write(AddedToVolume{one.docker_names})});
  for (const StackFile& one : stack.files) {
    objects.push_back({std::string(to_string(one.kind)), one.name, one.location,
                       one.spec ? write_file_spec(*one.spec) : Json()});
    if (one.spec) objects.back().spec.update(json::write(AddedToFile{one.digest}));
  }
  for (const StackService& one : stack.services)
    objects.push_back({"service", one.name(), one.location, write_stack_service(one)});
  return objects;
}

Result<Stack> stack_of(std::vector<StackObject> objects) {
  Stack stack;
  for (StackObject& one : objects) {
    if (const Status added = add_stack_object(one, stack); !added.ok())
      return prefixed(one.location, added.error());
  }
  return stack;
}

}  // namespace es::specs
