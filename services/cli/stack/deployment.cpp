#include "services/cli/stack/deployment.h"

#include <map>

#include "core/base/printable.h"
#include "core/model/dependency.h"
#include "core/model/task_settings.h"
#include "services/cli/client/change.h"
#include "services/cli/client/document.h"
#include "services/cli/client/registry_auth.h"
#include "services/cli/format/schedule_text.h"
#include "services/cli/stack/bind_sources.h"
#include "services/cli/stack/changes.h"
#include "services/cli/stack/definitions.h"
#include "services/cli/stack/relative_binds.h"
#include "services/cli/stack/shared_data.h"
#include "services/cli/stack/stack_objects.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

using compose::StackObject;

// Where a service refers to objects of a kind.
struct ReferenceList {
  const char* kind;
  const char* list;  // member of the task template, or of its container
  const char* name;  // pointer into an element
};
constexpr ReferenceList kReferenceLists[] = {{"network", "Networks", "/Target"},
                                             {"secret", "Secrets", "/SecretName"},
                                             {"config", "Configs", "/ConfigName"}};

Error located(const StackObject& one, const Error& error) { return prefixed(one.location, error); }

// Returns the only member of Mode: "Replicated", "GlobalJob".
std::string mode_member(const Json& spec) {
  const Json& mode = value_at(spec, "/Mode");
  return mode.is_object() && !mode.empty() ? mode.begin().key() : "";
}

// With several nodes, the data may be on another one, and a task must not start without it.
Status resolve_host_paths(EngineClient& engine, std::vector<StackObject>& objects) {
  for (StackObject& one : objects) {
    if (!one.spec.contains(compose::kHostPathsMember)) continue;
    ES_TRY(const Json info, engine.get("/info"));
    Json& labels = one.spec["TaskTemplate"]["ContainerSpec"]["Labels"];
    if (number_at(info, "/Swarm/Nodes") == 1 && !labels.contains(kCreateHostPathsLabel))
      labels[kCreateHostPathsLabel] = text_of(one.spec[compose::kHostPathsMember]);
    one.spec.erase(compose::kHostPathsMember);
  }
  return {};
}

// A `docker compose up` that was refused has created the networks of the project, with the names
// that the stack needs. The daemon refuses to remove one that is in use.
void remove_compose_networks(const Console& console, EngineClient& engine,
                             const std::vector<StackObject>& objects) {
  for (const StackObject& one : objects) {
    if (one.kind != "network" || one.spec.is_null()) continue;
    const Json network = engine.get("/networks/" + path_escape(one.name)).value_or({});
    const Json& labels = value_at(network, "/Labels");
    if (text_at(network, "/Name") == one.name && labels.contains("com.docker.compose.network") &&
        !labels.contains(kStackLabel) && engine.remove("/networks/" + text_at(network, "/Id")).ok())
      console.out("Removing network " + one_line(one.name) + ", which Docker Compose has left\n");
  }
}

void mark_awaited_completions(const std::vector<StackObject>& objects,
                              std::vector<StackService>& services) {
  for (const StackObject& one : objects) {
    const Json& labels = value_at(one.spec, "/TaskTemplate/ContainerSpec/Labels");
    for (const Dependency& dependency :
         parse_dependencies(text_of(json::member(labels, kDependsOnLabel))).value_or({})) {
      const auto other = std::ranges::find(services, dependency.service, &StackService::name);
      if (dependency.condition == DependencyCondition::kCompleted && other != services.end())
        other->must_complete = true;
    }
  }
}

struct Deployment {
  const Console& console;
  EngineClient& engine;
  std::string stack;
  bool with_registry_auth;
  std::string resolve;                                // "always", "changed" or "never"
  uint64_t restored_number = 0;                       // of the release, for a rollback
  std::vector<StackService> services = {};            // those that have been deployed
  std::map<std::string, StackObjects> existing = {};  // by kind
  // By kind: the networks, secrets and configs that are created, or get a new version
  std::map<std::string, StackObjects> fresh = {};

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

  // Sends a request as a dry run. `old`: the object to update; null to create one.
  Result<Json> try_request(const std::string& kind, const Json& old, const Json& spec) {
    const std::string action = old.is_null() ? "create"
                                             : text_at(old, "/ID") + "/update?version=" +
                                                   std::to_string(number_at(old, "/Version/Index"));
    return engine.post(kDryRunPath + ("/" + kind + "s/") + action, spec);
  }

  // Returns the object in the cluster; null if there is none.
  Result<Json> current(const StackObject& one) {
    const auto known = existing[one.kind].find(one.name);
    if (known == existing[one.kind].end()) return Json();
    return engine.get("/" + one.kind + "s/" + known->second);
  }

