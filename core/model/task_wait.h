#pragma once
// TaskWait: why a task that has a node does not start. Code reads this value; the message of the
// task's status is only for people.

#include <array>
#include <string>

#include "core/model/dependency.h"

namespace es {

enum class WaitKind : uint8_t {
  kNone = 0,
  kDependency = 1,
  kData = 2,  // a volume, its lease, or a directory of the node
  kDevice = 3,
  kRegistry = 4,  // the task was rejected, because no source of its image could be reached
};
constexpr auto enum_names(WaitKind) {
  using enum WaitKind;
  return std::array{EnumName{kNone, "none"}, EnumName{kDependency, "dependency"},
                    EnumName{kData, "data"}, EnumName{kDevice, "device"},
                    EnumName{kRegistry, "registry"}};
}

// Why a dependency will not meet its condition unless a user acts.
enum class Obstacle : uint8_t { kNone = 0, kMissing = 1, kNoTasks = 2, kFailed = 3, kExited = 4 };
constexpr auto enum_names(Obstacle) {
  using enum Obstacle;
  return std::array{EnumName{kNone, "none"}, EnumName{kMissing, "missing"},
                    EnumName{kNoTasks, "no-tasks"}, EnumName{kFailed, "failed"},
                    EnumName{kExited, "exited"}};
}

struct TaskWait {
  WaitKind kind = WaitKind::kNone;
  std::string service = {};  // the name of the dependency
  DependencyCondition condition = DependencyCondition::kStarted;
  Obstacle obstacle = Obstacle::kNone;

  static TaskWait of(const Dependency& dependency, Obstacle obstacle = Obstacle::kNone) {
    return {WaitKind::kDependency, dependency.service, dependency.condition, obstacle};
  }

  bool empty() const { return kind == WaitKind::kNone; }

  // Returns "waiting for service db to be healthy". Pre: the task waits for a dependency.
  std::string message() const {
    constexpr std::array kGoals{" to start", " to be healthy", " to complete"};
    constexpr std::array kObstacles{"", ", but it does not exist", ", but it has no tasks",
                                    ", but it has failed", ", but it has exited"};
    return "waiting for service " + service +
           kGoals[static_cast<size_t>(condition) % kGoals.size()] +
           kObstacles[static_cast<size_t>(obstacle) % kObstacles.size()];
  }

  static constexpr auto kFields = field_list(
      field(1, "Kind", &TaskWait::kind), field(2, "Service", &TaskWait::service),
      field(3, "Condition", &TaskWait::condition), field(4, "Obstacle", &TaskWait::obstacle));
  bool operator==(const TaskWait&) const = default;
};

}  // namespace es
