#include <array>

#include "services/client/spec/flag.h"
#include "services/client/spec/values.h"
#include "services/shared/json/json.h"

namespace es::client {

namespace {

Status set_replicas(Json& spec, const std::string& text) {
  ES_TRY(const uint64_t count, parse_count(text));
  Json& mode = spec["Mode"];
  if (mode.contains("Global") || mode.contains("GlobalJob"))
    return invalid("replicas can only be used with replicated or replicated-job mode");
  if (!mode.contains("ReplicatedJob")) {
    mode["Replicated"]["Replicas"] = count;
    return {};
  }
  Json& job = mode["ReplicatedJob"];
  job["TotalCompletions"] = count;
  if (!job.contains("MaxConcurrent")) job["MaxConcurrent"] = count;
  return {};
}

Status set_max_concurrent(Json& spec, const std::string& text) {
  ES_TRY(const uint64_t count, parse_count(text));
  Json& mode = spec["Mode"];
  if (!mode.contains("ReplicatedJob"))
    return invalid("max-concurrent can only be used with replicated-job mode");
  mode["ReplicatedJob"]["MaxConcurrent"] = count;
  return {};
}

}  // namespace

Status set_mode(Json& spec, const std::string& text) {
  struct Mode {
    std::string_view name;
    const char* member;
  };
  constexpr std::array kModes{Mode{"replicated", "Replicated"}, Mode{"global", "Global"},
                              Mode{"replicated-job", "ReplicatedJob"},
                              Mode{"global-job", "GlobalJob"}};
  for (const Mode& mode : kModes) {
    if (mode.name != text) continue;
    spec["Mode"] = Json{{mode.member, Json::object()}};
    return {};
  }
  return invalid("must be replicated, global, replicated-job or global-job");
}

std::vector<SpecFlag> scheduling_flags() {
  const SpecPart reservations = spec_part("/TaskTemplate/Resources/Reservations");
  const SpecPart limits = spec_part("/TaskTemplate/Resources/Limits");
  const SpecPart restart_policy = spec_part("/TaskTemplate/RestartPolicy");
  return {
      {"reserve-cpu", "CPUS", "CPUs to reserve for each task, for example 0.25",
       set_member(reservations, "NanoCPUs", parse_cpus)},
      {"reserve-memory", "SIZE", "Memory to reserve for each task, for example 64m",
       set_member(reservations, "MemoryBytes", parse_size)},
      {"limit-cpu", "CPUS", "CPU limit for each task, for example 0.5",
       set_member(limits, "NanoCPUs", parse_cpus)},
      {"limit-memory", "SIZE", "Memory limit for each task; a task above it is killed",
       set_member(limits, "MemoryBytes", parse_size)},
      {"limit-pids", "N", "Process limit for each task (0: the node's default)",
       set_member(limits, "Pids", parse_count)},
      {"endpoint-mode", "MODE",
       "Resolve the service name to a virtual IP (vip, default) "
       "or to the addresses of its tasks (dnsrr)",
       set_member(spec_part("/EndpointSpec"), "Mode", one_of({"vip", "dnsrr"}))},
      {"replicas", "N", "Number of tasks (default 1)", set_replicas},
      {"max-concurrent", "N",
       "Number of job tasks that run at the same time (default: all replicas)", set_max_concurrent},
      {"replicas-max-per-node", "N", "Maximum number of tasks per node (0: no limit)",
       set_member(spec_part("/TaskTemplate/Placement"), "MaxReplicas", parse_count)},
      {"restart-condition", "CONDITION",
       "When to restart a task: none, on-failure or any (default any)",
       set_member(restart_policy, "Condition", one_of({"none", "on-failure", "any"}))},
      {"restart-delay", "DURATION", "Delay before a restart (default 5s)",
       set_member(restart_policy, "Delay", parse_nanoseconds)},
      {"restart-max-attempts", "N", "Maximum number of restarts (0: no limit)",
       set_member(restart_policy, "MaxAttempts", parse_count)},
      {"restart-window", "DURATION", "Count only restarts within this time",
       set_member(restart_policy, "Window", parse_nanoseconds)},
  };
}

}  // namespace es::client
