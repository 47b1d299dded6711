#pragma once
// Shows the settings of a task where `docker inspect` has them for a container of `docker run`.

#include "core/model/task_spec.h"
#include "services/json/json_fwd.h"

namespace es::api {

// Adds the members for TaskSettings to "HostConfig".
void add_task_settings(const TaskSpec& spec, json::Json& host_config);

}  // namespace es::api
