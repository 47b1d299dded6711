#include "services/cli/stack/deployment.h"

#include <map>

#include "core/base/printable.h"
#include "services/cli/client/change.h"
#include "services/cli/client/document.h"
#include "services/cli/client/registry_auth.h"
#include "services/cli/stack/stack_objects.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

using compose::StackObject;

struct Deployment {
  const Console& console;
  EngineClient& engine;
  std::string stack;
  bool with_registry_auth;
  std::string resolve;                                // "always", "changed" or "never"
  std::map<std::string, StackObjects> existing = {};  // by kind

  // Fills `existing`. Fails, before anything is changed, if an external object is missing.
  Status find_existing(const std::vector<StackObject>& objects) {
    for (const char* kind : {"service", "network", "secret", "config"}) {
      ES_TRY(existing[kind], objects_in_stack(engine, kind, stack));
    }
    for (const StackObject& one : objects) {
      if (one.kind == "service" || (one.kind == "network" && !one.spec.is_null())) continue;
      const auto found = engine.get("/" + one.kind + "s/" + path_escape(one.name));
      if (!found.ok() && one.spec.is_null())
        return invalid(one.location + found.error().message +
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
    const ImageOptions image{with_registry_auth,
                             resolve == "never" || (resolve == "changed" && is_same)};
    // If the registry does not respond, the tasks keep their current digest.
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
  Result<UpdateResult> create_or_update(const StackObject& one) {
    const bool is_service = one.kind == "service";
    const auto known = existing[one.kind].find(one.name);
    if (known == existing[one.kind].end()) {
      console.out("Creating " + one.kind + " " + one_line(one.name) + "\n");
      ES_TRY(const Json response,
             engine.post("/" + one.kind + "s/create",
                         is_service ? complete_service(one.spec, {}) : one.spec));
      return parse_update_result(response, text_at(response, "/ID"));
    }
    if (one.kind == "network") return UpdateResult();
    if (is_service) console.out("Updating service " + one.name + "\n");
    return update_object(engine, "/" + one.kind + "s/" + known->second, [&](Json& object) {
      object["Spec"] = is_service ? complete_service(one.spec, object["Spec"]) : one.spec;
      return Status();
    });
  }

  Status run(const std::vector<StackObject>& objects, bool prunes) {
    ES_CHECK(find_existing(objects));
    StackObjects to_prune = prunes ? existing["service"] : StackObjects();
    for (const StackObject& one : objects) {
      if (one.kind == "service") to_prune.erase(one.name);
    }
    for (const StackObject& one : objects) {
      if (one.spec.is_null()) continue;
      auto changed = create_or_update(one);
      // A deploy that fails removes nothing, unless a new service needs the port of an old one.
      if (!changed.ok() && !to_prune.empty() &&
          changed.error().message.find("already in use") != std::string::npos) {
        ES_CHECK(remove_objects(console, engine, "service", std::exchange(to_prune, {})));
        changed = create_or_update(one);
      }
      if (!changed.ok()) return Error{changed.error().code, one.location + changed.error().message};
      for (const std::string& warning : changed->warnings)
        console.err(one_line(one.location + warning) + "\n");
    }
    return remove_objects(console, engine, "service", to_prune);
  }
};

}  // namespace

Result<std::vector<StackObject>> plan_with_warnings(const Console& console,
                                                    compose::Project& project) {
  auto objects = compose::plan_stack(project);
  for (const std::string& warning : project.warnings) console.err(one_line(warning) + "\n");
  return objects;
}

Status deploy_stack(const Console& console, EngineClient& engine, const std::string& stack,
                    const std::vector<StackObject>& objects, const DeployOptions& options) {
  Deployment deployment{console, engine, stack, options.with_registry_auth, options.resolve};
  return deployment.run(objects, options.prunes);
}

}  // namespace es::cli
