// /edgeswarm/v1/stacks: the releases of a stack (docs/decisions/0063).

#include <algorithm>

#include "core/base/amount.h"
#include "core/model/task_volumes.h"
#include "core/orchestrator/commands/release_commands.h"
#include "core/orchestrator/deploy_outcome.h"
#include "core/state/image_catalog.h"
#include "services/api/documents/documents.h"
#include "services/api/routes/routes.h"
#include "services/api/routes/services.h"
#include "services/json/lenient.h"
#include "services/json/write.h"
#include "services/schema/stack.h"

namespace es::api {

namespace {

std::vector<std::string> missing_parts(const state::Draft& state, const StackRelease& release) {
  std::vector<std::string> missing;
  const state::ImageCatalog catalog(state.base());
  for (const std::string& image : release.loaded_images) {
    if (catalog.platforms_of(ImagePin::parse(image).digest).empty())
      missing.push_back("image " + image);
  }
  for (const ServiceSpec& spec : release.services) {
    for (const FileUse& use : files_of(spec.task->container)) {
      if (!state.find<StoredFile>(use.id)) missing.push_back(file_title(use.kind, use.name));
    }
    for (const NetworkAttachmentConfig& network : spec.task->networks) {
      if (const auto id = NetworkId::parse(network.target); id && !state.find<Network>(*id))
        missing.push_back("a network of service " + spec.name);
    }
  }
  return missing;
}

// Only the tasks show whether the image declares a volume.
bool may_have_data(const state::Draft& state, const ServiceSpec& spec) {
  if (may_be_stateful(*spec.task)) return true;
  const state::Ref<Service> service = state.service_by_name(spec.name);
  return service && std::ranges::any_of(state.tasks_of_service(service->id),
                                        [](const auto& task) { return is_stateful(*task); });
}

void list_releases(const CallPtr& call) {
  const state::Draft state(*call->cluster.tables());
  const auto releases = orchestrator::releases_of(state, call->argument(0));
  std::vector<schema::Release> list;
  for (const state::Ref<StackRelease>& one : releases) {
    list.push_back({one->number,
                    one->meta.created_at,
                    one == releases.back()
                        ? orchestrator::outcome_of(state, *one, call->system.now())
                        : one->outcome,
                    one->restored_number,
                    {},
                    missing_parts(state, *one),
                    {}});
    for (const ServiceSpec& spec : one->services) {
      list.back().images[spec.name] = spec.task->container.image;
      if (may_have_data(state, spec)) list.back().stateful.push_back(spec.name);
    }
  }
  call->reply(json::write(list));
}

void show_release(const CallPtr& call) {
  const state::Draft state(*call->cluster.tables());
  for (const auto& release : orchestrator::releases_of(state, call->argument(0))) {
    if (std::to_string(release->number) != call->argument(1)) continue;
    Json specs = Json::array();
    for (const ServiceSpec& spec : release->services) {
      Service service;
      service.spec = spec;
      specs.push_back(service_document(service)["Spec"]);
    }
    return call->reply(specs);
  }
  call->fail(not_found("stack " + call->argument(0) + " has no such release"));
}

// ?restored= is the number of the release that a rollback returns to.
void record_release(const CallPtr& call) {
  ES_REPLY_TRY(const Json body, call, call->body());
  orchestrator::RecordRelease command{
      call->argument(0), {}, parse_count(call->query("restored")).value_or(0)};
  for (const Json& one : body) {
    json::UnknownNames unknown;
    const auto existing = call->cluster.tables()->service_by_name(json::text_at(one, "/Name"));
    ES_REPLY_TRY(ServiceSpec spec, call, read_requested_spec(*call, one, existing.get(), unknown));
    if (const Status valid = orchestrator::validate(spec); !valid.ok())
      return call->fail(valid.error());
    command.services.push_back(std::move(spec));
  }
  call->cluster.submit(std::move(command),
                       Call::then<orchestrator::CommandResult>(call, [call](const auto& result) {
                         call->reply({{"ID", result.id}}, 201);
                       }));
}

constexpr std::array kStackRoutes{
    Route{"GET", "/edgeswarm/v1/stacks/{}/releases", Access::kLinearizable, list_releases},
    Route{"POST", "/edgeswarm/v1/stacks/{}/releases", Access::kLinearizable, record_release},
    Route{"GET", "/edgeswarm/v1/stacks/{}/releases/{}", Access::kLinearizable, show_release},
};

}  // namespace

std::span<const Route> stack_routes() { return kStackRoutes; }

}  // namespace es::api
