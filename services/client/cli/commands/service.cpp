// The commands that create, change and remove services.

#include "core/base/printable.h"
#include "core/base/utf8.h"
#include "services/client/cli/args/common_flags.h"
#include "services/client/cli/args/project_names.h"
#include "services/client/cli/args/spec_edits.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/for_each_name.h"
#include "services/client/cli/format/object_list.h"
#include "services/client/console/document.h"
#include "services/client/engine/change.h"
#include "services/client/engine/engine_client.h"
#include "services/client/engine/registry_auth.h"
#include "services/client/progress/wait.h"
#include "services/client/spec/values.h"
#include "services/shared/json/json.h"

namespace es::client::cli {

namespace {

// `words` are the image and its arguments.
Result<Json> make_spec(const SpecEdits& edits, const std::vector<std::string>& words) {
  Json spec = edits.initial_spec();
  if (!spec.contains("Labels")) spec["Labels"] = Json::object();
  // Like Docker's client. The daemon then names the endpoint mode, which Traefik needs.
  if (!spec.contains("EndpointSpec")) spec["EndpointSpec"] = Json::object();
  if (!spec.contains("Mode")) spec["Mode"] = Json{{"Replicated", Json::object()}};
  Json& container = spec["TaskTemplate"]["ContainerSpec"];
  const auto image = parse_image(words.front());
  if (!image.ok())
    return invalid("IMAGE: \"" + shortened(words.front()) + "\": " + image.error().message);
  container["Image"] = *image;
  if (words.size() > 1)
    container["Args"] = std::vector<std::string>(words.begin() + 1, words.end());
  return spec;
}

struct ScaleRequest {
  std::string service;
  uint64_t replicas = 0;
};

// As in Docker, the number sets the replicas of a service, or the completions of a job.
Status set_replicas(Json& service, const ScaleRequest& request) {
  Json& mode = service["Spec"]["Mode"];
  if (mode.contains("Replicated"))
    mode["Replicated"]["Replicas"] = request.replicas;
  else if (mode.contains("ReplicatedJob"))
    mode["ReplicatedJob"]["TotalCompletions"] = request.replicas;
  else
    return invalid(request.service +
                   ": scale can only be used with replicated or replicated-job mode");
  return {};
}

Result<std::vector<ScaleRequest>> parse_scale_requests(const std::vector<std::string>& words) {
  std::vector<ScaleRequest> requests;
  for (const std::string& word : words) {
    const KeyValue pair = split_key_value(word);
    if (pair.key.empty() || !pair.has_value)
      return invalid("\"" + word + "\": must be SERVICE=REPLICAS");
    const auto count = parse_count(pair.value);
    if (!count.ok()) return invalid("\"" + word + "\": REPLICAS " + count.error().message);
    requests.push_back({pair.key, *count});
  }
  return requests;
}

// Returns the names of the services whose tasks still move, as "a, b". Empty `id`: of all services.
Result<std::string> rebalancing_services(EngineClient& engine, const std::string& id) {
  const std::string filters = id.empty() ? "" : filters_document({"id=" + id});
  std::string names;
  ES_CHECK(engine.for_each("/services" + query({{"filters", filters}}), [&](const Json& service) {
    if (flag_at(service, "/Rebalancing"))
      names += (names.empty() ? "" : ", ") + text_at(service, "/Spec/Name");
    return Status();
  }));
  return names;
}

// Ends a command that changed a service: prints the warnings and `name`, and waits for convergence
// unless --detach is set. Errors: those of wait_until_converged().
Status finish_change(Call& call, EngineClient& engine, const std::string& name,
                     const UpdateResult& changed, const WaitOptions& options) {
  print_warnings(call.console, changed);
  call.console.out(name + "\n");
  return options.detach ? Status()
                        : wait_until_converged(call.console, engine, changed.id, options.quiet);
}

void declare_image_options(Syntax& syntax, ImageOptions& to) {
  syntax.flag(to.with_registry_auth, "with-registry-auth",
              "Send registry credentials to the nodes that run the tasks");
  syntax.flag(to.no_resolve, "no-resolve-image",
              "Do not query the registry for the image's digest and platforms");
}

}  // namespace

Result<int> service_create(Call& call) {
  SpecEdits edits;
  WaitOptions options;
  ImageOptions image;
  Syntax syntax(call, {"service create --mode global --network host busybox httpd -f",
                       "service create --replicas 3 --network host --limit-memory 128m app",
                       "service create --network host --constraint node.role==worker agent",
                       "service create --network host --mount type=tmpfs,target=/tmp app"});
  edits.declare_create(syntax);
  options.declare(syntax);
  declare_image_options(syntax, image);
  auto& words = syntax.arguments(1, SIZE_MAX);
  syntax.stop_at_first_argument();
  if (const auto code = syntax.parse()) return *code;

  auto spec = make_spec(edits, words);
  if (!spec.ok()) return syntax.usage_error(spec.error().message);

  EngineClient engine(call.endpoint);
  engine.set_flag_lookup([&edits](const std::string& pointer) { return edits.flag_of(pointer); });
  image.apply(call.console, engine, *spec);
  ES_TRY(const Json response, engine.post("/services/create", *spec));
  const std::string id = text_at(response, "/ID");
  ES_CHECK(finish_change(call, engine, id, parse_update_result(response, id), options));
  return kExitSuccess;
}

Result<int> service_update(Call& call) {
  SpecEdits edits;
  WaitOptions options;
  bool roll_back = false;
  ImageOptions image;
  Syntax syntax(call, {"service update --image app:2 app",
                       "service update --env-add LEVEL=debug --env-rm TRACE app",
                       "service update --constraint-add node.labels.rack==kitchen app",
                       "service update --force app"});
  edits.declare_update(syntax);
  options.declare(syntax);
  syntax.flag(roll_back, "rollback", "Revert the service to its previous specification");
  declare_image_options(syntax, image);
  auto& names = syntax.arguments(1, 1);
  if (const auto code = syntax.parse()) return *code;
  if (roll_back && !edits.empty())
    return syntax.usage_error(
        "--rollback restores the whole previous specification; "
        "it cannot be combined with other changes");

  EngineClient engine(call.endpoint);
  engine.set_flag_lookup([&edits](const std::string& pointer) { return edits.flag_of(pointer); });
  for (std::string* network : edits.values_of("--network-rm")) {
    ES_TRY(*network, network_name(engine, *network));
  }
  image.no_resolve = image.no_resolve || edits.values_of("--image").empty();
  const auto edit = [&](Json& service) -> Status {
    ES_CHECK(use_network_names(engine, service["Spec"]));
    ES_CHECK(edits.apply(service["Spec"]));
    image.apply(call.console, engine, service["Spec"]);
    return {};
  };
  ES_TRY(const UpdateResult changed,
         update_object(engine, "/services/" + path_escape(names.front()), edit,
                       {{"rollback", roll_back ? "previous" : ""}}));
  ES_CHECK(finish_change(call, engine, names.front(), changed, options));
  return kExitSuccess;
}

Result<int> service_scale(Call& call) {
  WaitOptions options;
  Syntax syntax(call, {"service scale web=5", "service scale web=5 db=1"});
  options.declare(syntax);
  auto& words = syntax.arguments(1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;
  const auto requests = parse_scale_requests(words);
  if (!requests.ok()) return syntax.usage_error(requests.error().message);

  EngineClient engine(call.endpoint);
  std::vector<std::string> scaled;
  std::vector<std::string> names;
  for (const ScaleRequest& request : *requests) names.push_back(request.service);
  auto next = requests->begin();  // a name can occur twice
  const int code = for_each_name(call.console, names, [&](const std::string& name) -> Status {
    const ScaleRequest& request = *next++;
    ES_TRY(const UpdateResult changed,
           update_object(engine, "/services/" + path_escape(name),
                         [&](Json& service) { return set_replicas(service, request); }));
    for (const std::string& warning : changed.warnings) call.console.warn(one_line(warning) + "\n");
    call.console.out(name + " scaled to " + std::to_string(request.replicas) + "\n");
    scaled.push_back(changed.id);
    return {};
  });
  for (const std::string& id : scaled) {
    if (!options.detach) ES_CHECK(wait_until_converged(call.console, engine, id, options.quiet));
  }
  return code;
}

Result<int> service_rollback(Call& call) {
  WaitOptions options;
  Syntax syntax(call, {"service rollback web"});
  options.declare(syntax);
  auto& names = syntax.arguments(1, 1);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  const auto no_edit = [](Json&) -> Status { return {}; };
  ES_TRY(const UpdateResult changed,
         update_object(engine, "/services/" + path_escape(names.front()), no_edit,
                       {{"rollback", "previous"}}));
  ES_CHECK(finish_change(call, engine, names.front(), changed, options));
  return kExitSuccess;
}

Result<int> service_rebalance(Call& call) {
  WaitOptions options;
  Syntax syntax(call, {"service rebalance", "service rebalance web"});
  options.declare(syntax);
  auto& names = syntax.arguments(0, 1);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  std::string id;
  if (!names.empty()) {
    ES_TRY(const Json service, engine.get("/services/" + path_escape(names.front())));
    id = text_at(service, "/ID");
  }
  ES_TRY(const Json response,
         engine.post("/edgeswarm/v1/services/" + (names.empty() ? "" : id + "/") + "rebalance"));
  print_warnings(call.console, parse_update_result(response, id));
  if (options.detach) return kExitSuccess;
  std::string shown;
  for (Polling poll; poll.next();) {
    ES_TRY(const std::string moving, rebalancing_services(engine, id));
    if (moving.empty()) break;
    if (moving != shown && !options.quiet)
      call.console.out("Rebalancing " + one_line(moving) + "...\n");
    shown = moving;
  }
  if (!options.quiet) call.console.out("Done: no further move would spread the tasks better.\n");
  return kExitSuccess;
}

Result<int> service_run(Call& call) {
  WaitOptions options;
  Syntax syntax(call, {"service run backup"});
  options.declare(syntax);
  auto& names = syntax.arguments(1, 1);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  const std::string name = expand_service_name(call, names.front());
  ES_CHECK(engine.post("/edgeswarm/v1/services/" + path_escape(name) + "/run"));
  call.console.out(name + "\n");
  if (!options.detach) ES_CHECK(wait_for_run(call.console, engine, name, options.quiet));
  return kExitSuccess;
}

Result<int> service_rm(Call& call) {
  return remove_objects(call, {"service rm web", "service rm web db"}, "/services");
}

}  // namespace es::client::cli
