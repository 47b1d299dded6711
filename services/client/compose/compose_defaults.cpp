#include "services/client/compose/compose_defaults.h"

#include "core/base/text.h"
#include "core/model/container_name.h"
#include "core/model/health.h"
#include "core/model/mount.h"
#include "core/model/stack.h"
#include "services/client/console/document.h"
#include "services/client/spec/flag.h"

namespace es::client::compose {

namespace {

// Returns what shows that the service takes the others to be on its host; null if nothing does.
const char* single_host_sign(const Value& service, const Json& spec) {
  for (const Json& network : value_at(spec, "/TaskTemplate/Networks")) {
    if (text_at(network, "/Target") == "host") return "the host's network";
  }
  for (const Json& mount : value_at(spec, "/TaskTemplate/ContainerSpec/Mounts")) {
    const std::string source = normalized_path(text_at(mount, "/Source"));
    if (source.ends_with("/docker.sock") || source == "/var/run" || source == "/run")
      return "Docker's socket";
  }
  return service["pid"].text == "host"   ? "the host's processes"
         : service["ipc"].text == "host" ? "the host's IPC"
                                         : nullptr;
}

// On two nodes, the replicas would each have their own data, and nothing would show that.
bool replicas_share_data(const Json& spec) {
  if (number_at(spec, "/Mode/Replicated/Replicas") < 2) return false;
  for (const Json& mount : value_at(spec, "/TaskTemplate/ContainerSpec/Mounts")) {
    if (text_at(mount, "/Source").empty()) continue;
    if (text_at(mount, "/Type") == "volume" || !flag_at(mount, "/ReadOnly")) return true;
  }
  return false;
}

// Compose would not restart a program that fails, but in the field, nobody else does.
void set_restart_policy(const Value& service, Json& spec) {
  constexpr const char* kCondition = "/TaskTemplate/RestartPolicy/Condition";
  if (!spec["Mode"].contains("Replicated")) return;
  const bool is_step = !text_at(spec, kCondition).empty();
  if (service["restart"].text.empty())
    spec["TaskTemplate"]["RestartPolicy"]["Condition"] = is_step ? "none" : "on-failure";
  if (text_at(spec, kCondition) == "none" || service["restart"].text.starts_with("on-failure:"))
    container(spec)["Labels"][kRestartInterruptedLabel] = "true";
}

void name_containers(Project& project, const Value& service, Json& labels) {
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

Status apply_compose_defaults(Project& project, std::vector<StackObject>& services) {
  ES_CHECK(check_keys(project.document["x-edgeswarm"], "spread"));
  ES_TRY(const bool spreads, bool_of(project.document["x-edgeswarm.spread"]));
  std::vector<std::string> names;
  std::vector<StackObject*> members;
  std::string reason;
  for (StackObject& one : services) {
    const Value& service =
        *project.document["services"].find(one.name.substr(project.name.size() + 1));
    if (project.follows_swarm(service)) continue;
    set_restart_policy(service, one.spec);
    name_containers(project, service, container(one.spec)["Labels"]);
    names.push_back(service.key);
    members.push_back(&one);
    // Compose only labels a container as unhealthy, so its users never learn that a check is too strict.
    container(one.spec)["Labels"].emplace(kUnhealthyLabel, "report");
    if (const char* const sign = single_host_sign(service, one.spec))
      reason = service.key + " uses " + sign;
  }
  if (spreads) return {};
  for (StackObject* one : members) {
    Json& labels = container(one->spec)["Labels"];
    if (!reason.empty())
      labels.emplace(kAffinityLabel, project.name);
    else if (replicas_share_data(one->spec))
      labels.emplace(kAffinityLabel, one->name);
  }
  if (!reason.empty() && names.size() > 1)
    project.notes.push_back("Keeping " + joined_with(names, ", ") + " on one node, because " +
                            reason + "; `x-edgeswarm: {spread: true}` lets them spread");
  return {};
}

}  // namespace es::client::compose
