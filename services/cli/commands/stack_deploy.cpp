#include <algorithm>
#include <map>

#include "services/cli/change.h"
#include "services/cli/commands/all.h"
#include "services/cli/compose/stack.h"
#include "services/cli/document.h"
#include "services/cli/engine.h"
#include "services/cli/human.h"
#include "services/cli/logins.h"
#include "services/cli/progress/wait.h"
#include "services/cli/stack_objects.h"
#include "services/cli/syntax.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

using compose::StackObject;

constexpr const char* kComposeHelp =
    "Compose file, or \"-\" for standard input; later files change earlier ones";

Result<std::vector<StackObject>> plan_with_warnings(const Console& console,
                                                    compose::Project& project) {
  auto objects = compose::plan_stack(project);
  for (const std::string& warning : project.warnings) console.err(one_line(warning) + "\n");
  return objects;
}

struct Deployment {
  const Console& console;
  Engine engine;
  std::string stack;
  bool sends_login;
  std::string resolve;                                // "always", "changed" or "never"
  std::map<std::string, StackObjects> existing = {};  // by kind

  // Nothing is changed if an external object is missing.
  Status look(const std::vector<StackObject>& objects) {
    for (const char* kind : {"service", "network", "secret", "config"}) {
      ES_TRY(existing[kind], objects_in_stack(engine, kind, stack));
    }
    for (const StackObject& one : objects) {
      if (one.kind == "service" || (one.kind == "network" && !one.spec.is_null())) continue;
      const auto found = engine.get("/" + one.kind + "s/" + path_part(one.name));
      if (!found.ok() && one.spec.is_null())
        return invalid(one.place + found.error().message +
                       "; it is external, so create it with `edgeswarm " + one.kind + " create`");
      // Several stacks may define a secret with the same name and content.
      if (found.ok() && text_at(*found, "/Spec/Name") == one.name)
        existing[one.kind][one.name] = text_at(*found, "/ID");
    }
    return {};
  }

  // `old`: null for a new service.
  Json complete_service(Json spec, const Json& old) {
    constexpr const char* kNamedImage = "/Labels/com.docker.stack.image";
    const bool is_same = text_at(old, kNamedImage) == text_at(spec, kNamedImage);
    const ImageOptions image{sends_login, resolve == "never" || (resolve == "changed" && is_same)};
    // Without an answer of the registry, the tasks keep the digest that they have.
    const bool keeps_image =
        !image.apply(console, engine, spec) && is_same &&
        text_at(old, "/TaskTemplate/ContainerSpec/Image")
            .starts_with(text_at(spec, "/TaskTemplate/ContainerSpec/Image") + "@");
    Json& task = spec["TaskTemplate"];
    task["ForceUpdate"] = number_at(old, "/TaskTemplate/ForceUpdate");
    if (!keeps_image) return spec;
    task["ContainerSpec"]["Image"] = value_at(old, "/TaskTemplate/ContainerSpec/Image");
    task["Placement"]["Platforms"] = value_at(old, "/TaskTemplate/Placement/Platforms");
    return spec;
  }

  // As with Docker, a network stays as it is, and only the labels of a secret or config can change.
  Result<Changed> put(const StackObject& one) {
    const bool is_service = one.kind == "service";
    const auto known = existing[one.kind].find(one.name);
    if (known == existing[one.kind].end()) {
      console.out("Creating " + one.kind + " " + one_line(one.name) + "\n");
      ES_TRY(const Json answer,
             engine.post("/" + one.kind + "s/create",
                         is_service ? complete_service(one.spec, {}) : one.spec));
      return changed_of(answer, text_at(answer, "/ID"));
    }
    if (one.kind == "network") return Changed();
    if (is_service) console.out("Updating service " + one.name + "\n");
    return change_object(engine, "/" + one.kind + "s/" + known->second, [&](Json& object) {
      object["Spec"] = is_service ? complete_service(one.spec, object["Spec"]) : one.spec;
      return Status();
    });
  }

