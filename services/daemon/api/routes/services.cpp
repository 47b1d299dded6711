#include "services/daemon/api/routes/services.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <string>
#include <string_view>

#include "core/model/feature_level.h"
#include "core/planner/references.h"
#include "services/daemon/api/backends.h"
#include "services/daemon/api/documents/documents.h"
#include "services/daemon/api/documents/service_request.h"
#include "services/daemon/api/filters.h"
#include "services/daemon/api/lookup.h"
#include "services/daemon/api/routes/loaded_images.h"
#include "services/daemon/api/routes/registries.h"
#include "services/daemon/api/routes/routes.h"
#include "services/daemon/api/streams/list_response.h"
#include "services/daemon/api/views.h"
#include "services/shared/images/reference.h"
#include "services/shared/json/lenient.h"
#include "services/shared/specs/service_spec.h"

namespace es::daemon::api {

namespace {

using orchestrator::CommandResult;

// There are 64 words of each kind, so that a random byte selects without bias.
constexpr std::array<std::string_view, 64> kFirst{
    "agile",   "amber",   "ample",  "azure",  "bold",   "brave",  "breezy",  "bright",
    "brisk",   "calm",    "candid", "cheery", "clear",  "clever", "coral",   "cosy",
    "crisp",   "curious", "daring", "deft",   "eager",  "early",  "earnest", "fair",
    "fleet",   "fond",    "frank",  "fresh",  "gentle", "glad",   "golden",  "grand",
    "happy",   "hardy",   "honest", "humble", "jolly",  "keen",   "kind",    "lively",
    "loyal",   "lucid",   "mellow", "merry",  "mild",   "neat",   "nimble",  "noble",
    "patient", "plucky",  "polite", "proud",  "quiet",  "ready",  "serene",  "sharp",
    "silver",  "steady",  "sunny",  "swift",  "tidy",   "vivid",  "warm",    "witty"};
constexpr std::array<std::string_view, 64> kSecond{
    "alder",  "aspen",   "badger",  "beaver",  "birch",  "bison",   "bramble", "brook",
    "cedar",  "clover",  "crane",   "cricket", "curlew", "daisy",   "dolphin", "dunlin",
    "eagle",  "elder",   "falcon",  "fern",    "finch",  "fjord",   "fox",     "gannet",
    "gecko",  "glacier", "harbor",  "hare",    "hazel",  "heron",   "ibex",    "iris",
    "island", "jackdaw", "juniper", "kestrel", "lagoon", "larch",   "lark",    "linnet",
    "lynx",   "maple",   "marten",  "meadow",  "moor",   "newt",    "oak",     "orca",
    "osprey", "otter",   "pine",    "plover",  "puffin", "raven",   "reed",    "river",
    "robin",  "rowan",   "seal",    "sparrow", "swift",  "thistle", "willow",  "wren"};

// Returns a name that no service in the tables has. Adds a number if necessary.
std::string make_service_name(const Backends& backends) {
  const std::string bytes = backends.system.random_bytes(2);
  const auto index = [&](size_t i) { return static_cast<uint8_t>(bytes.at(i)) % 64; };
  const std::string base = std::string(kFirst[index(0)]) + "_" + std::string(kSecond[index(1)]);
  std::string name = base;
  for (int number = 2; backends.cluster.tables()->service_by_name(name); ++number)
    name = base + std::to_string(number);
  return name;
}

std::string_view mode_name(const ServiceMode& mode) {
  if (mode.global) return "global";
  if (mode.replicated_job) return "replicated-job";
  if (mode.global_job) return "global-job";
  return "replicated";
}

bool passes_filters(const Filters& filters, const Service& service) {
  return filters.matches_prefix("id", service.id.to_string()) &&
         filters.matches_prefix("name", service.spec.name) &&
         filters.matches_labels("label", service.spec.labels) &&
         filters.matches_exactly("mode", mode_name(service.spec.mode)) &&
         filters.matches_exactly("runtime", "container");
}

void list_services(const CallPtr& call) {
  ES_REPLY_TRY(const Filters filters, call,
               Filters::parse(call->query("filters"), {"id", "name", "label", "mode", "runtime"}));
  std::vector<std::pair<state::Ref<Service>, Json>> rows;  // the status is null unless requested
  for (const auto& [id, service] : call->cluster.tables()->rows<Service>()) {
    if (!passes_filters(filters, *service)) continue;
    rows.push_back({service, call->flag("status") ? service_status(*call, *service) : Json()});
  }
  const size_t count = rows.size();
  reply_list(call, count, [rows = std::move(rows)](size_t index) {
    const auto& [service, status] = rows[index];
    Json document = service_document(*service);
    if (!status.is_null()) document["ServiceStatus"] = status;
    return document;
  });
}

void inspect_service(const CallPtr& call) {
  ES_REPLY_TRY(const auto service, call, find_service(*call->cluster.tables(), call->argument(0)));
  call->reply(call->flag("insertDefaults") ? service_document_with_defaults(*service)
                                           : service_document(*service));
}

Json warnings_document(std::vector<std::string> warnings, const CommandResult& result) {
  warnings.insert(warnings.end(), result.warnings.begin(), result.warnings.end());
  return warnings.empty() ? Json() : Json(warnings);
}

bool awaits_pin(const Call& call, const ServiceSpec& spec) {
  const auto image = images::familiar_reference(spec.task->container.image);
  return image.ok() && call.failed_lookups.forget(*image) &&
         call.cluster.tables()->feature_level() >= kSlotVersionLevel;
}

// Docker's clients do not know these settings of ports, and leave them out when they send a changed
// specification back. A port that was open for some addresses only must not open for all.
void keep_port_settings(const ServiceSpec& before, const Json& body, ServiceSpec& spec) {
  const Json* const endpoint = json::find_member(body, "EndpointSpec");
  const Json* const sent = endpoint != nullptr ? json::find_member(*endpoint, "Ports") : nullptr;
  if (sent == nullptr || !before.endpoint || !spec.endpoint ||
      sent->size() != spec.endpoint->ports.size())
    return;
  for (size_t i = 0; i < spec.endpoint->ports.size(); ++i) {
    PublishedPort& port = spec.endpoint->ports[i];
    const auto known = std::ranges::find_if(before.endpoint->ports, [&](const PublishedPort& one) {
      return key_of(one) == key_of(port) && (port.published != 0 || one.target == port.target);
    });
    if (known == before.endpoint->ports.end()) continue;
    if (json::find_member((*sent)[i], "Address") == nullptr) port.address = known->address;
    if (json::find_member((*sent)[i], "KeepSource") == nullptr)
      port.keeps_source = known->keeps_source;
  }
}

// Completes the specification as the cluster would store it. `existing` is null for a new service.
Result<ServiceSpec> read_requested_spec(const Call& call, const Json& body, const Service* existing,
                                        json::UnknownNames& unknown) {
  ES_TRY(ServiceSpec spec, specs::read_service_spec(body, unknown));
  complete_service_spec(call.storage.images(), existing != nullptr ? &existing->spec : nullptr,
                        spec);
  if (existing != nullptr) keep_port_settings(existing->spec, body, spec);
  ES_CHECK(planner::resolve_references(state::Draft(*call.cluster.tables()), spec));
  return spec;
}

void create_service(const CallPtr& call) {
  ES_REPLY_TRY(const Json body, call, call->body());
  json::UnknownNames unknown;
  ES_REPLY_TRY(ServiceSpec spec, call, read_requested_spec(*call, body, nullptr, unknown));
  ES_REPLY_TRY(spec.task.own().container.login, call, login_of(*call, spec.task->container.image));
  if (spec.name.empty()) spec.name = make_service_name(*call);
  // The leader validates it, too. This avoids sending an invalid command through the cluster.
  ES_REPLY_CHECK(call, orchestrator::validate(spec));
  auto warnings = warnings_of(*call, unknown, nullptr, spec);
  const bool awaits = awaits_pin(*call, spec);
  submit_then(call, orchestrator::CreateService{std::move(spec), awaits},
              [call, warnings = std::move(warnings)](const CommandResult& result) {
                call->reply({{"ID", result.id}, {"Warnings", warnings_document(warnings, result)}},
                            201);
              });
}

// Clients never see the login, so a service keeps its own unless they send another one.
Result<RegistryLogin> next_login(const Call& call, const Service& service,
                                 const ServiceSpec& spec) {
  ES_TRY(RegistryLogin sent, login_of(call, spec.task->container.image));
  if (!sent.empty()) return sent;
  const bool takes_previous =
      call.query("registryAuthFrom") == "previous-spec" && service.previous_spec;
  return (takes_previous ? *service.previous_spec : service.spec).task->container.login;
}

void update_service(const CallPtr& call) {
  ES_REPLY_TRY(const Version version, call, call->version("service"));
  const std::string_view rollback = call->query("rollback");
  const bool rolls_back = rollback == "previous";
  // docker CLI 29 sends "none" where older ones send nothing.
  if (!rolls_back && !rollback.empty() && rollback != "none") {
    return call->fail(
        invalid("unrecognized rollback option " + std::string(rollback.substr(0, 32))));
  }
  ES_REPLY_TRY(const Json body, call, call->body());
  json::UnknownNames unknown;
  ES_REPLY_TRY(const auto service, call, find_service(*call->cluster.tables(), call->argument(0)));
  ES_REPLY_TRY(ServiceSpec spec, call, read_requested_spec(*call, body, service.get(), unknown));
  ES_REPLY_TRY(spec.task.own().container.login, call, next_login(*call, *service, spec));
  ES_REPLY_CHECK(call, rolls_back ? Status() : orchestrator::validate(spec));
  auto warnings = warnings_of(*call, unknown, &service->spec, spec);
  const bool awaits = !rolls_back && awaits_pin(*call, spec);
  submit_then(
      call, orchestrator::UpdateService{service->id, version, std::move(spec), rolls_back, awaits},
      [call, warnings = std::move(warnings)](const CommandResult& result) {
        call->reply({{"Warnings", warnings_document(warnings, result)}});
      });
}

void remove_service(const CallPtr& call) {
  ES_REPLY_TRY(const auto service, call, find_service(*call->cluster.tables(), call->argument(0)));
  submit_for_status(call, orchestrator::RemoveService{service->id});
}

constexpr std::array kServiceRoutes{
    Route{"GET", "/services", Access::kLinearizable, list_services},
    Route{"POST", "/services/create", Access::kManager, create_service},
    Route{"GET", "/services/{}", Access::kLinearizable, inspect_service},
    Route{"POST", "/services/{}/update", Access::kLinearizable, update_service},
    Route{"DELETE", "/services/{}", Access::kLinearizable, remove_service},
};

}  // namespace

std::span<const Route> service_routes() { return kServiceRoutes; }

std::vector<std::string> warnings_of(const Call& call, const json::UnknownNames& unknown,
                                     const ServiceSpec* previous, const ServiceSpec& spec) {
  std::vector<std::string> warnings;
  for (const std::string& name : unknown)
    warnings.push_back("the unknown field \"" + name + "\" is ignored");
  std::ranges::move(setting_warnings(previous, spec), std::back_inserter(warnings));
  if (auto warning = loaded_image_warning(call, spec.task->container.image))
    warnings.push_back(std::move(*warning));
  return warnings;
}

}  // namespace es::daemon::api
