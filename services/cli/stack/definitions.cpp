#include "services/cli/stack/definitions.h"

#include "core/base/text.h"
#include "services/cli/client/document.h"
#include "services/cli/format/object_list.h"
#include "services/cli/stack/changes.h"
#include "services/cli/stack/stack_objects.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

constexpr const char* kMountOptions = "/VolumeOptions/DriverConfig/Options";

bool is_stack_volume(const Json& mount) {
  return !text_at(mount, "/VolumeOptions/Labels/com.docker.stack.namespace").empty();
}

// Returns the driver options of the volumes that tasks of the stack have mounted, by name.
Result<Json> mounted_volumes(EngineClient& engine, const std::string& stack) {
  Json options = Json::object();
  ES_CHECK(
      engine.for_each("/tasks" + query({{"filters", filters_document({stack_filter(stack)})}}),
                      [&](const Json& task) {
                        const std::string state = text_at(task, "/Status/State");
                        if (state != "running" && state != "complete") return Status();
                        for (const Json& mount : value_at(task, "/Spec/ContainerSpec/Mounts")) {
                          if (is_stack_volume(mount))
                            options[text_at(mount, "/Source")] = value_at(mount, kMountOptions);
                        }
                        return Status();
                      }));
  return options;
}

// Returns how the driver options of `mount` differ from those of its volume.
std::vector<std::string> volume_changes(EngineClient& engine, const std::string& stack,
                                        const Json& mount, const Json& mounted) {
  const std::string name = text_at(mount, "/Source");
  const Json& wanted = value_at(mount, kMountOptions);
  // Only a node can replace placeholders.
  if (json::print(wanted).find("{{") == std::string::npos) {
    const auto here = engine.get("/volumes/" + path_escape(name));
    // A volume that the stack has not made satisfies a definition without options.
    if (here.ok() && wanted.empty() &&
        text_at(*here, "/Labels/com.docker.stack.namespace") != stack)
      return {};
    if (here.ok()) return changes_between(value_at(*here, "/Options"), wanted);
  }
  if (!mounted.contains(name)) return {};
  return changes_between(json::member(mounted, name.c_str()), wanted);
}

// Returns why the network cannot be as `network` defines it; empty if it can.
Result<std::string> network_refusal(EngineClient& engine, const std::string& stack,
                                    const compose::StackObject& network) {
  const auto compared = engine.post(std::string(kDryRunPath) + "/networks/create", network.spec);
  if (!compared.ok()) return prefixed(network.location, compared.error());
  std::vector<std::string> keys;
  for (const Json& key : value_at(*compared, "/Changes")) keys.push_back(text_of(key));
  if (keys.empty()) return std::string();
  ES_TRY(const StackObjects own, objects_in_stack(engine, "network", stack));
  const std::string subject = network.location + "network " + network.name;
  if (!own.contains(network.name))
    return subject + " exists, but not in this stack; mark it as external, or give it another name";
  return subject + " exists, and differs in " + joined_with(keys, ", ") +
         "; a network cannot change, so give it another name, or run `edgeswarm stack rm " + stack +
         "` first";
}

}  // namespace

Status check_definitions(EngineClient& engine, const std::string& stack,
                         const std::vector<compose::StackObject>& objects) {
  ES_TRY(const Json mounted, mounted_volumes(engine, stack));
  std::vector<std::string> refusals;
  std::vector<std::string> seen;
  for (const compose::StackObject& one : objects) {
    if (one.kind == "network" && !one.spec.is_null()) {
      ES_TRY(std::string refusal, network_refusal(engine, stack, one));
      if (!refusal.empty()) refusals.push_back(std::move(refusal));
    }
    for (const Json& mount : value_at(one.spec, "/TaskTemplate/ContainerSpec/Mounts")) {
      const std::string name = text_at(mount, "/Source");
      if (!is_stack_volume(mount) || std::ranges::count(seen, name) > 0) continue;
      seen.push_back(name);
      const std::vector<std::string> changes = volume_changes(engine, stack, mount, mounted);
      if (changes.empty()) continue;
      refusals.push_back(one.location + "volume " + name + " exists with other driver_opts (" +
                         joined_with(changes, ", ") +
                         "); a volume cannot change, so give it another name, or remove the stack "
                         "and run `edgeswarm volume rm " +
                         name + "` on each node that has it");
    }
  }
  if (refusals.empty()) return {};
  return Error{Errc::kPrecondition, joined_with(refusals, ". ")};
}

}  // namespace es::cli
