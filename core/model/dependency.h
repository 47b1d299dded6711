#pragma once
// Dependency: a service that must have reached a condition before a container of another one
// starts, as with `depends_on` of Compose (docs/internals/design/releases.md#dependencies).

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/fields.h"
#include "core/base/result.h"
#include "core/model/meta.h"

namespace es {

// A container label: SERVICE[:CONDITION][:optional], separated by commas.
constexpr const char* kDependsOnLabel = "edgeswarm.depends-on";
// Of one service. Bounds the work of the leader for each change of a task.
constexpr size_t kMaxDependencies = 64;

enum class DependencyCondition : uint8_t { kStarted, kHealthy, kCompleted };
constexpr auto enum_names(DependencyCondition) {
  using enum DependencyCondition;
  return std::array{EnumName{kStarted, "service_started"}, EnumName{kHealthy, "service_healthy"},
                    EnumName{kCompleted, "service_completed_successfully"}};
}

struct Dependency {
  std::string service;  // its name
  DependencyCondition condition = DependencyCondition::kStarted;
  bool is_required = true;  // false: not awaited if it is missing, has failed, or finds no node
};

// Returns true if a label can refer to a service by this name.
bool is_service_name(std::string_view name);
// Parses the value of kDependsOnLabel. Errors: kInvalid.
Result<std::vector<Dependency>> parse_dependencies(std::string_view text);
// Returns those of the label, unless it is malformed. A guest also depends on the start of the owner
// of its network.
std::vector<Dependency> dependencies_of(const Labels& container_labels);
bool has_dependencies(const Labels& container_labels);

// The dependencies of services, by their names.
using DependencyGraph = std::map<std::string, std::vector<Dependency>>;
// Appends `service` and all that it needs to `order`, each after its own dependencies. Leaves out
// the names that `order` has already, or that `graph` lacks. Errors: kInvalid, which names a cycle.
Status append_in_start_order(const DependencyGraph& graph, const std::string& service,
                             std::vector<std::string>& order);

}  // namespace es
