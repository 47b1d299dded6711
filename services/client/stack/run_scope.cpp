#include "services/client/stack/run_scope.h"

#include <algorithm>
#include <ranges>
#include <set>

#include "core/model/dependency.h"
#include "core/model/host_path.h"
#include "core/model/stack.h"

namespace es::client {

std::set<std::string> prerequisites_of(const Stack& stack, const std::string& service) {
  std::set<std::string> needed{service};
  for (const StackService& one : std::views::reverse(stack.services)) {  // They are in start order.
    if (!needed.contains(one.name())) continue;
    for (const Dependency& other : dependencies_of(one.container().labels))
      needed.insert(other.service);
  }
  needed.erase(service);
  return needed;
}

void make_template(ServiceSpec& spec) {
  spec.mode = {};
  spec.mode.replicated.emplace().replicas = 0;
  if (spec.endpoint) spec.endpoint->ports.clear();
  std::erase_if(spec.labels, [](const auto& label) {
    return label.first.starts_with("edgeswarm.") && label.first != kInPlaceLabel;
  });
}

void keep_only(ProjectStack& project, const std::set<std::string>& kept) {
  std::vector<StackService>& services = project.stack.services;
  std::erase_if(services, [&](const StackService& one) { return !kept.contains(one.name()); });
  const auto is_mounted = [&](const auto& matches) {
    return std::ranges::any_of(services, [&](const StackService& one) {
      return std::ranges::any_of(one.container().mounts, matches, &Mount::source);
    });
  };
  std::erase_if(project.paths, [&](const BoundPath& path) {
    return !is_mounted(
        [&](const std::string& source) { return is_within(source, path.content.path); });
  });
  std::erase_if(project.stack.volumes, [&](const StackVolume& volume) {
    return !is_mounted([&](const std::string& source) { return source == volume.name; });
  });
}

}  // namespace es::client
