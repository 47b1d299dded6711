#include "services/client/compose/affinity.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/model/host_path.h"
#include "core/model/mount.h"
#include "core/model/shared_volume.h"
#include "core/model/stack.h"
#include "core/model/volume.h"
#include "services/client/compose/extension.h"

namespace es::client::compose {

namespace {

constexpr const char* kSpreadLine = "`x-edgeswarm: {spread: true}`";

bool runs_on_each_node(const ServiceSpec& spec) { return spec.mode.global || spec.mode.global_job; }

uint64_t replica_count(const ServiceSpec& spec) {
  if (spec.mode.replicated_job) return spec.mode.replicated_job->max_concurrent.value_or(1);
  return slot_count_of(spec.mode);
}

bool needs_several_nodes(const ServiceSpec& spec) {
  const uint64_t limit = spec.task->placement.max_replicas;
  return limit > 0 && limit < replica_count(spec);
}

// Returns what shows that the service takes the others to be on its host; null if nothing does.
const char* single_host_sign(const Value& service, const ServiceSpec& spec) {
  if (std::ranges::contains(spec.task->networks, std::string_view(kHostNetwork),
                            &NetworkAttachmentConfig::target))
    return "the host's network";
  for (const Mount& mount : spec.task->container.mounts) {
    const std::string source = normalized_path(mount.source);
    if (source.ends_with("/docker.sock") || source == "/var/run" || source == "/run")
      return "Docker's socket";
  }
  return service["pid"].text == "host"   ? "the host's processes"
         : service["ipc"].text == "host" ? "the host's IPC"
                                         : nullptr;
}

// Returns the data that all tasks of the service name, and of which each node has its own:
// "volume shop_uploads" or "/srv/uploads". A volume counts even if the service only reads it, because
// it would be empty on a second node.
std::vector<std::string> node_local_data(const StackService& service) {
  const bool has_shared_paths = service.container().labels.contains(kBindsLabel);
  std::vector<std::string> titles;
  for (const Mount& mount : service.container().mounts) {
    const std::string& source = mount.source;
    const bool is_for_one_task =
        source.contains("{{") && (source.contains(".Task.") || source.contains(".Node."));
    if (source.empty() || is_for_one_task) continue;
    if (mount.is_volume()) {
      if (gathers_tasks(mount)) titles.push_back("volume " + source);
    } else if (!mount.read_only && (!has_shared_paths || service.is_relative(mount))) {
      titles.push_back(source);
    }
  }
  return titles;
}

// A global service runs beside each of the others anyway, so it is neither a reason nor a member.
Status keep_stack_together(Project& project, std::vector<StackService>& services) {
  std::vector<std::string> names;
  std::string reason;
  for (const StackService& one : services) {
    if (runs_on_each_node(one.spec)) continue;
    const Value& service = definition_of(project, one);
    names.push_back(service.key);
    if (const char* const sign = single_host_sign(service, one.spec))
      reason = service.key + " uses " + sign;
  }
  if (reason.empty()) return {};
  bool has_replicas = false;
  for (StackService& one : services) {
    if (runs_on_each_node(one.spec)) continue;
    if (needs_several_nodes(one.spec))
      return invalid(one.location + "max_replicas_per_node needs several nodes, but the stack " +
                     "must run on one, because " + reason + "; to let it spread, add " +
                     kSpreadLine);
    one.own_container().labels.emplace(kAffinityLabel, project.name);
    has_replicas = has_replicas || replica_count(one.spec) > 1;
  }
  if (names.size() > 1 || has_replicas)
    project.notes.push_back("Keeping " + std::string(names.size() > 1 ? "" : "the replicas of ") +
                            joined_with(names, ", ") + " on one node, because " + reason + "; " +
                            kSpreadLine + " lets them spread");
  return {};
}

// A directory of the host belongs to its node, so only the project's own data is worth a note.
void note_separate_copies(Project& project, const StackService& one,
                          std::vector<std::string> data) {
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

Status apply_affinity(Project& project, std::vector<StackService>& services) {
  const bool spreads =
      project.follows_swarm() || bool_of(project.document[kExtensionKey]["spread"]).value_or(false);
  if (!spreads) ES_CHECK(keep_stack_together(project, services));
  for (StackService& one : services) {
    const std::vector<std::string> data = node_local_data(one);
    if (data.empty()) continue;
    if (spreads && !project.follows_swarm()) one.spreads = true;
    const bool is_global = runs_on_each_node(one.spec);
    if (!is_global &&
        (replica_count(one.spec) < 2 || one.container().labels.contains(kAffinityLabel)))
      continue;
    if (is_global || spreads || needs_several_nodes(one.spec)) {
      note_separate_copies(project, one, data);
    } else {
      one.own_container().labels[kAffinityLabel] = one.name();
      project.notes.push_back("Keeping the replicas of " + definition_of(project, one).key +
                              " on one node, because they share " + joined_with(data, ", ") + "; " +
                              kSpreadLine + " gives each node a separate copy");
    }
  }
  return {};
}

}  // namespace es::client::compose
