#include "services/client/compose/service_builder.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/model/floating_address.h"
#include "core/model/task_settings.h"
#include "services/client/compose/extension.h"
#include "services/client/compose/keys.h"
#include "services/client/console/document.h"
#include "services/client/spec/flag.h"
#include "services/shared/specs/service_spec.h"

namespace es::client::compose {

// The rules apply in this order.
const ServiceBuilder::Rule ServiceBuilder::kRules[] = {
    {"image", &B::read_image},
    {"build", &B::read_build},
    {"pull_policy", &B::read_pull_policy},
    {"command", &B::read_words, "Args"},
    {"entrypoint", &B::read_words, "Command"},
    {"uts", &B::read_uts, "hostname"},
    {"hostname", &B::read_text, "hostname"},
    {"user", &B::read_text, "user"},
    {"working_dir", &B::read_text, "workdir"},
    {"tty", &B::read_bool, "tty"},
    {"stdin_open", &B::read_stdin_open},
    {"init", &B::read_bool, "init"},
    {"read_only", &B::read_bool, "read-only"},
    {"stop_grace_period", &B::read_text, "stop-grace-period"},
    {"stop_signal", &B::read_text, "stop-signal"},
    {"oom_score_adj", &B::read_text, "oom-score-adj"},
    {"cap_drop", &B::read_text, "cap-drop", kEachItem},
    {"cap_add", &B::read_text, "cap-add", kEachItem},
    {"env_file", &B::read_variable_file, "env", kEachItem},
    {"environment", &B::read_variable, "env", kEachMember},
    {"label_file", &B::read_variable_file, "container-label", kEachItem},
    {"labels", &B::read_pair, "container-label", kEachMember},
    {"labels", &B::read_balena_label, "mount", kEachMember},
    {"devices", &B::read_device, kDevicesLabel, kEachItem},
    {"device_cgroup_rules", &B::read_setting, kDeviceRulesLabel, kEachItem},
    {"group_add", &B::read_group, kGroupAddLabel, kEachItem},
    {"security_opt", &B::read_setting, kSecurityOptLabel, kEachItem},
    {"privileged", &B::read_privileged, kPrivilegedLabel},
    {"pid", &B::read_setting, kPidLabel},
    {"ipc", &B::read_setting, kIpcLabel},
    {"shm_size", &B::read_shm_size, kShmSizeLabel},
    {"sysctls", &B::read_pair, "sysctl", kEachMember},
    {"ulimits", &B::read_ulimit, "ulimit", kEachMember},
    {"extra_hosts", &B::read_host, "host", kEachChild},
    {"dns", &B::read_optional_text, "dns", kEachItem},
    {"dns_search", &B::read_optional_text, "dns-search", kEachItem},
    {"dns_opt", &B::read_optional_text, "dns-option", kEachItem},
    {"logging.driver", &B::read_text, "log-driver"},
    {"logging.options", &B::read_pair, "log-opt", kEachMember},
    {"healthcheck.test", &B::read_health_test, "health-cmd"},
    {"healthcheck.interval", &B::read_text, "health-interval"},
    {"healthcheck.timeout", &B::read_text, "health-timeout"},
    {"healthcheck.retries", &B::read_text, "health-retries"},
    {"healthcheck.start_period", &B::read_text, "health-start-period"},
    {"healthcheck.start_interval", &B::read_text, "health-start-interval"},
    {"healthcheck.disable", &B::read_bool, "no-healthcheck"},
    {"ports", &B::read_port, "publish", kEachItem},
    {"networks", &B::read_network, "network", kEachMember},
    {"secrets", &B::read_file_reference, "secret", kEachItem},
    {"configs", &B::read_file_reference, "config", kEachItem},
    {"tmpfs", &B::read_tmpfs, "mount", kEachItem},  // a volume at the same path replaces it
    {"volumes", &B::read_volume, "mount", kEachItem},
    {"depends_on", &B::read_dependency, "depends-on", kEachChild},
    {"restart", &B::read_restart},
    {"cpu_quota", &B::read_cpu_quota},
    {"cpus", &B::read_limit, "limit-cpu"},
    {"mem_limit", &B::read_limit, "limit-memory"},
    {"mem_reservation", &B::read_limit, "reserve-memory"},
    {"pids_limit", &B::read_limit, "limit-pids"},
    {"deploy.mode", &B::read_text, "mode"},
    {"scale", &B::read_text, "replicas"},
    {"deploy.replicas", &B::read_text, "replicas"},
    {"deploy.endpoint_mode", &B::read_text, "endpoint-mode"},
    {"deploy.labels", &B::read_pair, "label", kEachMember},
    {"deploy.placement.constraints", &B::read_text, "constraint", kEachItem},
    {"deploy.placement.preferences", &B::read_preference, "placement-pref", kEachItem},
    {"deploy.placement.max_replicas_per_node", &B::read_text, "replicas-max-per-node"},
    {"deploy.resources.limits.cpus", &B::read_text, "limit-cpu"},
    {"deploy.resources.limits.memory", &B::read_text, "limit-memory"},
    {"memswap_limit", &B::read_swap_limit, kMemorySwapLabel},  // after both limits of memory
    {"deploy.resources.limits.pids", &B::read_text, "limit-pids"},
    {"deploy.resources.reservations.cpus", &B::read_text, "reserve-cpu"},
    {"deploy.resources.reservations.memory", &B::read_text, "reserve-memory"},
    {"deploy.resources.reservations.generic_resources", &B::read_resource, "generic-resource",
     kEachItem},
    {"deploy.restart_policy.condition", &B::read_restart_condition, "restart-condition"},
    {"deploy.restart_policy.delay", &B::read_text, "restart-delay"},
    {"deploy.restart_policy.max_attempts", &B::read_text, "restart-max-attempts"},
    {"deploy.restart_policy.window", &B::read_text, "restart-window"},
    {"deploy.update_config.parallelism", &B::read_text, "update-parallelism"},
    {"deploy.update_config.delay", &B::read_text, "update-delay"},
    {"deploy.update_config.monitor", &B::read_text, "update-monitor"},
    {"deploy.update_config.failure_action", &B::read_text, "update-failure-action"},
    {"deploy.update_config.max_failure_ratio", &B::read_text, "update-max-failure-ratio"},
    {"deploy.update_config.order", &B::read_text, "update-order"},
    {"deploy.rollback_config.parallelism", &B::read_text, "rollback-parallelism"},
    {"deploy.rollback_config.delay", &B::read_text, "rollback-delay"},
    {"deploy.rollback_config.monitor", &B::read_text, "rollback-monitor"},
    {"deploy.rollback_config.failure_action", &B::read_text, "rollback-failure-action"},
    {"deploy.rollback_config.max_failure_ratio", &B::read_text, "rollback-max-failure-ratio"},
    {"deploy.rollback_config.order", &B::read_text, "rollback-order"},
};

Result<StackService> ServiceBuilder::build() {
  ES_CHECK(check(service_, "services"));
  if (!service_["image"] && !service_["build"])
    return service_.make_error("the key image is missing");
  spec_["Name"] = project_.name + "_" + service_.key;
  spec_["Mode"]["Replicated"] = Json::object();
  spec_["EndpointSpec"] = Json::object();
  for (const Rule& rule : kRules) {
    const Value& value = service_[rule.key];
    if (!value) continue;
    if (rule.scope == kEachMember && value.kind != Value::Kind::kMapping)
      return value.make_error("must be a mapping");
    if (rule.scope == kEachItem && value.kind == Value::Kind::kMapping)
      return value.make_error("must be a list");
    const bool is_one = rule.scope == kWhole || value.kind == Value::Kind::kScalar;
    for (const Value& one : is_one ? std::span(&value, 1) : value.children)
      ES_CHECK((this->*rule.read)(one, rule.flag));
  }
  ES_TRY(const std::string mode, network_mode());
  if (mode.starts_with(kServiceNetworkPrefix)) {
    container()["Labels"][kNetworkModeLabel] = mode;
  } else if (!mode.empty()) {
    ES_CHECK(set("network", mode, service_));
    if (!service_["ports"].children.empty()) {
      spec_["EndpointSpec"].erase("Ports");
      project_.warnings.push_back(service_["ports"].diagnostic(
          "as in Docker, nothing is published with network_mode " + mode));
    }
  } else if (service_["networks"].children.empty()) {
    Value default_network;
    default_network.key = "default";
    ES_CHECK(read_network(default_network, "network"));
  }
  if (!project_.in_place_node.empty() && stays_in_place() &&
      (mode == "host" || service_["devices"]))
    ES_CHECK(set("constraint", "node.id==" + project_.in_place_node, service_));
  escape_templates();
  ES_TRY(const Labels mirror, mirror_labels_of(service_, service_["deploy.labels"]));
  for (const auto& [label, text] : mirror) spec_["Labels"][label] = text;
  if (service_[kExtensionKey][kFloatingAddressKey]) spec_["Labels"][kFollowLabel] = "true";
  if (service_["image"]) spec_["Labels"][kImageLabel] = service_["image"].text;
  spec_["Labels"][kStackLabel] = project_.name;
  container()["Labels"][kStackLabel] = project_.name;
  if (!project_.in_place_node.empty())
    spec_["Labels"][kInPlaceLabel] = project_.in_place_node + ":" + project_.directory;
  sort_lists();
  return finish();
}

Result<StackService> ServiceBuilder::finish() {
  out_.location = service_.diagnostic("");
  Result<ServiceSpec> spec = specs::read_service_spec(spec_, out_.unknown_fields);
  if (!spec.ok()) return prefixed(out_.location, spec.error());
  out_.spec = std::move(*spec);
  for (const size_t index : relative_mounts_)
    out_.relative_targets.push_back(out_.container().mounts[index].target);
  out_.sets_update_order = static_cast<bool>(service_["deploy.update_config.order"]);
  out_.sets_failure_action = static_cast<bool>(service_["deploy.update_config.failure_action"]);
  out_.sets_rollback_order = static_cast<bool>(service_["deploy.rollback_config.order"]);
  return std::move(out_);
}

Status ServiceBuilder::check(const Value& map, const std::string& section) {
  ES_CHECK(check_section(map, section, project_.warnings));
  for (const Value& child : map.children) {
    // The reader of a rule checks the keys below that of the rule.
    const std::string inner = section + "." + child.key;
    const std::string prefix = std::string(cut_at(inner, '.').second) + ".";
    const auto is_below = [&](const Rule& rule) { return rule.key.starts_with(prefix); };
    if (std::ranges::any_of(kRules, is_below)) ES_CHECK(check(child, inner));
  }
  return {};
}

// Sorts lists as Docker's client does. Otherwise, a deploy with the other client would replace all
// tasks.
void ServiceBuilder::sort_lists() {
  const auto sort = [](Json& holder, const char* name, const char* by) {
    if (!holder.contains(name)) return;
    std::multimap<Json, Json> sorted;
    for (const Json& one : holder[name]) sorted.emplace(value_at(one, by), one);
    holder[name].clear();
    for (const auto& [key, one] : sorted) holder[name].push_back(one);
  };
  for (const char* name : {"CapabilityAdd", "CapabilityDrop"}) {
    if (std::ranges::count(value_at(container(), ("/" + std::string(name)).c_str()), Json("ALL")) >
        0)
      container()[name] = Json::array({"ALL"});
    sort(container(), name, "");
  }
  sort(container(), "Env", "");
  sort(container(), "Ulimits", "/Name");
  sort(container(), "Secrets", "/SecretName");
  sort(container(), "Configs", "/ConfigName");
  sort(spec_["TaskTemplate"], "Networks", "/Target");
  sort(spec_["EndpointSpec"], "Ports", "/PublishedPort");
}

bool ServiceBuilder::stays_in_place() const {
  return !project_.follows_swarm() && !service_["deploy.mode"].text.starts_with("global");
}

Json& ServiceBuilder::container() { return client::container(spec_); }

Status ServiceBuilder::set(std::string_view flag, const std::string& text, const Value& from) {
  const Status applied = create_flag(flag)(spec_, text);
  return applied.ok() ? applied : from.make_error(applied.error().message);
}

}  // namespace es::client::compose
