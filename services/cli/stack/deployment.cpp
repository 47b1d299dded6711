#include "services/cli/stack/deployment.h"

#include <map>

#include "services/cli/client/change.h"
#include "services/cli/client/document.h"
#include "services/cli/format/human.h"
#include "services/cli/client/logins.h"
#include "services/cli/stack/stack_objects.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

using compose::StackObject;

struct Deployment {
  const Console& console;
  Engine& engine;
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
};

}  // namespace

Result<std::vector<StackObject>> plan_with_warnings(const Console& console,
                                                    compose::Project& project) {
  auto objects = compose::plan_stack(project);
  for (const std::string& warning : project.warnings) console.err(one_line(warning) + "\n");
  return objects;
}

Status deploy_stack(const Console& console, Engine& engine, const std::string& stack,
                    const std::vector<StackObject>& objects, const DeployOptions& options) {
  Deployment deployment{console, engine, stack, options.sends_login, options.resolve};
  return deployment.run(objects, options.prunes);
}

}  // namespace es::cli
