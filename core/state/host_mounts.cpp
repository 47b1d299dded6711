#include "core/state/host_mounts.h"

#include <algorithm>
#include <map>
#include <set>

#include "core/base/hash.h"
#include "core/model/feature_level.h"
#include "core/model/host_path.h"
#include "core/state/constraint.h"
#include "core/state/data_use.h"
#include "core/state/new_task.h"
#include "core/state/volume_bindings.h"

namespace es::state {
namespace {

bool runs_on_each_node(const Service& service) {
  return service.spec.mode.global || service.spec.mode.global_job;
}

struct PlacedSource {
  BindSource source;
  Ref<Node> node;  // This is null if the service has no task on any node.
};

// A global service loses its tasks on a node that is drained or down, but its files stay there.
std::vector<PlacedSource> placed_sources(const Draft& draft, const Service& service) {
  const TaskSpec& spec = *service.spec.task;
  if (!has_bind_sources(spec)) return {};
  std::map<std::pair<NodeId, uint64_t>, Ref<Node>> slots;
  for (const Ref<Task>& task : draft.tasks_of_service(service.id)) {
    const Ref<Node> node = draft.node(task->node_id);
    if (node && (runs_on_each_node(service) || task->desired_state <= TaskState::kComplete))
      slots[{node->id, task->slot}] = node;
  }
  for (const Ref<Node>& node :
       runs_on_each_node(service) ? draft.nodes() : std::vector<Ref<Node>>()) {
    if (meets_constraints(spec.placement.constraints, *node)) slots[{node->id, 0}] = node;
  }
  std::vector<PlacedSource> placed;
  Task task = new_task_of(service, {}, {});
  for (const auto& [slot, node] : slots) {
    task.node_id = node->id;
    task.slot = slot.second;
    PlaceholderValues values = placeholder_values(task, node->id, node->description);
    values.service_labels = service.spec.labels;
    for (BindSource& source : bind_sources(spec, &values))
      placed.push_back({std::move(source), node});
  }
  for (BindSource& source : slots.empty() ? bind_sources(spec) : std::vector<BindSource>())
    placed.push_back({std::move(source), nullptr});
  std::erase_if(placed, [](const PlacedSource& one) { return is_system_file(one.source.path); });
  return placed;
}

// An earlier manager refuses the snapshot of a directory without a row.
bool saves_global_directories(const Draft& draft) {
  return draft.cluster() && draft.cluster()->feature_level >= kGlobalDirectoryLevel;
}

std::string why_omitted(const Draft& draft, const Service& service, const BindSource& source) {
  const std::string subject = "service " + service.spec.name;
  if (!source.is_written) return subject + " only reads it";
  if (has_shared_binds(*service.spec.task)) return subject + " has the label " + kBindsLabel;
  if (runs_on_each_node(service) && !saves_global_directories(draft))
    return subject + " is global, and not all managers are upgraded";
  return subject +
         " has not run with it, or it is a socket, a single file in /etc or /usr, or on a file "
         "server";
}

}  // namespace

std::vector<Ref<VolumeCopy>> global_directories(const Draft& draft) {
  if (!saves_global_directories(draft)) return {};
  std::map<std::pair<std::string, NodeId>, VolumeCopy> found;
  for (const Ref<Service>& service : draft.services()) {
    if (!runs_on_each_node(*service) || has_shared_binds(*service->spec.task)) continue;
    for (const auto& [source, node] : placed_sources(draft, *service)) {
      if (!node || !source.is_written || copy_on(draft, source.path, node->id)) continue;
      Hash64 hash;
      hash.add(source.path);
      VolumeCopy& copy = found[{source.path, node->id}];
      copy.id = {{node->id.bits.high ^ hash.value(), node->id.bits.low ^ hash.value()}};
      copy.name = source.path;
      copy.node_id = node->id;
      copy.hostname = node->description.hostname;
      copy.presence = CopyPresence::kPresent;
      copy.has_options = true;
      copy.claims.push_back({service->spec.name, 0});
    }
  }
  std::vector<Ref<VolumeCopy>> copies;
  copies.reserve(found.size());
  for (auto& [key, copy] : found)
    copies.push_back(std::make_shared<const VolumeCopy>(std::move(copy)));
  return copies;
}

std::vector<OmittedMount> omitted_mounts(const Draft& draft) {
  std::vector<Ref<VolumeCopy>> directories = global_directories(draft);
  std::ranges::copy_if(
      draft.all<VolumeCopy>(), std::back_inserter(directories),
      [](const Ref<VolumeCopy>& copy) { return copy->is_host_path() && copy->exists(); });
  const auto is_known = [&](const PlacedSource& placed) {
    return std::ranges::any_of(directories, [&](const Ref<VolumeCopy>& copy) {
      return (!placed.node || placed.node->id == copy->node_id) &&
             is_within(placed.source.path, copy->name) &&
             (placed.source.path == copy->name || why_not_saved(draft, *copy).empty());
    });
  };
  std::map<std::string, std::pair<std::string, std::set<std::string>>> found;
  for (const Ref<Service>& service : draft.services()) {
    for (const PlacedSource& placed : placed_sources(draft, *service)) {
      if (is_in_system_directory(placed.source.path) || is_known(placed)) continue;
      auto& [why, hostnames] = found[placed.source.path];
      if (why.empty()) why = why_omitted(draft, *service, placed.source);
      if (placed.node) hostnames.insert(placed.node->description.hostname);
    }
  }
  std::vector<OmittedMount> omitted;
  omitted.reserve(found.size());
  for (const auto& [path, one] : found)
    omitted.push_back({path, {one.second.begin(), one.second.end()}, one.first});
  return omitted;
}

}  // namespace es::state
