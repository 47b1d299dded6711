#pragma once
// The tasks that a name means to `exec`, `cp` and `port-forward`.

#include <string>

#include "core/base/id.h"
#include "services/shared/schema/schema.h"

namespace es::schema {

// GET /running-tasks/{name} returns a list of these, the best one for a client first.
struct RunningTask {
  TaskId id;
  std::string name;       // "web.1"
  std::string node;       // the host name
  bool is_local = false;  // the task is on the node that was asked

  static constexpr auto kFields =
      field_list(field(1, "ID", &RunningTask::id), field(2, "Name", &RunningTask::name),
                 field(3, "Node", &RunningTask::node), field(4, "Local", &RunningTask::is_local));
};

}  // namespace es::schema
