#pragma once
// The tasks that a name means to `exec`, `cp` and `port-forward`.

#include <string>

#include "core/base/id.h"
#include "services/schema/schema.h"

namespace es::schema {

// GET /running-tasks/{name} returns a list of these, the best one for a client first.
struct RunningTask {
  TaskId id;
  std::string name;       // "web.1"
  std::string node;       // the host name
  bool is_local = false;  // the task is on the node that was asked

  static constexpr auto fields() {
    using R = RunningTask;
    return field_list(field(1, "ID", &R::id), field(2, "Name", &R::name),
                      field(3, "Node", &R::node), field(4, "Local", &R::is_local));
  }
};

}  // namespace es::schema
