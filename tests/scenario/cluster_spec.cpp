#include "tests/scenario/cluster_spec.h"

#include "core/model/dependency.h"
#include "tests/scenario/cluster_values.h"

namespace es::scenario {

namespace {

constexpr int64_t kNano = 1'000'000'000;
constexpr int64_t kMillionths = 1'000'000;

// Reads an option with `parse` into `out`, if the line has it.
template <class T, class Parse>
Status take(Line& line, std::string_view key, T& out, Parse parse) {
  ES_TRY(const auto text, line.option(key));
  if (!text) return {};
  ES_TRY(auto value, parse(*text));
  out = static_cast<std::remove_cvref_t<decltype(out)>>(std::move(value));
  return {};
}

template <NamedEnum E>
Status take_enum(Line& line, std::string_view key, E& out) {
  ES_TRY(const auto text, line.option(key));
  if (!text || from_string(*text, out)) return {};
  return invalid("'" + std::string(key) + "=" + *text + "' is not one of its values");
}

Result<std::string> as_text(const std::string& text) { return text; }
Result<int64_t> as_cpu_nano(std::string_view text) { return parse_decimal(text, kNano); }
Result<int64_t> as_millionths(std::string_view text) { return parse_decimal(text, kMillionths); }
Result<int64_t> as_count(std::string_view text) { return parse_decimal(text, 1); }

Status take_resources(Line& line, const std::string& prefix, Resources& out) {
  ES_CHECK(take(line, prefix + "cpus", out.cpu_nano, as_cpu_nano));
  ES_CHECK(take(line, prefix + "memory", out.memory_bytes, parse_size));
  for (const auto& [kind, text] : line.options_below(prefix + "generic.")) {
    ES_TRY(out.generic[kind], as_count(text));
  }
  return {};
}

Status take_restart(Line& line, RestartPolicy& out) {
  ES_CHECK(take_enum(line, "restart.condition", out.condition));
  ES_CHECK(take(line, "restart.delay", out.delay, parse_duration));
  ES_CHECK(take(line, "restart.max_attempts", out.max_attempts, parse_number));
  return take(line, "restart.window", out.window, parse_duration);
}

Status take_placement(Line& line, Placement& out) {
  // A new list replaces the old one; one empty value clears it.
  if (const auto constraints = line.options("constraint"); !constraints.empty()) {
    out.constraints.clear();
    for (const std::string& list : constraints) {
      for (const std::string& constraint : split(list, ',')) {
        if (!constraint.empty()) out.constraints.push_back(constraint);
      }
    }
  }
  if (const auto spreads = line.options("spread"); !spreads.empty()) {
    out.preferences.clear();
    for (const std::string& list : spreads) {
      for (const std::string& descriptor : split(list, ',')) {
        if (!descriptor.empty()) out.preferences.push_back({{descriptor}});
      }
    }
  }
  if (const auto platforms = line.options("platform"); !platforms.empty()) {
    out.platforms.clear();
    for (const std::string& list : platforms) {
      for (const std::string& text : split(list, ',')) {
        if (text.empty()) continue;
        ES_TRY(Platform platform, parse_platform(text));
        out.platforms.push_back(std::move(platform));
      }
    }
  }
  return take(line, "max_per_node", out.max_replicas, parse_number);
}

Status take_update(Line& line, const std::string& prefix, std::optional<UpdateConfig>& out) {
  const UpdateConfig before = out ? *out : UpdateConfig();
  UpdateConfig config = before;
  ES_CHECK(take(line, prefix + "parallelism", config.parallelism, parse_number));
  ES_CHECK(take(line, prefix + "delay", config.delay, parse_duration));
  ES_CHECK(take(line, prefix + "monitor", config.monitor, parse_duration));
  ES_CHECK(
      take(line, prefix + "max_failure_ratio", config.max_failure_ratio_millionths, as_millionths));
  ES_CHECK(take_enum(line, prefix + "failure_action", config.failure_action));
  ES_CHECK(take_enum(line, prefix + "order", config.order));
  if (!(config == before)) out = config;
  return {};
}

// "ingress/tcp/8080:80"; without "8080:", the cluster chooses a port.
Result<PublishedPort> parse_published(const std::string& text) {
  const std::vector<std::string> words = split(text, '/');
  const Error wrong = invalid("'publish=" + text + "' is not MODE/PROTOCOL/PUBLISHED:TARGET");
  PublishedPort port;
  if (words.size() != 3 || !from_string(words[0], port.mode) ||
      !from_string(words[1], port.protocol))
    return wrong;
  const std::vector<std::string> numbers = split(words[2], ':');
  if (numbers.empty() || numbers.size() > 2) return wrong;
  const auto read = [&](const std::string& number, uint32_t& out) -> Status {
    ES_TRY(const uint64_t value, parse_number(number));
    out = static_cast<uint32_t>(value);
    return {};
  };
  if (numbers.size() == 2) ES_CHECK(read(numbers.front(), port.published));
  ES_CHECK(read(numbers.back(), port.target));
  return port;
}

// A new list replaces the old one; one empty value clears it.
Status take_networks(Line& line, ServiceSpec& spec) {
  EndpointSpec endpoint = spec.endpoint.value_or(EndpointSpec());
  ES_CHECK(take(line, "endpoint", endpoint.mode, as_text));
  if (const auto ports = line.options("publish"); !ports.empty()) {
    endpoint.ports.clear();
    for (const std::string& text : ports) {
      if (text.empty()) continue;
      ES_TRY(endpoint.ports.emplace_back(), parse_published(text));
    }
  }
  if (!(endpoint == spec.endpoint.value_or(EndpointSpec()))) spec.endpoint = endpoint;
  if (const auto networks = line.options("network"); !networks.empty()) {
    spec.task.own().networks.clear();
    for (const std::string& name : networks) {
      if (!name.empty()) spec.task.own().networks.push_back({name, {}});
    }
  }
  return {};
}

// "volume=data" or "volume=data:ro", also with "disposable" or "nfs" instead of "ro"; "bind=/srv".
Status take_mounts(Line& line, std::vector<Mount>& mounts) {
  std::vector<Mount> given;
  bool is_given = false;
  for (const MountType type : {MountType::kVolume, MountType::kBind}) {
    for (const std::string& text : line.options(to_string(type))) {
      is_given = true;
      if (text.empty()) continue;
      const std::vector<std::string> words = split(text, ':');
      Mount mount{type, words[0], "/mnt/" + std::to_string(given.size())};
      const std::string flag = words.size() > 1 ? words[1] : "";
      if (flag == "ro")
        mount.read_only = true;
      else if (flag == "disposable")
        mount.volume.labels[kDisposableLabel] = "true";
      else if (flag.starts_with("mirror-"))
        mount.volume.labels[kMirrorLabel] = flag.substr(flag.find('-') + 1);
      else if (flag == "failover")
        mount.volume.labels = {{kMirrorLabel, "10s"}, {kFailoverLabel, "30s"}};
      else if (flag == "nfs")
        mount.volume.driver.options = {{"type", "nfs"}, {"o", "addr=nas"}, {"device", ":/export"}};
      else if (!flag.empty())
        return invalid("'" + flag + "' is none of ro, disposable, mirror-AGE, failover and nfs");
      given.push_back(std::move(mount));
    }
  }
  if (is_given) mounts = std::move(given);
  return {};
}

Status take_health(Line& line, std::optional<HealthCheck>& out) {
  HealthCheck check = out.value_or(HealthCheck{});
  ES_TRY(const auto command, line.option("health"));
  if (command == "none")
    check.test = {"NONE"};
  else if (command)
    check.test = {"CMD-SHELL", *command};
  ES_CHECK(take(line, "health.interval", check.interval, parse_duration));
  ES_CHECK(take(line, "health.start_period", check.start_period, parse_duration));
  ES_CHECK(take(line, "health.start_interval", check.start_interval, parse_duration));
  ES_CHECK(take(line, "health.retries", check.retries, as_count));
  if (check != HealthCheck{}) out = std::move(check);
  return {};
}

}  // namespace

Status take_mode(Line& line, ServiceMode& mode) {
  ES_TRY(const auto name, line.option("mode"));
  if (name) {
    mode = {};
    if (*name == "replicated")
      mode.replicated.emplace();
    else if (*name == "global")
      mode.global.emplace();
    else if (*name == "replicated-job")
      mode.replicated_job.emplace();
    else if (*name == "global-job")
      mode.global_job.emplace();
    else
      return invalid("'mode=" + *name + "' is not one of its values");
  }
  if (mode.replicated_job) {
    ReplicatedJobMode& job = *mode.replicated_job;
    ES_CHECK(take(line, "max_concurrent", job.max_concurrent, parse_number));
    ES_CHECK(take(line, "total", job.total_completions, parse_number));
    // As in `docker service create --mode replicated-job --replicas N`, N sets both the total and
    // the concurrent tasks.
    ES_TRY(const auto replicas, line.option("replicas"));
    if (!replicas) return {};
    ES_TRY(const uint64_t count, parse_number(*replicas));
    if (!job.max_concurrent) job.max_concurrent = count;
    if (!job.total_completions) job.total_completions = count;
    return {};
  }
  if (mode.replicated) return take(line, "replicas", mode.replicated->replicas, parse_number);
  return {};
}

Status take_service_options(Line& line, ServiceSpec& spec) {
  TaskSpec& task = spec.task.own();
  ES_CHECK(take_health(line, task.container.health_check));
  ES_CHECK(take(line, "image", task.container.image, as_text));
  ES_CHECK(take(line, "stop_grace", task.container.stop_grace_period, parse_duration));
  ES_CHECK(take_mounts(line, task.container.mounts));
  for (const std::string& image : line.options("behaves_as"))
    task.container.env = {"BEHAVES_AS=" + image};
  for (const std::string& list : line.options("devices"))
    task.container.labels[kDevicesLabel] = list;
  for (const std::string& list : line.options("shared_devices"))
    task.container.labels[kSharedDevicesLabel] = list;
  for (const auto& [option, label] : {std::pair("affinity", kAffinityLabel),
                                      {"create", kCreateHostPathsLabel},
                                      {"network_mode", kNetworkModeLabel},
                                      {"restart_interrupted", kRestartInterruptedLabel}}) {
    for (const std::string& value : line.options(option)) task.container.labels[label] = value;
  }
  for (const std::string& action : line.options("unhealthy"))
    task.container.labels[kUnhealthyLabel] = action;
  ES_CHECK(take_mode(line, spec.mode));
  ES_CHECK(take_resources(line, "reserve.", task.resources.reservations));
  ES_CHECK(take_resources(line, "limit.", task.resources.limits));
  ES_CHECK(take_placement(line, task.placement));
  ES_CHECK(take_networks(line, spec));
  ES_CHECK(take_restart(line, task.restart));
  ES_CHECK(take_update(line, "update.", spec.update));
  ES_CHECK(take_update(line, "rollback.", spec.rollback));
  ES_TRY(const auto dependencies, line.option("depends_on"));
  if (dependencies) task.container.labels[kDependsOnLabel] = *dependencies;
  for (auto& [key, value] : line.options_below("label.")) spec.labels[key] = std::move(value);
  ES_TRY(const auto padding, line.option("padding"));
  if (padding) {
    ES_TRY(const int64_t bytes, parse_size(*padding));
    task.container.env = {"PADDING=" + std::string(static_cast<size_t>(bytes), 'x')};
  }
  return {};
}

Status take_outcome(Line& line, sim::Behaviour& behaviour) {
  ES_CHECK(take(line, "exits", behaviour.exits_with, as_count));
  ES_TRY(const auto writes, line.option("writes"));
  ES_TRY(behaviour.writes, parse_switch(writes.value_or("yes"), "yes", "no"));
  ES_TRY(const auto cuts, line.option("cuts_uplink"));
  ES_TRY(behaviour.cuts_uplink, parse_switch(cuts.value_or("no"), "yes", "no"));
  ES_TRY(const auto healthy, line.option("healthy"));
  std::vector<std::string> delays = line.options("after");
  if (delays.size() > (healthy && behaviour.exits_with ? 2u : 1u))
    return invalid("'after' is given too often");
  if (delays.empty()) delays = {"0"};
  ES_TRY(behaviour.exits_after, parse_duration(delays.front()));
  if (!healthy) return {};
  ES_TRY(behaviour.healthy_from, parse_duration(delays.back()));
  ES_TRY(const bool is_healthy, parse_switch(*healthy, "yes", "no"));
  ES_CHECK(take(line, "sickens", behaviour.healthy_until, parse_duration));
  if (!is_healthy) behaviour.healthy_until = Duration{};
  // The first probe that counts decides the health.
  behaviour.health_check = {.test = {"CMD", "check"},
                            .interval = seconds(1),
                            .start_period = std::max(behaviour.healthy_from, milliseconds(1)),
                            .retries = 1};
  return {};
}

Result<NodeDescription> take_description(Line& line) {
  NodeDescription description;
  description.platform = parse_architecture("arm64");
  description.resources.cpu_nano = 4 * kNano;
  description.resources.memory_bytes = int64_t{1} << 30;
  ES_CHECK(take(line, "cpus", description.resources.cpu_nano, as_cpu_nano));
  ES_CHECK(take(line, "memory", description.resources.memory_bytes, parse_size));
  ES_CHECK(
      take(line, "arch", description.platform,
           [](const std::string& text) -> Result<Platform> { return parse_architecture(text); }));
  ES_CHECK(take(line, "os", description.platform.os, as_text));
  ES_TRY(const auto compat, line.option("runs_32_bit"));
  description.platform.runs_32_bit = compat.value_or("no") == "yes";
  ES_TRY(const auto encrypts, line.option("encrypts"));
  if (encrypts.value_or("no") == "yes") description.tunnel_key = std::string(32, 'k');
  ES_TRY(const auto undervoltage, line.option("undervoltage"));
  description.board.had_undervoltage = undervoltage.value_or("no") == "yes";
  ES_TRY(const auto ipv6, line.option("ipv6"));
  description.ipv6_networks = ipv6.value_or("yes") == "yes";
  for (const auto& [kind, text] : line.options_below("generic.")) {
    ES_TRY(description.resources.generic[kind], as_count(text));
  }
  for (auto& [key, value] : line.options_below("engine."))
    description.engine_labels[key] = std::move(value);
  return description;
}

Status take_node_options(Line& line, NodeSpec& spec) {
  ES_TRY(const auto padding, line.option("padding"));
  if (padding) {
    ES_TRY(const int64_t bytes, parse_size(*padding));
    spec.labels["padding"] = std::string(static_cast<size_t>(bytes), 'x');
  }
  ES_CHECK(take_enum(line, "availability", spec.availability));
  ES_CHECK(take_enum(line, "role", spec.role));
  for (auto& [key, value] : line.options_below("label.")) {
    if (value.empty())
      spec.labels.erase(key);
    else
      spec.labels[key] = std::move(value);
  }
  return {};
}

}  // namespace es::scenario
