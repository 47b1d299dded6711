#include <algorithm>
#include <map>

#include "services/cli/args/common_flags.h"
#include "services/cli/args/syntax.h"
#include "services/cli/client/document.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/commands/all.h"
#include "services/cli/progress/wait.h"
#include "services/cli/stack/deployment.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

using compose::StackObject;

constexpr const char* kComposeHelp =
    "Compose file, or \"-\" for standard input; later files override earlier ones";

// Stacks often have a service that runs once, for example to migrate a database.
bool has_completed(EngineClient& engine, const std::string& service) {
  std::map<std::string, const Json*> newest;  // by slot, or by node
  const Json tasks =
      engine.get("/tasks" + query({{"filters", filters_document({"service=" + service})}}))
          .value_or({});
  for (const Json& task : tasks) {
    const Json*& known =
        newest[task.contains("Slot") ? task["Slot"].dump() : text_at(task, "/NodeID")];
    if (known == nullptr || text_at(*known, "/CreatedAt") < text_at(task, "/CreatedAt"))
      known = &task;
  }
  return !newest.empty() && std::ranges::all_of(newest, [](const auto& one) {
    return text_at(*one.second, "/Status/State") == "complete";
  });
}

}  // namespace

Result<int> stack_deploy(Call& call) {
  std::vector<std::string> files;
  std::vector<std::string> names;
  DeployOptions options;
  WaitOptions wait;
  wait.detach = !call.console.is_terminal;
  Syntax syntax(call, {"stack deploy -c compose.yaml shop",
                       "stack deploy -c base.yaml -c field.yaml --with-registry-auth shop"});
  syntax.texts(files, "c,compose-file", "FILE", kComposeHelp);
  syntax.flag(options.prunes, "prune", "Remove services that are no longer in the compose files");
  syntax.flag(options.with_registry_auth, "with-registry-auth",
              "Send registry credentials to the nodes that run the tasks");
  syntax.text(options.resolve, "resolve-image", "WHEN",
              "When to resolve image digests: always, changed or never (default always)");
  syntax.flag(wait.detach, "d,detach",
              "Do not wait for the services; without a terminal, only --detach=false waits");
  syntax.flag(wait.quiet, "q,quiet", "Do not show progress");
  syntax.arguments(names, 1, 1);
  if (const auto code = syntax.parse()) return *code;
  if (files.empty()) return syntax.usage_error("missing compose file; use -c FILE");
  if (const std::string& resolve = options.resolve;
      resolve != "always" && resolve != "changed" && resolve != "never")
    return syntax.usage_error("--resolve-image: must be always, changed or never");

  ES_TRY(compose::Project project, compose::load_project(files, names[0]));
  ES_TRY(const auto objects, plan_with_warnings(call.console, project));
  EngineClient engine(call.socket_path);
  ES_CHECK(deploy_stack(call.console, engine, names[0], objects, options));
  for (const StackObject& one : objects) {
    if (one.kind != "service" || wait.detach) continue;
    if (!wait.quiet) call.console.out("\n" + one.name + "\n");
    const Status converged = wait_until_converged(call.console, engine, one.name, wait.quiet);
    if (!converged.ok() && !has_completed(engine, one.name))
      return Error{converged.error().code, one.name + ": " + converged.error().message};
    wait.detach = was_wait_interrupted();
  }
  return kExitSuccess;
}

Result<int> stack_config(Call& call) {
  std::vector<std::string> files;
  Syntax syntax(call, {"stack config -c base.yaml -c field.yaml"});
  syntax.texts(files, "c,compose-file", "FILE", kComposeHelp);
  if (const auto code = syntax.parse()) return *code;
  if (files.empty()) return syntax.usage_error("missing compose file; use -c FILE");

  ES_TRY(compose::Project project, compose::load_project(files, "stack"));
  ES_CHECK(plan_with_warnings(call.console, project));
  call.console.out(compose::write_yaml(project.document));
  return kExitSuccess;
}

}  // namespace es::cli
