#include "core/orchestrator/commands/dependency_rules.h"

#include "core/model/dependency.h"

namespace es::orchestrator {

Status check_dependencies(const state::Draft& draft, const ServiceSpec& spec) {
  if (!spec.task->container.labels.contains(kDependsOnLabel)) return {};
  DependencyGraph graph;
  for (const state::Ref<Service>& other : draft.services())
    graph[other->spec.name] = dependencies_of(other->spec.task->container.labels);
  graph[spec.name] = dependencies_of(spec.task->container.labels);
  std::vector<std::string> order;
  return append_in_start_order(graph, spec.name, order);
}

}  // namespace es::orchestrator
