#pragma once
// Notification: what the daemon reports to the API: changes of the tables, of nodes' states, and of
// containers.

#include <array>
#include <cstdint>
#include <variant>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/model/task.h"
#include "core/state/event.h"

namespace es::daemon::api {

// The state of a node as this manager sees it, the leader, or its key list may have changed; or this
// node is no longer a manager.
struct NodeStatusChanged {};

// The names are those of Docker's container events.
enum class ContainerAction : uint8_t { kCreated, kStarted, kEnded, kRemoved, kHealthy, kUnhealthy };
constexpr auto enum_names(ContainerAction) {
  return std::array{EnumName{ContainerAction::kCreated, "create"},
                    EnumName{ContainerAction::kStarted, "start"},
                    EnumName{ContainerAction::kEnded, "die"},
                    EnumName{ContainerAction::kRemoved, "destroy"},
                    EnumName{ContainerAction::kHealthy, "health_status: healthy"},
                    EnumName{ContainerAction::kUnhealthy, "health_status: unhealthy"}};
}

// A change of a container on this node. The container's ID is that of its task.
struct ContainerNotification {
  ContainerAction action = ContainerAction::kCreated;
  TaskId id;
  const Task* task = nullptr;  // valid during the call; null if this node has forgotten the task
  int64_t exit_code = 0;       // for kEnded
};

using Notification = std::variant<state::Event, NodeStatusChanged, ContainerNotification>;

}  // namespace es::daemon::api
