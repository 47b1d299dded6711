// The commands for stacks.

#include "core/base/printable.h"
#include "core/base/text.h"
#include "services/cli/args/common_flags.h"
#include "services/cli/args/syntax.h"
#include "services/cli/client/document.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/client/reading_client.h"
#include "services/cli/commands/all.h"
#include "services/cli/compose/profiles.h"
#include "services/cli/for_each_name.h"
#include "services/cli/format/listing.h"
#include "services/cli/format/object_list.h"
#include "services/cli/format/task_listing.h"
#include "services/cli/progress/wait.h"
#include "services/cli/stack/built_images.h"
#include "services/cli/stack/deployment.h"
#include "services/cli/stack/stack_objects.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

using compose::StackObject;

constexpr const char* kComposeHelp =
    "Compose file, or \"-\" for standard input; later files override earlier ones";
constexpr const char* kProfileHelp = "Enable the services of a profile";

Result<compose::Project> load_with_profiles(const std::vector<std::string>& files,
                                            const std::string& name,
                                            const std::vector<std::string>& profiles) {
  ES_TRY(compose::Project project, compose::load_project(files, name));
  if (!profiles.empty()) project.variables[compose::kProfilesVariable] = joined_with(profiles, ",");
  return project;
}

Error empty_stack(const std::string& name) { return not_found("nothing found in stack: " + name); }

Status wait_for_tasks_to_stop(EngineClient& engine, const StackObjects& services) {
  for (bool runs = true; std::exchange(runs, false); sleep_for(milliseconds(150))) {
    ES_CHECK(engine.for_each("/tasks", [&](const Json& task) {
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
  std::vector<std::string> files;
  std::vector<std::string> profiles;
  std::vector<std::string> names;
  DeployOptions options;
  WaitOptions wait;
  Syntax syntax(call, {"stack deploy -c compose.yaml shop",
                       "stack deploy -c base.yaml -c field.yaml --with-registry-auth shop"});
  syntax.texts(files, "c,compose-file", "FILE", kComposeHelp);
  syntax.texts(profiles, "profile", "NAME", kProfileHelp);
  syntax.flag(options.prunes, "prune", "Remove services that are no longer in the compose files");
  syntax.flag(options.with_registry_auth, "with-registry-auth",
              "Send registry credentials to the nodes that run the tasks");
  syntax.text(options.resolve, "resolve-image", "WHEN",
              "When to resolve image digests: always, changed or never (default always)");
  syntax.flag(wait.detach, "d,detach", "Do not wait for the services to converge");
  syntax.flag(options.is_dry_run, "dry-run", "Show what would change, and change nothing");
  syntax.flag(wait.quiet, "q,quiet", "Do not show progress");
  syntax.arguments(names, 1, 1);
  if (const auto code = syntax.parse()) return *code;
  if (files.empty()) return syntax.usage_error("missing compose file; use -c FILE");
  if (const std::string& resolve = options.resolve;
      resolve != "always" && resolve != "changed" && resolve != "never")
    return syntax.usage_error("--resolve-image: must be always, changed or never");

  ES_TRY(compose::Project project, load_with_profiles(files, names[0], profiles));
  ES_TRY(auto objects, plan_with_warnings(call.console, project));
  EngineClient engine(call.endpoint);
  ES_CHECK(choose_built_images(call.console, engine, objects));
  ES_CHECK(deploy_stack(call.console, engine, names[0], objects, options));
  if (wait.detach || options.is_dry_run) return kExitSuccess;
  std::vector<std::string> services;
  for (const StackObject& one : objects) {
    if (one.kind == "service") services.push_back(one.name);
  }
  ES_CHECK(wait_for_stack(call.console, engine, names[0], services, wait.quiet));
  return kExitSuccess;
}

Result<int> stack_config(Call& call) {
  std::vector<std::string> files;
  std::vector<std::string> profiles;
  Syntax syntax(call, {"stack config -c base.yaml -c field.yaml"});
  syntax.texts(files, "c,compose-file", "FILE", kComposeHelp);
  syntax.texts(profiles, "profile", "NAME", kProfileHelp);
  if (const auto code = syntax.parse()) return *code;
  if (files.empty()) return syntax.usage_error("missing compose file; use -c FILE");

  ES_TRY(compose::Project project, load_with_profiles(files, "stack", profiles));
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
  std::vector<std::string> names;
  Syntax syntax(call, {"stack ps shop", "stack ps --filter desired-state=running shop"});
  options.declare_for_tasks(syntax);
  syntax.arguments(names, 1, 1);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine = reading_client(call);
  ES_TRY(const StackObjects services, objects_in_stack(engine, "service", names[0]));
  if (services.empty()) return empty_stack(names[0]);
  options.filters.push_back(stack_filter(names[0]));
  ES_CHECK(print_tasks(call.console, engine, options));
  return kExitSuccess;
}

Result<int> stack_rm(Call& call) {
  bool detach = true;
  std::vector<std::string> names;
  Syntax syntax(call, {"stack rm shop"});
  syntax.flag(detach, "d,detach", "With --detach=false, wait until no task of the stack runs");
  syntax.arguments(names, 1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  return for_each_name(call.console, names, [&](const std::string& name) {
    return remove_stack(call.console, engine, name, !detach);
  });
}

}  // namespace es::cli
