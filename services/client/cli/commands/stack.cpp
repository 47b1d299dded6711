// The commands for stacks.

#include <set>
#include "core/base/printable.h"
#include "core/base/text.h"
#include "core/model/task_settings.h"
#include "services/client/cli/args/common_flags.h"
#include "services/client/cli/args/project_names.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/for_each_name.h"
#include "services/client/cli/format/object_list.h"
#include "services/client/cli/format/task_listing.h"
#include "services/client/cli/onboard.h"
#include "services/client/cli/remote/reading_client.h"
#include "services/client/compose/profiles.h"
#include "services/client/console/document.h"
#include "services/client/console/listing.h"
#include "services/client/engine/engine_client.h"
#include "services/client/engine/registry_auth.h"
#include "services/client/progress/release_watch.h"
#include "services/client/progress/wait.h"
#include "services/client/stack/bind_sources.h"
#include "services/client/stack/deployment.h"
#include "services/client/stack/fact_reader.h"
#include "services/client/stack/in_place.h"
#include "services/client/stack/local_engine.h"
#include "services/client/stack/project_check.h"
#include "services/client/stack/run_scope.h"
#include "services/client/stack/stack_objects.h"
#include "services/client/stack/stack_volumes.h"
#include "services/shared/images/reference.h"
#include "services/shared/json/json.h"

namespace es::client::cli {

namespace {

constexpr const char* kNoComposeFile =
    "missing compose file: there is no compose.yaml here; use -c FILE";

struct ProjectOptions {
  std::vector<std::string> files;
  std::vector<std::string> profiles;
  std::vector<std::string> env_files;

  void declare(Syntax& syntax) {
    syntax.texts(files, "c,compose-file", "FILE",
                 "Compose file, or \"-\" for standard input; later files override earlier ones "
                 "(default: COMPOSE_FILE, or compose.yaml)");
    syntax.texts(profiles, "profile", "NAME", "Enable the services of a profile");
    syntax.texts(env_files, "env-file", "FILE",
                 "Read the variables of the compose files from this file (default .env)");
  }

  Result<compose::Project> load(const std::string& name) const {
    ES_TRY(compose::Project project, compose::load_project(files, name, env_files));
    if (!profiles.empty())
      project.variables[compose::kProfilesVariable] = joined_with(profiles, ",");
    return project;
  }
};

struct DeployOptions {
  schema::ReleaseRequest request;
  ShipOptions ship;
  BindOptions binds;
  bool with_registry_auth = false;
  bool is_in_place = false;
  bool adopts = false;
  std::set<std::string> only;  // These services are deployed; empty: all are.

