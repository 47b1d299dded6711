#include "core/model/dependency.h"

#include <algorithm>
#include <set>

#include "core/base/ascii.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/model/task_settings.h"

namespace es {

namespace {

Result<Dependency> parse_dependency(std::string_view text) {
  constexpr std::string_view kOptional = ":optional";
  Dependency dependency;
  dependency.is_required = !text.ends_with(kOptional);
  if (!dependency.is_required) text.remove_suffix(kOptional.size());
  const auto [name, condition] = cut_at(text, ':');
  if (!is_service_name(name))
    return invalid("\"" + shortened(name) +
                   "\" is not the name of a service; use SERVICE[:CONDITION][:optional]");
  if (name != text && !from_string(condition, dependency.condition))
    return invalid("unknown condition \"" + shortened(condition) +
                   "\"; use service_started, service_healthy or service_completed_successfully");
  dependency.service = name;
  return dependency;
}

}  // namespace

bool is_service_name(std::string_view name) {
  constexpr size_t kMaxServiceNameBytes = 63;
  const auto fits = [](char c) { return is_alphanumeric(c) || c == '-' || c == '_'; };
  return !name.empty() && name.size() <= kMaxServiceNameBytes && std::ranges::all_of(name, fits);
}

Result<std::vector<Dependency>> parse_dependencies(std::string_view text) {
  std::vector<Dependency> dependencies;
  for (const std::string_view entry : split_nonempty(text, ',')) {
    ES_TRY(Dependency one, parse_dependency(trimmed(entry)));
    if (std::ranges::count(dependencies, one.service, &Dependency::service) > 0)
      return invalid("service " + one.service + " is named twice; keep one condition");
    if (dependencies.size() == kMaxDependencies)
      return invalid("a service can depend on at most " + std::to_string(kMaxDependencies));
    dependencies.push_back(std::move(one));
  }
  if (dependencies.empty()) return invalid("name a service: SERVICE[:CONDITION][:optional]");
  return dependencies;
}

std::vector<Dependency> dependencies_of(const Labels& container_labels) {
  const auto label = container_labels.find(kDependsOnLabel);
  std::vector<Dependency> all;
  if (label != container_labels.end()) all = parse_dependencies(label->second).value_or({});
  const std::string owner(network_owner_of(container_labels));
  if (!owner.empty() && std::ranges::count(all, owner, &Dependency::service) == 0)
    all.push_back({owner});
  return all;
}

bool has_dependencies(const Labels& container_labels) {
  return container_labels.contains(kDependsOnLabel) || !network_owner_of(container_labels).empty();
}

// A depth-first search without recursion, because a chain may be as long as the table of services.
Status append_in_start_order(const DependencyGraph& graph, const std::string& service,
                             std::vector<std::string>& order) {
  constexpr size_t kMaxShownBytes = 512;
  std::set<std::string> visited(order.begin(), order.end());
  std::set<std::string> on_path;
  std::vector<std::string> path;
  std::vector<size_t> next_index;  // into the dependencies of each service of `path`
  const auto enter = [&](const std::string& name) {
    if (!graph.contains(name) || !visited.insert(name).second) return;
    on_path.insert(name);
    path.push_back(name);
    next_index.push_back(0);
  };
  for (enter(service); !path.empty();) {
    const std::vector<Dependency>& needed = graph.at(path.back());
    if (next_index.back() == needed.size()) {
      on_path.erase(path.back());
      order.push_back(std::move(path.back()));
      path.pop_back();
      next_index.pop_back();
      continue;
    }
    const std::string& name = needed[next_index.back()++].service;
    if (on_path.contains(name)) {
      path.erase(path.begin(), std::ranges::find(path, name));
      return invalid("dependency cycle: " + shortened(joined_with(path, " -> "), kMaxShownBytes) +
                     " -> " + name + "; remove one of these dependencies");
    }
    enter(name);
  }
  return {};
}

}  // namespace es
