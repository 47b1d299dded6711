#pragma once
// News: the daemon's notifications for the API: changes of the tables, of nodes' states, and of
// containers.

#include <array>
#include <cstdint>
#include <variant>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/model/task.h"
#include "core/state/event.h"

namespace es::api {

// The state of a node as this manager sees it, or the leader, may have changed; or this node is no
// longer a manager.
struct BeliefsChanged {};

// With Docker's names.
enum class ContainerStep : uint8_t { kCreated, kStarted, kEnded, kRemoved, kHealthy, kUnhealthy };
constexpr auto enum_names(ContainerStep) {
  return std::array{EnumName{ContainerStep::kCreated, "create"},
                    EnumName{ContainerStep::kStarted, "start"},
                    EnumName{ContainerStep::kEnded, "die"},
                    EnumName{ContainerStep::kRemoved, "destroy"},
                    EnumName{ContainerStep::kHealthy, "health_status: healthy"},
                    EnumName{ContainerStep::kUnhealthy, "health_status: unhealthy"}};
}

// A change of a container on this node. The container's ID is that of its task.
struct ContainerNews {
  ContainerStep step = ContainerStep::kCreated;
  TaskId id;
  const Task* task = nullptr;  // valid during the call; null if this node has forgotten the task
  int64_t exit_code = 0;       // for kEnded
};

using News = std::variant<state::Event, BeliefsChanged, ContainerNews>;

}  // namespace es::api
