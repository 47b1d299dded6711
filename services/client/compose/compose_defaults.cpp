#include "services/client/compose/compose_defaults.h"

#include <algorithm>

#include "core/model/container_name.h"
#include "core/model/health.h"
#include "core/model/job_schedule.h"
#include "core/model/stack.h"
#include "services/client/compose/affinity.h"
#include "services/client/compose/extension.h"

namespace es::client::compose {

namespace {

// Returns the first key of the service that Docker Compose does not act on; null if there is none.
// The keys that tune a release, place a task or schedule a job do not count, because our own guide
// teaches them.
const Value* find_swarm_key(const Value& service) {
  const Value& deploy = service["deploy"];
  const auto is_foreign = [](const Value& label) { return !label.key.starts_with("edgeswarm."); };
  if (deploy["mode"] && deploy["mode"].text != "replicated" && deploy["mode"].text != "global" &&
      deploy["labels"].find(kScheduleLabel) == nullptr)
    return &deploy["mode"];
  if (std::ranges::any_of(deploy["labels"].children, is_foreign)) return &deploy["labels"];
  return deploy["endpoint_mode"] ? &deploy["endpoint_mode"] : nullptr;
}

// Compose would not restart a program that fails, but in the field, nobody else does.
void set_restart_policy(Project& project, const Value& service, ServiceSpec& spec) {
  using enum RestartCondition;
  if (!spec.mode.replicated && !spec.mode.global) return;
  TaskSpec& task = spec.task.own();
  const Value& condition = service["deploy.restart_policy.condition"];
  if (!condition && service["restart"].text.empty()) {
    // Only apply_start_order() can have set this condition.
    const bool is_step = task.restart.condition == kOnFailure;
    task.restart.condition = is_step ? kNone : kOnFailure;
  } else if (condition && condition.text != "on-failure" && task.restart.condition == kOnFailure) {
    project.warnings.push_back(condition.diagnostic(
        "another service waits for this one to complete, so it is restarted only on failure"));
  }
  if (task.restart.condition == kNone || task.restart.max_attempts > 0)
    task.container.labels[kRestartInterruptedLabel] = "true";
}

void name_containers(Project& project, const Value& service, Labels& labels) {
  labels.emplace("com.docker.compose.project", project.name);
  labels.emplace("com.docker.compose.service", service.key);
  const Value& name = service["container_name"];
  if (is_container_name_pattern(name.text))
    labels.emplace(kContainerNameLabel, name.text);
  else if (!name.text.empty())
    project.warnings.push_back(
        name.diagnostic("cannot name a container; use letters, digits, '_', '.' and '-'"));
  // The error for an invalid name of a service must not be one about this label.
  const std::string numbered = project.name + "-" + service.key + "-#";
  if (is_container_name_pattern(numbered)) labels.emplace(kContainerNameLabel, numbered);
}

}  // namespace

void note_swarm_keys(Project& project) {
  if (project.document[kExtensionKey]["defaults"]) return;
  for (const Value& service : project.document["services"].children) {
    const Value* const key = find_swarm_key(service);
    if (key == nullptr) continue;
    return project.notes.push_back("Using Compose's defaults, although only Swarm knows " +
                                   key->path +
                                   "; if the file was written for Swarm, add the line "
                                   "`x-edgeswarm: {defaults: swarm}`");
  }
}

Status apply_compose_defaults(Project& project, std::vector<StackService>& services) {
  for (StackService& one : services) {
    if (project.follows_swarm()) break;
    const Value& service = definition_of(project, one);
    set_restart_policy(project, service, one.spec);
    name_containers(project, service, one.own_container().labels);
    // Compose only labels a container as unhealthy, so its users never learn that a check is too strict.
    one.own_container().labels.emplace(kUnhealthyLabel, "report");
  }
  return apply_affinity(project, services);
}

}  // namespace es::client::compose