  Status run(const std::vector<StackObject>& objects, bool prunes) {
    ES_CHECK(look(objects));
    StackObjects surplus = prunes ? existing["service"] : StackObjects();
    for (const StackObject& one : objects) {
      if (one.kind == "service") surplus.erase(one.name);
    }
    for (const StackObject& one : objects) {
      if (one.spec.is_null()) continue;
      auto changed = put(one);
      // A deploy that fails removes nothing, unless a new service needs the port of an old one.
      if (!changed.ok() && !surplus.empty() &&
          changed.error().message.find("already in use") != std::string::npos) {
        ES_CHECK(remove_objects(console, engine, "service", std::exchange(surplus, {})));
        changed = put(one);
      }
      if (!changed.ok()) return Error{changed.error().code, one.place + changed.error().message};
      for (const std::string& warning : changed->warnings)
        console.err(one_line(one.place + warning) + "\n");
    }
    return remove_objects(console, engine, "service", surplus);
  }

  // Stacks often have a service that runs once, for example to migrate a database.
  bool has_completed(const std::string& service) {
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
};

}  // namespace

Result<int> stack_deploy(Call& call) {
  std::vector<std::string> files;
  std::vector<std::string> names;
  std::string resolve = "always";
  bool prunes = false;
  bool sends_login = false;
  WaitOptions wait;
  wait.detach = !call.console.is_terminal;
  Syntax syntax(call, {"stack deploy -c compose.yaml shop",
                       "stack deploy -c base.yaml -c field.yaml --with-registry-auth shop"});
  syntax.texts(files, "c,compose-file", "FILE", kComposeHelp);
  syntax.flag(prunes, "prune", "Remove services that the files no longer have");
  syntax.flag(sends_login, "with-registry-auth",
              "Send your registry logins to the nodes that run the tasks");
  syntax.text(resolve, "resolve-image", "WHEN",
              "When to ask registries for digests: always, changed or never (default always)");
  syntax.flag(wait.detach, "d,detach",
              "Do not wait for the services; without a terminal, only --detach=false waits");
  syntax.flag(wait.quiet, "q,quiet", "Do not show progress");
  syntax.arguments(names, 1, 1);
  if (const auto code = syntax.parse()) return *code;
  if (files.empty()) return syntax.misuse("missing compose file; use -c FILE");
  if (resolve != "always" && resolve != "changed" && resolve != "never")
    return syntax.misuse("--resolve-image: must be always, changed or never");

  ES_TRY(compose::Project project, compose::load_project(files, names[0]));
  ES_TRY(const auto objects, plan_with_warnings(call.console, project));
  Deployment deployment{call.console, Engine(call.socket_path), names[0], sends_login, resolve};
  ES_CHECK(deployment.run(objects, prunes));
  for (const StackObject& one : objects) {
    if (one.kind != "service" || wait.detach) continue;
    if (!wait.quiet) call.console.out("\n" + one.name + "\n");
    const Status converged =
        wait_until_converged(call.console, deployment.engine, one.name, wait.quiet);
    if (!converged.ok() && !deployment.has_completed(one.name))
      return Error{converged.error().code, one.name + ": " + converged.error().message};
    wait.detach = was_wait_interrupted();
  }
  return kDone;
}

Result<int> stack_config(Call& call) {
  std::vector<std::string> files;
  Syntax syntax(call, {"stack config -c base.yaml -c field.yaml"});
  syntax.texts(files, "c,compose-file", "FILE", kComposeHelp);
  if (const auto code = syntax.parse()) return *code;
  if (files.empty()) return syntax.misuse("missing compose file; use -c FILE");

  ES_TRY(compose::Project project, compose::load_project(files, "stack"));
  ES_CHECK(plan_with_warnings(call.console, project));
  call.console.out(compose::write_yaml(project.document));
  return kDone;
}

}  // namespace es::cli