  // Finds what the daemon would refuse only after other objects have changed, and fills `fresh`.
  Status check(const StackObject& one) {
    ES_TRY(const Json old, current(one));
    if (one.kind == "service") {
      if (old.is_null() || mode_member(value_at(old, "/Spec")) == mode_member(one.spec)) return {};
      return invalid("the mode of a service cannot change; run `edgeswarm service rm " + one.name +
                     "` first");
    }
    if (old.is_null()) fresh[one.kind][one.name];
    if (one.kind == "network") return {};
    // An update without data would change only the labels.
    if (text_at(one.spec, "/Data").empty()) return invalid("a " + one.kind + " cannot be empty");
    ES_TRY(const Json response, try_request(one.kind, old, one.spec));
    if (flag_at(response, "/Replaced")) fresh[one.kind][one.name];
    return {};
  }

  // The daemon cannot resolve what does not exist yet, so lists with such references are left out
  // of the comparison.
  Result<std::vector<std::string>> service_changes(const StackObject& one, const Json& old) {
    Json spec = complete_service(one.spec, value_at(old, "/Spec"));
    Json before = value_at(old, "/Spec");
    std::vector<std::string> changes;
    for (const ReferenceList& references : kReferenceLists) {
      const auto holder = [&](Json& of) -> Json& {
        Json& task = of["TaskTemplate"];
        return &references == kReferenceLists ? task : task["ContainerSpec"];
      };
      const size_t count = changes.size();
      for (const Json& reference : json::member(holder(spec), references.list)) {
        const std::string name = text_at(reference, references.name);
        if (fresh[references.kind].contains(name))
          changes.push_back(references.kind + (" " + name));
      }
      if (changes.size() == count) continue;
      holder(spec).erase(references.list);
      if (!old.is_null()) holder(before).erase(references.list);
    }
    ES_TRY(const Json response, try_request(one.kind, old, spec));
    for (std::string& change : changes_between(before, value_at(response, "/Spec")))
      changes.push_back(std::move(change));
    if (runs_again(spec, old)) changes.emplace_back("the job runs again");
    return changes;
  }

  static bool runs_again(const Json& spec, const Json& old) {
    return mode_member(spec).ends_with("Job") && !has_schedule(spec) && !has_schedule(old);
  }

  // Returns what a deploy would do with the object, as lines; empty: nothing.
  Result<std::string> preview(const StackObject& one) {
    ES_TRY(const Json old, current(one));
    std::vector<std::string> changes;
    if (one.kind == "service") {
      ES_TRY(changes, service_changes(one, old));
    } else if (one.kind != "network") {
      changes = changes_between({{"Labels", value_at(old, "/Spec/Labels")}},
                                {{"Labels", value_at(one.spec, "/Labels")}});
      if (fresh[one.kind].contains(one.name)) changes.emplace_back("new content");
    }
    const std::string subject = one.kind + " " + one_line(one.name) + "\n";
    if (old.is_null()) return "Would create " + subject;
    std::string lines = changes.empty() ? "" : "Would update " + subject;
    for (const std::string& change : changes) lines += "  " + one_line(change) + "\n";
    return lines;
  }

  Status preview_all(const std::vector<StackObject>& objects, const StackObjects& to_prune) {
    std::string lines;
    for (const StackObject& one : objects) {
      if (one.spec.is_null()) continue;
      const auto more = preview(one);
      if (!more.ok()) return located(one, more.error());
      lines += *more;
    }
    for (const auto& [name, id] : to_prune) lines += "Would remove service " + name + "\n";
    console.out(lines.empty() ? "Nothing would change.\n" : lines);
    return {};
  }

  // The daemon makes a new version of a secret or config whose content has changed.
  Result<UpdateResult> create_or_update(const StackObject& one) {
    const bool is_service = one.kind == "service";
    const auto known = existing[one.kind].find(one.name);
    if (is_service && with_registry_auth)
      engine.set_registry_auth(
          registry_auth_for(text_at(one.spec, "/TaskTemplate/ContainerSpec/Image")));
    if (known == existing[one.kind].end()) {
      console.out("Creating " + one.kind + " " + one_line(one.name) + "\n");
      ES_TRY(const Json response, engine.post("/" + one.kind + "s/create", one.spec));
      return parse_update_result(response, text_at(response, "/ID"));
    }
    if (one.kind == "network") return UpdateResult();
    const auto service = std::ranges::find(services, one.name, &StackService::name);
    if (is_service && service->is_unchanged) {
      console.out("Service " + one.name + " is unchanged\n");
      if (runs_again(one.spec, {})) return UpdateResult();
    } else if (is_service || fresh[one.kind].contains(one.name)) {
      console.out("Updating " + one.kind + " " + one.name + "\n");
    }
    // An unchanged service gets its update all the same, which resumes one that has paused.
    return update_object(engine, "/" + one.kind + "s/" + known->second,
                         [&](Json& object) {
                           object["Spec"] = one.spec;
                           return Status();
                         },
                         {{"rollbackIfStateless", is_service && restored_number == 0 ? "1" : ""}});
  }

