#include "services/client/compose/stack.h"

#include <algorithm>
#include <set>

#include "core/base/ascii.h"
#include "core/base/base64.h"
#include "core/base/text.h"
#include "core/model/network.h"
#include "core/model/static_address.h"
#include "platform/linux/os/file.h"
#include "services/client/compose/compose_defaults.h"
#include "services/client/compose/jobs.h"
#include "services/client/compose/keys.h"
#include "services/client/compose/profiles.h"
#include "services/client/compose/start_order.h"
#include "services/client/console/document.h"

namespace es::client::compose {

namespace {

constexpr size_t kMaxServiceNameBytes = 63;  // a DNS label (RFC 1035 section 2.3.4)

Status check_service_name(const Value& service, const std::string& name) {
  const auto is_allowed = [](char c) { return is_alphanumeric(c) || c == '-' || c == '_'; };
  if (name.size() <= kMaxServiceNameBytes && std::ranges::all_of(name, is_allowed) &&
      is_alphanumeric(name.front()) && is_alphanumeric(name.back()))
    return {};
  return service.make_error(
      "with the name of the stack, "
      "the name of a service can have at most 63 letters, digits, '-' and '_'");
}

Result<Json> network_spec(Project& project, const Value& network) {
  ES_CHECK(check_section(network, "networks", project.warnings));
  ES_CHECK(check_section(network["ipam"], "networks.ipam", project.warnings));
  Json spec;
  if (is_external(network)) return spec;
  spec["Name"] = project.name_of(network);
  const std::string& driver = network["driver"].text;
  spec["Driver"] = driver.empty() || driver == "bridge" || driver == "default" ? "overlay" : driver;
  ES_TRY(spec["Labels"], labels_of(project, network));
  std::vector<std::string> reserved;  // or a service that is created earlier could get them
  for (const Value& service : project.document["services"].children) {
    const Value* const attachment = service["networks"].find(network.key);
    if (attachment != nullptr && parse_ipv4((*attachment)["ipv4_address"].text))
      reserved.push_back((*attachment)["ipv4_address"].text);
  }
  if (!reserved.empty()) spec["Labels"][kReservedAddressesLabel] = joined_with(reserved, ",");
  ES_TRY(spec["Options"], object_of(network["driver_opts"]));
  for (const Value& option : network["driver_opts"].children) {
    if (option.text.empty() && option.key != "encrypted") spec["Options"].erase(option.key);
    const bool is_for_bridge = option.key.starts_with(kBridgeOptionPrefix) ||
                               option.key == "com.docker.network.enable_ipv6";
    if (!is_for_bridge) continue;
    if (const auto refusal = refusal_of_bridge_option(option.key, option.text); !refusal.empty())
      return option.make_error("stacks cannot apply this key: " + std::string(refusal));
    spec["Options"].erase(option.key);
    project.warnings.push_back(
        option.diagnostic("stacks ignore this key; an overlay has no bridge"));
  }
  for (const auto& [key, member] : {std::pair("attachable", "Attachable"),
                                    {"internal", "Internal"},
                                    {"enable_ipv6", "EnableIPv6"}}) {
    ES_TRY(spec[member], bool_of(network[key]));
  }
  spec["IPAM"]["Driver"] = network["ipam.driver"].text;
  for (const Value& range : network["ipam.config"].children) {
    ES_CHECK(check_section(range, "networks.ipam.config", project.warnings));
    Json& out = spec["IPAM"]["Config"].emplace_back();
    for (const auto& [key, member] :
         {std::pair("subnet", "Subnet"), {"ip_range", "IPRange"}, {"gateway", "Gateway"}})
      out[member] = range[key].text;
  }
  return spec;
}

Result<std::string> content_of(const Project& project, const Value& file) {
  if (file["content"]) return file["content"].text;
  if (file["file"]) return os::read_file(project.absolute(file["file"].text), kMaxFileBytes);
  if (!file["environment"])
    return invalid("needs one of the keys file, environment, content and external");
  const auto variable = project.variables.find(file["environment"].text);
  if (variable == project.variables.end())
    return invalid("the variable " + file["environment"].text + " is not set");
  return variable->second;
}

Result<Json> file_spec(const Project& project, const Value& file) {
  Json spec;
  if (is_external(file)) return spec;
  const auto content = content_of(project, file);
  if (!content.ok()) return file.make_error(content.error().message);
  spec["Name"] = project.name_of(file);
  spec["Data"] = base64(*content);
  spec["Templating"]["Name"] = file["template_driver"].text;
  ES_TRY(spec["Labels"], labels_of(project, file));
  return spec;
}

// Adds only the networks that a service uses.
Status add_networks(Project& project, const std::vector<StackObject>& services,
                    std::vector<StackObject>& objects) {
  std::set<std::string> used;
  for (const StackObject& service : services) {
    for (const Json& one : value_at(service.spec, "/TaskTemplate/Networks"))
      used.insert(text_at(one, "/Target"));
  }
  std::vector<Value> networks = project.document["networks"].children;
  networks.emplace_back().key = "default";
  for (const Value& network : networks) {
    ES_TRY(Json spec, network_spec(project, network));
    const std::string name = project.name_of(network);
    if (used.erase(name) > 0)
      objects.push_back({"network", name, network.diagnostic(""), std::move(spec)});
  }
  return {};
}

// Returns true if an item in the `list` of a service's container has `name` at `pointer`.
bool is_used(const std::vector<StackObject>& services, const char* list, const char* pointer,
             const std::string& name) {
  return std::ranges::any_of(services, [&](const StackObject& service) {
    return std::ranges::any_of(
        json::member(value_at(service.spec, "/TaskTemplate/ContainerSpec"), list),
        [&](const Json& one) { return text_at(one, pointer) == name; });
  });
}

// Some files make a volume an NFS share or a directory by variables, and leave these empty otherwise.
void remove_empty_driver_options(Value& document) {
  Value* const volumes = document.find("volumes");
  if (volumes == nullptr) return;
  const auto is_empty = [](const Value& one) { return one.text.empty() && one.children.empty(); };
  for (Value& volume : volumes->children) {
    const Value& options = volume["driver_opts"];
    if (!options.children.empty() && std::ranges::all_of(options.children, is_empty))
      volume.erase("driver_opts");
  }
}

// Adds the volumes that a service mounts, unless options say where their data is.
void add_volumes(const Project& project, const std::vector<StackObject>& services,
                 std::vector<StackObject>& objects) {
  for (const Value& volume : project.document["volumes"].children) {
    const std::string name = project.name_of(volume);
    if (volume["driver_opts"] || name.find("{{") != name.npos ||
        !is_used(services, "Mounts", "/Source", name))
      continue;
    objects.push_back({"volume", name, volume.diagnostic(""), {}});
    if (is_external(volume)) continue;
    for (const std::string& former : project.compose_names())
      objects.back().spec["DockerNames"].push_back(volume["name"] ? name
                                                                  : former + "_" + volume.key);
  }
}

// A new program must not start after the migration of the old one.
void pull_steps_with_their_services(const Project& project, std::vector<StackObject>& services) {
  const Value& defined = project.document["services"];
  for (const Value& service : defined.children) {
    if (service["pull_policy"].text != "always") continue;
    for (const Value& dependency : service["depends_on"].children) {
      if (dependency["condition"].text != "service_completed_successfully") continue;
      const Value* const step = defined.find(dependency.key);
      if (step == nullptr || (*step)["image"].text != service["image"].text) continue;
      std::ranges::find(services, project.name + "_" + step->key, &StackObject::name)
          ->spec[schema::kPullsAlwaysMember] = true;
    }
  }
}

}  // namespace

Result<std::vector<StackObject>> plan_stack(Project& project) {
  note_swarm_keys(project);
  ES_CHECK(convert_jobs_to_services(project));
  ES_CHECK(apply_profiles(project));
  remove_empty_driver_options(project.document);
  const Value& document = project.document;
  if (document["services"].children.empty())
    return document.make_error("the stack has no services");
  for (const Value& volume : document["volumes"].children)
    ES_CHECK(check_section(volume, "volumes", project.warnings));
  std::vector<StackObject> services;
  for (const Value& service : document["services"].children) {
    const std::string name = project.name + "_" + service.key;
    ES_CHECK(check_service_name(service, name));
    ES_TRY(Json spec, ServiceBuilder(project, service).build());
    services.push_back({"service", name, service.diagnostic(""), std::move(spec)});
  }
  pull_steps_with_their_services(project, services);
  ES_CHECK(apply_start_order(services));
  ES_CHECK(apply_compose_defaults(project, services));
  std::vector<StackObject> objects;
  ES_CHECK(add_networks(project, services, objects));
  add_volumes(project, services, objects);
  for (const std::string kind : {"secret", "config"}) {
    for (const Value& file : document[kind + "s"].children) {
      ES_CHECK(check_section(file, kind + "s", project.warnings));
      // Only a build may need it, or a service whose profile is off.
      if (kind == "secret" && !is_used(services, "Secrets", "/SecretName", project.name_of(file)))
        continue;
      // Another stack may use a config, so one is left out only if this stack cannot provide it.
      if (kind == "config" && !is_used(services, "Configs", "/ConfigName", project.name_of(file)) &&
          (is_external(file) || (file["file"] && !os::exists(project.absolute(file["file"].text)))))
        continue;
      ES_TRY(Json spec, file_spec(project, file));
      objects.push_back({kind, project.name_of(file), file.diagnostic(""), std::move(spec)});
    }
  }
  for (StackObject& service : services) objects.push_back(std::move(service));
  return objects;
}

}  // namespace es::client::compose