  void declare(Syntax& syntax) {
    syntax.flag(
        ship.builds, "build",
        "Have this machine's Docker or Podman build the images for the nodes, and send them");
    syntax.flag(ship.sends_images, "send-images",
                "Send the other images from there, too, so that the nodes need no registry");
    syntax.flag(adopts, "adopt",
                "Take a stopped project over from this board's Docker Compose; implies --in-place");
    syntax.flag(
        is_in_place, "in-place",
        "Bind the relative paths on this board, instead of copying them; the stack remembers this");
    declare_bind_options(syntax, binds);
    syntax.flag(
        binds.is_forced, "force",
        "Deploy although the stack seems to be another project's, or a mount loses its data");
    syntax.flag(request.prunes, "prune", "Remove services that are no longer in the compose files");
    syntax.flag(with_registry_auth, "with-registry-auth",
                "Send registry credentials to the nodes that run the tasks");
  }
};

// `adopted` gets the volumes that were copied from Docker.
Result<Submission> submit_project(const Call& call, EngineClient& engine, compose::Project& project,
                                  const DeployOptions& options, StackObjects& adopted) {
  const bool is_on_board = call.endpoint.starts_with('/');
  const bool wants_place = options.is_in_place || options.adopts;

  EngineClient early(call.endpoint);  // it may be idle for too long during a build
  const Result<DeployedServices> known =
      is_on_board ? deployed_services(early, project.name) : DeployedServices();
  const DeployedServices deployed = known.ok() ? *known : DeployedServices();
  if (options.adopts && !deployed.empty())
    return precondition("stack " + project.name +
                        " exists; leave out --adopt, or run `edgeswarm stack rm " + project.name +
                        "` first");

  ES_CHECK(choose_place(early, deployed, wants_place, project));
  if (options.binds.replaces_files && !project.in_place_node.empty())
    return invalid(
        "a stack that runs in place has no copies to replace; leave out --replace-files");

  schema::ReleaseRequest request = options.request;
  ES_TRY(ProjectStack planned, plan_with_warnings(call.console, project, options.binds));
  if (!known.ok()) return known.error();  // after the faults of the files
  if (!options.binds.is_forced)
    ES_CHECK(check_same_project(early, project, planned.stack.services));
  if (!options.only.empty()) keep_only(planned, options.only);
  if (request.is_template) make_template(planned.stack.services.front().spec);
  Stack& stack = request.stacks[project.name] = std::move(planned.stack);
  request.spared = project.inactive_services;
  if (!request.prunes) request.spared.clear();
  for (StackService& one : stack.services) {
    if (!deployed.contains(one.name())) continue;
    for (const Mount& mount : deployed.at(one.name()).spec.task->container.mounts) {
      if (mount.source.starts_with(one.name() + kAdoptedVolumeInfix))
        mount_adopted_volume(mount, one);
    }
  }
  const auto binds_directory = [](const StackService& one) {
    return one.container().labels.contains(kCreateHostPathsLabel);
  };
  const bool shares_files = wants_place || (is_on_board && !request.is_dry_run &&
                                            std::ranges::any_of(stack.services, binds_directory));
  if (shares_files && call.onboard != nullptr)
    ES_CHECK(call.onboard->check_compose_stopped(project));
  if (is_on_board && !planned.paths.empty())
    project.notes.emplace_back(
        "The stack gets copies of the relative paths; --in-place would bind them here");
  for (const std::string& note : project.notes) call.console.out(one_line(note) + "\n");
  request.origin = origin_of(project.directory);
  request.origin.project = project.document["name"].text;
  if (options.with_registry_auth) request.logins = logins_for(call.console, stack);
  const bool ships = options.ship.builds || options.ship.sends_images;
  if (ships && request.is_dry_run) {
    call.console.err(
        "A dry run builds and sends no image, so it shows no change that a new one would make.\n");
  } else if (ships) {
    ES_TRY(request.pins,
           ship_images(call.console, call.endpoint, project, stack.services, options.ship));
  }
  if (options.adopts && call.onboard == nullptr) return needs_board("--adopt");
  if (options.adopts)
    ES_CHECK(call.onboard->adopt_project(call.console, call.endpoint, project, request, adopted));
  return submit_release(
      call.console, engine, call.endpoint,
      {std::move(request), {{project.name, std::move(planned.paths)}}, options.binds.is_forced});
}

Error empty_stack(const std::string& name) { return not_found("nothing found in stack: " + name); }

// A board that is down reports no end of its tasks.
Status wait_for_tasks_to_stop(EngineClient& engine, const StackObjects& services) {
  for (bool runs = true; std::exchange(runs, false); sleep_for(milliseconds(150))) {
    std::set<std::string> up;
    ES_CHECK(engine.for_each("/nodes", [&](const Json& node) {
      if (text_at(node, "/Status/State") != "down") up.insert(text_at(node, "/ID"));
      return Status();
    }));
    ES_CHECK(engine.for_each("/tasks", [&](const Json& task) {
      if (!up.contains(text_at(task, "/NodeID"))) return Status();
      for (const auto& [name, id] : services)
        runs = runs ||
               (text_at(task, "/ServiceID") == id && text_at(task, "/Status/State") == "running");
      return Status();
    }));
  }
  return {};
}

Status remove_stack(const Console& console, EngineClient& engine, const std::string& stack,
                    bool waits) {
  ES_TRY(const StackObjects services, objects_in_stack(engine, "service", stack));
  Status status = remove_objects(console, engine, "service", services);
  size_t count = services.size();
  for (const char* kind : {"secret", "config", "network"}) {
    ES_TRY(const StackObjects objects, objects_in_stack(engine, kind, stack));
    count += objects.size();
    if (Status removed = remove_objects(console, engine, kind, objects); status.ok())
      status = std::move(removed);
  }
  if (count == 0) console.err(one_line(empty_stack(stack).message) + "\n");
  return status.ok() && waits ? wait_for_tasks_to_stop(engine, services) : status;
}

}  // namespace

Result<int> stack_deploy(Call& call) {
  ProjectOptions source;
  DeployOptions options;
  schema::ReleaseRequest& request = options.request;
  std::string resolve;
  bool pulls = false;

  ReleaseWatch wait;
  bool detaches = false;

  Syntax syntax(call, {"stack deploy", "stack deploy --build", "stack deploy -c compose.yaml shop",
                       "stack deploy -c base.yaml -c field.yaml --with-registry-auth shop"});
  source.declare(syntax);
  options.declare(syntax);
  syntax.flag(pulls, "pull", "Take the newest image of each name from its registry");
  syntax.text(resolve, "resolve-image", "WHEN",
              "When to resolve image digests: always, changed or never (default changed)");
  syntax.hide("resolve-image");
  syntax.flag(detaches, "d,detach", "Do not wait for the release");
  syntax.value("wait-timeout", "DURATION",
               "Stop waiting if no service makes progress for this long (default 10m)",
               [&](const std::string& text) -> Status {
                 ES_TRY(wait.timeout, parse_duration(text));
                 return wait.timeout.ns > 0 ? Status() : invalid("must be more than 0s");
               });
  syntax.flag(request.is_dry_run, "dry-run", "Show what would change, and change nothing");
  syntax.flag(wait.quiet, "q,quiet", "Do not show progress");
  auto& names = syntax.arguments(0, 1);
  if (const auto code = syntax.parse()) return *code;
  if (resolve.empty()) resolve = pulls ? "always" : "changed";
  if (pulls && resolve != "always")
    return syntax.usage_error("--pull means --resolve-image always; use only one of them");
  if (!from_string(resolve, request.resolve) || request.resolve == ResolveImage::kLoaded)
    return syntax.usage_error("--resolve-image: must be always, changed or never");

  ES_TRY(compose::Project project, source.load(names.empty() ? "" : names[0]));
  if (!project.document) return syntax.usage_error(kNoComposeFile);
  if (project.name.empty())
    return syntax.usage_error("missing STACK, and the compose file has no key name");
  if ((options.is_in_place || options.adopts) && !call.endpoint.starts_with('/'))
    return syntax.usage_error(
        "--in-place and --adopt work only on the board that has the project, which must be a "
        "manager");
  EngineClient engine(call.endpoint);
  StackObjects adopted;
  Result<Submission> submitted = submit_project(call, engine, project, options, adopted);
  // The release may have begun if the connection has failed.
  if (!submitted.ok() && submitted.error().code != Errc::kUnavailable)
    static_cast<void>(remove_objects(call.console, engine, "volume", adopted));
  if (!submitted.ok()) return submitted.error();
  // A deploy that is refused leaves Docker's containers as they were.
  const Status retired = options.adopts && !request.is_dry_run
                             ? call.onboard->retire_containers(call.console, project)
                             : Status();
  if (!retired.ok()) return prefixed("the release goes on, but ", retired.error());
  wait.stack = project.name;
  if (detaches || request.is_dry_run) return kExitSuccess;
  wait.request_id = submitted->request_id;
  ES_CHECK(watch_release(call.console, engine, wait));
  // A container may have changed a file until it has stopped.
  for (const Merge& merge : submitted->merges) {
    if (const Status merged = recheck_merge(call.console, engine, merge); !merged.ok())
      return prefixed("the stack runs, but ", merged.error());
  }
  return kExitSuccess;
}

Result<std::string> deploy_for_run(const Call& call, const std::string& service) {
  Result<compose::Project> project = ProjectOptions().load("");
  if (!project.ok() || project->name.empty()) return std::string();
  const std::string prefix = project->name + "_";
  const compose::Value* defined = project->document["services"].find(service);
  if (defined == nullptr && service.starts_with(prefix))
    defined = project->document["services"].find(service.substr(prefix.size()));
  if (defined == nullptr) return std::string();
  const std::string name = prefix + defined->key;
  EngineClient engine(call.endpoint);
  ES_TRY(const DeployedServices deployed, deployed_services(engine, project->name));
  if (deployed.contains(name) || engine.get("/services/" + path_escape(service)).ok())
    return std::string();
  for (const compose::Value& profile : (*defined)["profiles"].children)
    project->variables[compose::kProfilesVariable] += "," + profile.text;

  Console console = call.console;
  console.out = console.err;  // Standard output belongs to the command.
  const Call aside{call.command, {}, console, call.endpoint, call.daemon,
                   nullptr,      {}, {},      call.onboard};
  DeployOptions options;
  // Planning changes a project, so each request gets a copy.
  const auto submit = [&] {
    StackObjects adopted;
    compose::Project copy = *project;
    return submit_project(aside, engine, copy, options, adopted);
  };
  compose::Project surveyed = *project;
  ES_TRY(const Stack stack, compose::plan_stack(surveyed));
  // A deployed dependency stays as it is, because the files may have a version that was rolled back.
  for (const std::string& other : prerequisites_of(stack, name)) {
    if (!deployed.contains(other) &&
        std::ranges::contains(stack.services, other, &StackService::name))
      options.only.insert(other);
  }
  if (!options.only.empty()) {
    ES_TRY(const Submission submitted, submit());
    ReleaseWatch wait;
    wait.stack = project->name;
    wait.request_id = submitted.request_id;
    wait.quiet = true;
    ES_CHECK(watch_release(aside.console, engine, wait));
  }
  options.only = {name};
  options.request.is_template = true;
  ES_CHECK(submit());
  return name;
}

Result<int> stack_config(Call& call) {
  ProjectOptions source;
  Syntax syntax(call, {"stack config -c base.yaml -c field.yaml"});
  source.declare(syntax);
  if (const auto code = syntax.parse()) return *code;

  ES_TRY(compose::Project project, source.load(""));
  if (!project.document) return syntax.usage_error(kNoComposeFile);
  if (project.name.empty()) project.name = "stack";
  // A file that others include may have only networks or volumes.
  const compose::Value& document = project.document;
  if (document.children.empty() || !document["services"].children.empty() || document["jobs"])
    ES_CHECK(plan_with_warnings(call.console, project));
  call.console.out(compose::write_yaml(project.document));
  return kExitSuccess;
}

Result<int> stack_ls(Call& call) {
  std::string format;
  Syntax syntax(call, {"stack ls"});
  declare_format(syntax, format);
  if (const auto code = syntax.parse()) return *code;

  std::map<std::string, int64_t> counts;
  ES_CHECK(reading_client(call).for_each("/services", [&](const Json& service) {
    ++counts[text_at(service, "/Spec/Labels/com.docker.stack.namespace")];
    return Status();
  }));
  counts.erase("");
  Listing listing;
  listing.columns = {{"Name", "NAME"}, {"Services", "SERVICES"}};
  for (const auto& [name, count] : counts) listing.rows.push_back({name, std::to_string(count)});
  ES_CHECK(listing.print(call.console, format));
  return kExitSuccess;
}

Result<int> stack_ps(Call& call) {
  ListOptions options;
  Syntax syntax(call, {"stack ps shop", "stack ps --filter desired-state=running shop"});
  options.declare_for_tasks(syntax);
  auto& names = syntax.arguments(0, 1);
  if (const auto code = syntax.parse()) return *code;
  if (const auto code = default_to_project(syntax, names)) return *code;

  EngineClient engine = reading_client(call);
  ES_TRY(const StackObjects services, objects_in_stack(engine, "service", names[0]));
  if (services.empty()) return empty_stack(names[0]);
  options.filters.push_back(stack_filter(names[0]));
  ES_CHECK(print_tasks(call.console, engine, options));
  return kExitSuccess;
}

Result<int> stack_rm(Call& call) {
  bool detach = true;
  bool removes_volumes = false;
  bool is_forced = false;
  Syntax syntax(call, {"stack rm shop", "stack rm --volumes shop"});
  syntax.flag(removes_volumes, "volumes",
              "Also delete the stack's volumes, their mirrors and old copies");
  syntax.flag(is_forced, "f,force", "With --volumes, do not ask first");
  syntax.flag(detach, "d,detach", "With --detach=false, wait until no task of the stack runs");
  auto& names = syntax.arguments(1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  return for_each_name(call.console, names, [&](const std::string& name) -> Status {
    if (!removes_volumes) return remove_stack(call.console, engine, name, !detach);
    ES_TRY(const StackVolumes volumes,
           confirm_stack_volumes(call.console, call.endpoint, name, is_forced));
    engine = EngineClient(
        call.endpoint);  // The daemon closes a connection that is idle while the user reads.
    ES_CHECK(remove_stack(call.console, engine, name, true));
    return remove_stack_volumes(call.console, engine, name, volumes);
  });
}

}  // namespace es::client::cli