  // A deploy that fails removes nothing, unless a new service needs the port of an old one.
  Status apply(const StackObject& one, StackObjects& to_prune) {
    auto changed = create_or_update(one);
    if (!changed.ok() && !to_prune.empty() && changed.error().reason == Reason::kPortInUse) {
      ES_CHECK(remove_objects(console, engine, "service", std::exchange(to_prune, {})));
      changed = create_or_update(one);
    }
    if (!changed.ok()) return located(one, changed.error());
    for (const std::string& warning : changed->warnings)
      console.err(one_line(one.location + warning) + "\n");
    return {};
  }

  // Pins the image of the service, has the daemon check it, and adds it to `services`. A rollback
  // does not repeat a job.
  Status prepare(StackObject& one) {
    ES_TRY(const Json old, current(one));
    one.spec = complete_service(one.spec, value_at(old, "/Spec"));
    ES_TRY(const Json response, try_request(one.kind, old, one.spec));
    services.push_back(
        {one.name,
         !old.is_null() && (restored_number != 0 || !runs_again(one.spec, old)) &&
             changes_between(value_at(old, "/Spec"), value_at(response, "/Spec")).empty()});
    return {};
  }

  // A service that the files do not name belongs to the release, too, unless it is pruned.
  void record_release(const std::vector<StackObject>& prepared, bool prunes) {
    Json specs = Json::array();
    for (const StackObject& one : prepared) specs.push_back(one.spec);
    for (const auto& [name, id] : prunes ? StackObjects() : existing["service"]) {
      if (std::ranges::count(prepared, name, &StackObject::name) > 0) continue;
      if (const auto other = engine.get("/services/" + id); other.ok())
        specs.push_back(value_at(*other, "/Spec"));
    }
    const auto recorded = engine.post(
        releases_path(stack) +
            query({{"restored", restored_number == 0 ? "" : std::to_string(restored_number)}}),
        specs);
    if (!recorded.ok())
      console.err("WARNING: `stack rollback` cannot return to this release: " +
                  one_line(recorded.error().message) + "\n");
  }

  Status run(const std::vector<StackObject>& objects, bool prunes, bool is_dry_run) {
    if (!is_dry_run) remove_compose_networks(console, engine, objects);
    ES_CHECK(find_existing(objects));
    ES_CHECK(check_definitions(engine, stack, objects));
    for (const StackObject& one : objects) {
      const Status checked = one.spec.is_null() ? Status() : check(one);
      if (!checked.ok()) return located(one, checked.error());
    }
    StackObjects to_prune = prunes ? existing["service"] : StackObjects();
    for (const StackObject& one : objects) {
      if (one.kind == "service") to_prune.erase(one.name);
    }
    if (is_dry_run) return preview_all(objects, to_prune);
    std::vector<StackObject> prepared;
    for (const StackObject& one : objects) {  // the services come last
      if (one.kind != "service" && !one.spec.is_null()) ES_CHECK(apply(one, to_prune));
      if (one.kind != "service") continue;
      if (const Status ready = prepare(prepared.emplace_back(one)); !ready.ok())
        return located(one, ready.error());
    }
    mark_awaited_completions(prepared, services);
    record_release(prepared, prunes);
    for (const StackObject& one : prepared) ES_CHECK(apply(one, to_prune));
    return remove_objects(console, engine, "service", to_prune);
  }
};

}  // namespace

Result<std::vector<StackObject>> plan_with_warnings(const Console& console,
                                                    compose::Project& project,
                                                    bool replaces_files) {
  auto objects = compose::plan_stack(project);
  if (objects.ok()) add_bind_sources(project, *objects, replaces_files);
  for (const std::string& warning : project.warnings) console.err(one_line(warning) + "\n");
  return objects;
}

Result<std::vector<StackService>> deploy_stack(const Console& console, EngineClient& engine,
                                               const std::string& stack,
                                               const std::vector<StackObject>& objects,
                                               const DeployOptions& options) {
  Deployment deployment{console, engine, stack, options.with_registry_auth, options.resolve};
  std::vector<StackObject> resolved = objects;
  ES_CHECK(
      resolve_binds(console, engine, options.is_dry_run ? "" : options.endpoint, stack, resolved));
  ES_CHECK(resolve_host_paths(engine, resolved));
  label_shared_data(resolved);
  ES_CHECK(deployment.run(resolved, options.prunes, options.is_dry_run));
  return std::move(deployment.services);
}

Result<std::vector<StackService>> restore_release(const Console& console, EngineClient& engine,
                                                  const std::string& stack, uint64_t number,
                                                  const Json& specs, bool prunes) {
  Deployment deployment{console, engine, stack, false, "never", number};
  std::vector<StackObject> objects;
  for (const Json& spec : specs) {
    const std::string name = text_at(spec, "/Name");
    objects.push_back({"service", name, "service " + name + ": ", spec});
  }
  ES_CHECK(deployment.run(objects, prunes, false));
  return std::move(deployment.services);
}

}  // namespace es::cli
