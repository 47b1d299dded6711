#include "services/cli/compose/service_builder.h"

#include <algorithm>

#include "core/base/text.h"
#include "services/cli/client/document.h"
#include "services/cli/spec/flag.h"

namespace es::cli::compose {

namespace {

// As Docker does. The last three are from the Compose specification.
constexpr std::string_view kIgnoredKeys =
    "build cgroup_parent cgroupns_mode container_name depends_on devices domainname expose "
    "external_links ipc links mac_address network_mode pid privileged security_opt shm_size "
    "userns_mode isolation develop platform pull_policy";

constexpr std::pair<std::string_view, std::string_view> kForbiddenKeys[] = {
    {"cpu_quota cpu_shares cpus cpuset mem_limit mem_reservation memswap_limit pids_limit",
     "use deploy.resources"},
    {"extends", "use YAML anchors, or several files"},
    {"volume_driver volumes_from", "define a volume below the top-level key volumes"},
    {"credential_spec", "it applies only to Windows containers"}};

bool has_word(std::string_view words, const std::string& word) {
  return std::ranges::count(parts_of(words, ' '), word) > 0;
}

}  // namespace

// They apply in this order.
const ServiceBuilder::Rule ServiceBuilder::kRules[] = {
    {"image", &B::image},
    {"command", &B::words, "Args"},
    {"entrypoint", &B::words, "Command"},
    {"hostname", &B::text, "hostname"},
    {"user", &B::text, "user"},
    {"working_dir", &B::text, "workdir"},
    {"tty", &B::truth, "tty"},
    {"stdin_open", &B::open_input},
    {"init", &B::truth, "init"},
    {"read_only", &B::truth, "read-only"},
    {"stop_grace_period", &B::text, "stop-grace-period"},
    {"stop_signal", &B::text, "stop-signal"},
    {"oom_score_adj", &B::text, "oom-score-adj"},
    {"cap_drop", &B::text, "cap-drop", kEachItem},
    {"cap_add", &B::text, "cap-add", kEachItem},
    {"group_add", &B::text, "group", kEachItem},
    {"env_file", &B::path, "env-file", kEachItem},
    {"environment", &B::variable, "env", kEachMember},
    {"labels", &B::pair, "container-label", kEachMember},
    {"sysctls", &B::pair, "sysctl", kEachMember},
    {"ulimits", &B::ulimit, "ulimit", kEachMember},
    {"extra_hosts", &B::host, "host", kEachOfBoth},
    {"dns", &B::text, "dns", kEachItem},
    {"dns_search", &B::text, "dns-search", kEachItem},
    {"dns_opt", &B::text, "dns-option", kEachItem},
    {"logging.driver", &B::text, "log-driver"},
    {"logging.options", &B::pair, "log-opt", kEachMember},
    {"healthcheck.test", &B::health_test, "health-cmd"},
    {"healthcheck.interval", &B::text, "health-interval"},
    {"healthcheck.timeout", &B::text, "health-timeout"},
    {"healthcheck.retries", &B::text, "health-retries"},
    {"healthcheck.start_period", &B::text, "health-start-period"},
    {"healthcheck.start_interval", &B::text, "health-start-interval"},
    {"healthcheck.disable", &B::truth, "no-healthcheck"},
    {"ports", &B::port, "publish", kEachItem},
    {"networks", &B::network, "network", kEachMember},
    {"secrets", &B::file, "secret", kEachItem},
    {"configs", &B::file, "config", kEachItem},
    {"tmpfs", &B::tmpfs, "mount", kEachItem},  // a volume at the same path replaces it
    {"volumes", &B::volume, "mount", kEachItem},
    {"restart", &B::restart},
    {"deploy.mode", &B::text, "mode"},
    {"deploy.replicas", &B::text, "replicas"},
    {"deploy.endpoint_mode", &B::text, "endpoint-mode"},
    {"deploy.labels", &B::pair, "label", kEachMember},
    {"deploy.placement.constraints", &B::text, "constraint", kEachItem},
    {"deploy.placement.preferences", &B::preference, "placement-pref", kEachItem},
    {"deploy.placement.max_replicas_per_node", &B::text, "replicas-max-per-node"},
    {"deploy.resources.limits.cpus", &B::text, "limit-cpu"},
    {"deploy.resources.limits.memory", &B::text, "limit-memory"},
    {"deploy.resources.limits.pids", &B::text, "limit-pids"},
    {"deploy.resources.reservations.cpus", &B::text, "reserve-cpu"},
    {"deploy.resources.reservations.memory", &B::text, "reserve-memory"},
    {"deploy.resources.reservations.generic_resources", &B::resource, "generic-resource",
     kEachItem},
    {"deploy.restart_policy.condition", &B::text, "restart-condition"},
    {"deploy.restart_policy.delay", &B::text, "restart-delay"},
    {"deploy.restart_policy.max_attempts", &B::text, "restart-max-attempts"},
    {"deploy.restart_policy.window", &B::text, "restart-window"},
    {"deploy.update_config.parallelism", &B::text, "update-parallelism"},
    {"deploy.update_config.delay", &B::text, "update-delay"},
    {"deploy.update_config.monitor", &B::text, "update-monitor"},
    {"deploy.update_config.failure_action", &B::text, "update-failure-action"},
    {"deploy.update_config.max_failure_ratio", &B::text, "update-max-failure-ratio"},
    {"deploy.update_config.order", &B::text, "update-order"},
    {"deploy.rollback_config.parallelism", &B::text, "rollback-parallelism"},
    {"deploy.rollback_config.delay", &B::text, "rollback-delay"},
    {"deploy.rollback_config.monitor", &B::text, "rollback-monitor"},
    {"deploy.rollback_config.failure_action", &B::text, "rollback-failure-action"},
    {"deploy.rollback_config.max_failure_ratio", &B::text, "rollback-max-failure-ratio"},
    {"deploy.rollback_config.order", &B::text, "rollback-order"},
};

Result<Json> ServiceBuilder::build() {
  ES_CHECK(check(service_, ""));
  if (!service_["image"])
    return service_.wrong("the key image is missing; stacks do not build images");
  spec_["Name"] = project_.name + "_" + service_.key;
  spec_["Mode"]["Replicated"] = Json::object();
  spec_["EndpointSpec"] = Json::object();
  for (const Rule& rule : kRules) {
    const Value& value = service_[rule.key];
    if (!value) continue;
    if (rule.reach == kEachMember && value.kind != Value::Kind::kMap)
      return value.wrong("must be a mapping");
    if (rule.reach == kEachItem && value.kind == Value::Kind::kMap)
      return value.wrong("must be a list");
    const bool is_one = rule.reach == kWhole || value.kind == Value::Kind::kText;
    for (const Value& one : is_one ? std::span(&value, 1) : value.children)
      ES_CHECK((this->*rule.read)(one, rule.flag));
  }
  if (service_["networks"].children.empty()) {
    Value standard;
    standard.key = "default";
    ES_CHECK(network(standard, "network"));
  }
  spec_["Labels"][kImageLabel] = service_["image"].text;
  spec_["Labels"][kStackLabel] = project_.name;
  container()["Labels"][kStackLabel] = project_.name;
  sort_lists();
  return std::move(spec_);
}

Status ServiceBuilder::check(const Value& map, const std::string& prefix) {
  if (map && map.kind != Value::Kind::kMap) return map.wrong("must be a mapping");
  std::vector<std::string> known;
  for (const Rule& rule : kRules) {
    if (rule.key.starts_with(prefix))
      known.emplace_back(cut_at(rule.key.substr(prefix.size()), '.').first);
  }
  for (const Value& child : map.children) {
    const std::string key = prefix + child.key;
    for (const auto& [keys, advice] : kForbiddenKeys) {
      if (has_word(keys, key))
        return child.wrong("stacks do not allow this key; " + std::string(advice));
    }
    if (child.key.starts_with("x-")) continue;
    if (has_word(kIgnoredKeys, key))
      project_.warnings.push_back(child.say("stacks ignore this key"));
    else if (std::ranges::count(known, child.key) == 0)
      return unknown_key(child, known);
    else if (std::ranges::count(kRules, key, &Rule::key) == 0)
      ES_CHECK(check(child, key + "."));
  }
  return {};
}

// As Docker's client does. Otherwise, a deploy with the other client would replace all tasks.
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

Json& ServiceBuilder::container() { return cli::container(spec_); }

Status ServiceBuilder::set(std::string_view flag, const std::string& text, const Value& from) {
  const Status applied = create_flag(flag)(spec_, text);
  return applied.ok() ? applied : from.wrong(applied.error().message);
}

}  // namespace es::cli::compose
