#include "services/client/compose/affinity.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/model/host_path.h"
#include "core/model/mount.h"
#include "core/model/stack.h"
#include "core/model/volume.h"
#include "services/client/compose/extension.h"
#include "services/client/console/document.h"
#include "services/client/spec/flag.h"

namespace es::client::compose {

namespace {

constexpr const char* kSpreadLine = "`x-edgeswarm: {spread: true}`";

bool runs_on_each_node(const Json& spec) {
  return value_at(spec, "/Mode").contains("Global") ||
         value_at(spec, "/Mode").contains("GlobalJob");
}

int64_t replica_count(const Json& spec) {
  return std::max(number_at(spec, "/Mode/Replicated/Replicas"),
                  number_at(spec, "/Mode/ReplicatedJob/MaxConcurrent"));
}

bool needs_several_nodes(const Json& spec) {
  const int64_t limit = number_at(spec, "/TaskTemplate/Placement/MaxReplicas");
  return limit > 0 && limit < replica_count(spec);
}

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

Labels labels_at(const Json& object, const char* pointer) {
  Labels labels;
  for (const auto& [key, value] : value_at(object, pointer).items()) labels[key] = text_of(value);
  return labels;
}

// Returns the data that all tasks of the service name, and of which each node has its own:
// "volume shop_uploads" or "/srv/uploads". A volume counts even if the service only reads it, because
// it would be empty on a second node.
std::vector<std::string> node_local_data(const Json& spec) {
  const bool has_shared_paths =
      value_at(spec, "/TaskTemplate/ContainerSpec/Labels").contains(kBindsLabel);
  std::vector<std::string> titles;
  for (const Json& mount : value_at(spec, "/TaskTemplate/ContainerSpec/Mounts")) {
    const std::string source = text_at(mount, "/Source");
    const bool is_for_one_task =
        source.find("{{") != source.npos &&
        (source.find(".Task.") != source.npos || source.find(".Node.") != source.npos);
    if (source.empty() || is_for_one_task) continue;
    if (text_at(mount, "/Type") == "volume") {
      if (is_bindable({source, labels_at(mount, "/VolumeOptions/Labels"),
                       labels_at(mount, "/VolumeOptions/DriverConfig/Options")}))
        titles.push_back("volume " + source);
    } else if (!flag_at(mount, "/ReadOnly") &&
               (!has_shared_paths || mount.contains(kRelativeMember))) {
      titles.push_back(source);
    }
  }
  return titles;
}

// A global service runs beside each of the others anyway, so it is neither a reason nor a member.
Status keep_stack_together(Project& project, std::vector<StackObject>& services) {
  std::vector<std::string> names;
  std::string reason;
  for (const StackObject& one : services) {
    if (runs_on_each_node(one.spec)) continue;
    const Value& service = definition_of(project, one);
    names.push_back(service.key);
    if (const char* const sign = single_host_sign(service, one.spec))
      reason = service.key + " uses " + sign;
  }
  if (reason.empty()) return {};
  bool has_replicas = false;
  for (StackObject& one : services) {
    if (runs_on_each_node(one.spec)) continue;
    if (needs_several_nodes(one.spec))
      return invalid(one.location + "max_replicas_per_node needs several nodes, but the stack " +
                     "must run on one, because " + reason + "; to let it spread, add " +
                     kSpreadLine);
    container(one.spec)["Labels"].emplace(kAffinityLabel, project.name);
    has_replicas = has_replicas || replica_count(one.spec) > 1;
  }
  if (names.size() > 1 || has_replicas)
    project.notes.push_back("Keeping " + std::string(names.size() > 1 ? "" : "the replicas of ") +
                            joined_with(names, ", ") + " on one node, because " + reason + "; " +
                            kSpreadLine + " lets them spread");
  return {};
}

// A directory of the host belongs to its node, so only the project's own data is worth a note.
void note_separate_copies(Project& project, const StackObject& one, std::vector<std::string> data) {
  std::erase_if(data, [&](const std::string& title) {
    return runs_on_each_node(one.spec) && title.starts_with('/') &&
           !is_within(title, project.directory);
  });
  if (data.empty()) return;
  project.notes.push_back("Each node that runs " + definition_of(project, one).key +
                          " gets a separate copy of " + joined_with(data, ", ") +
                          "; what a task writes, the tasks on other nodes do not see");
}

}  // namespace

Status apply_affinity(Project& project, std::vector<StackObject>& services) {
  const bool spreads =
      project.follows_swarm() || bool_of(project.document[kExtensionKey]["spread"]).value_or(false);
  if (!spreads) ES_CHECK(keep_stack_together(project, services));
  for (StackObject& one : services) {
    const std::vector<std::string> data = node_local_data(one.spec);
    if (data.empty()) continue;
    if (spreads && !project.follows_swarm()) one.spec[schema::kSpreadsMember] = true;
    if (runs_on_each_node(one.spec)) {
      note_separate_copies(project, one, data);
    } else if (replica_count(one.spec) < 2 ||
               container(one.spec)["Labels"].contains(kAffinityLabel)) {
      continue;
    } else if (spreads || needs_several_nodes(one.spec)) {
      note_separate_copies(project, one, data);
    } else {
      container(one.spec)["Labels"][kAffinityLabel] = one.name;
      project.notes.push_back("Keeping the replicas of " + definition_of(project, one).key +
                              " on one node, because they share " + joined_with(data, ", ") + "; " +
                              kSpreadLine + " gives each node a separate copy");
    }
  }
  return {};
}

}  // namespace es::client::compose
