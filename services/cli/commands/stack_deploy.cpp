#include "core/base/text.h"
#include "services/cli/args/common_flags.h"
#include "services/cli/args/syntax.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/commands/all.h"
#include "services/cli/compose/profiles.h"
#include "services/cli/progress/wait.h"
#include "services/cli/stack/built_images.h"
#include "services/cli/stack/deployment.h"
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

}  // namespace es::cli
