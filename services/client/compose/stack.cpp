#include "services/client/compose/stack.h"

#include <algorithm>
#include <set>

#include "core/base/ascii.h"
#include "core/base/text.h"
#include "core/model/network.h"
#include "core/model/static_address.h"
#include "platform/linux/os/file.h"
#include "services/client/compose/compose_defaults.h"
#include "services/client/compose/jobs.h"
#include "services/client/compose/keys.h"
#include "services/client/compose/profiles.h"
#include "services/client/compose/start_order.h"
#include "services/shared/specs/file_spec.h"
#include "services/shared/specs/network_spec.h"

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

Result<StackFile> plan_file(const Project& project, const Value& file, FileKind kind) {
  StackFile out{kind, project.name_of(file), file.diagnostic("")};
  if (is_external(file)) return out;
  const auto content = content_of(project, file);
  if (!content.ok()) return file.make_error(content.error().message);
  ES_TRY(const Json labels, labels_of(project, file));
  Result<FileSpec> spec =
      specs::read_file_spec({{"Name", out.name},
                             {"Labels", labels},
                             {"Templating", {{"Name", file["template_driver"].text}}}},
                            kind);
  if (!spec.ok()) return prefixed(out.location, spec.error());
  spec->data = *content;
  out.spec = std::move(*spec);
  return out;
}

// Adds only the networks that a service uses.
Status add_networks(Project& project, Stack& stack) {
  std::set<std::string> used;
  for (const StackService& service : stack.services) {
    for (const NetworkAttachmentConfig& one : service.spec.task->networks) used.insert(one.target);
  }
  std::vector<Value> networks = project.document["networks"].children;
  networks.emplace_back().key = "default";
  for (const Value& network : networks) {
    ES_TRY(const Json request, network_spec(project, network));
    const std::string name = project.name_of(network);
    if (used.erase(name) == 0) continue;
    StackNetwork& out = stack.networks.emplace_back(name, network.diagnostic(""));
    if (request.is_null()) continue;
    json::UnknownNames unknown;
    Result<NetworkSpec> spec = specs::read_network_spec(request, unknown);
    if (!spec.ok()) return prefixed(out.location, spec.error());
    out.spec = std::move(*spec);
  }
  return {};
}

bool uses_file(const Stack& stack, FileKind kind, const std::string& name) {
  return std::ranges::any_of(stack.services, [&](const StackService& service) {
    return std::ranges::any_of(files_of(service.container()), [&](const FileUse& use) {
      return use.kind == kind && use.name == name;
    });
  });
}

Status add_files(Project& project, FileKind kind, Stack& stack) {
  const std::string section = std::string(to_string(kind)) + "s";
  for (const Value& file : project.document[section].children) {
    ES_CHECK(check_section(file, section, project.warnings));
    // Only a build may need an unused secret, or a service whose profile is off. Another stack may use
    // a config, so one is left out only if this stack cannot provide it.
    if (!uses_file(stack, kind, project.name_of(file)) &&
        (kind == FileKind::kSecret || is_external(file) ||
         (file["file"] && !os::exists(project.absolute(file["file"].text)))))
      continue;
    ES_TRY(stack.files.emplace_back(), plan_file(project, file, kind));
  }
  return {};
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
void add_volumes(const Project& project, Stack& stack) {
  for (const Value& volume : project.document["volumes"].children) {
    const std::string name = project.name_of(volume);
    const auto mounts_it = [&](const StackService& service) {
      return std::ranges::contains(service.container().mounts, name, &Mount::source);
    };
    if (volume["driver_opts"] || name.contains("{{") ||
        std::ranges::none_of(stack.services, mounts_it))
      continue;
    StackVolume& out = stack.volumes.emplace_back(name, volume.diagnostic(""), is_external(volume));
    if (out.is_external) continue;
    for (const std::string& former : project.compose_names())
      out.docker_names.push_back(volume["name"] ? name : former + "_" + volume.key);
  }
}

void note_image_updaters(Project& project) {
  for (const Value& service : project.document["services"].children) {
    const std::string& image = service["image"].text;
    const std::string_view name = std::string_view(image).substr(image.rfind('/') + 1);
    if (name.substr(0, name.find_first_of(":@")) == "watchtower")
      project.warnings.push_back(
          service.diagnostic("Watchtower can update nothing here; to take new images, run "
                             "`edgeswarm stack deploy --pull`"));
  }
}

// A new program must not start after the migration of the old one.
void pull_steps_with_their_services(const Project& project, std::vector<StackService>& services) {
  const Value& defined = project.document["services"];
  for (const Value& service : defined.children) {
    if (service["pull_policy"].text != "always") continue;
    for (const Value& dependency : service["depends_on"].children) {
      if (dependency["condition"].text != "service_completed_successfully") continue;
      const Value* const step = defined.find(dependency.key);
      if (step == nullptr || (*step)["image"].text != service["image"].text) continue;
      std::ranges::find(services, project.name + "_" + step->key, &StackService::name)
          ->pulls_always = true;
    }
  }
}

}  // namespace

Result<Stack> plan_stack(Project& project) {
  note_swarm_keys(project);
  ES_CHECK(convert_jobs_to_services(project));
  ES_CHECK(apply_profiles(project));
  remove_empty_driver_options(project.document);
  const Value& document = project.document;
  if (document["services"].children.empty())
    return document.make_error("the stack has no services");
  for (const Value& volume : document["volumes"].children)
    ES_CHECK(check_section(volume, "volumes", project.warnings));
  Stack stack;
  for (const Value& service : document["services"].children) {
    ES_CHECK(check_service_name(service, project.name + "_" + service.key));
    ES_TRY(stack.services.emplace_back(), ServiceBuilder(project, service).build());
  }
  note_image_updaters(project);
  pull_steps_with_their_services(project, stack.services);
  ES_CHECK(apply_start_order(stack.services));
  ES_CHECK(apply_compose_defaults(project, stack.services));
  ES_CHECK(add_networks(project, stack));
  add_volumes(project, stack);
  ES_CHECK(add_files(project, FileKind::kSecret, stack));
  ES_CHECK(add_files(project, FileKind::kConfig, stack));
  return stack;
}

}  // namespace es::client::compose
