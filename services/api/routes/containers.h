#pragma once
// /containers: the tasks of this node, as Docker shows their containers.

#include <functional>

#include "services/api/call.h"

namespace es::api {

// The first argument of the call is an ID, the start of an ID, or a name. Errors: kNotFound;
// kInvalid if several match.
Result<Task> find_container(const Call& call);
// Errors: also kConflict.
Result<Task> find_running_container(const Call& call);

Json container_summary(ClusterControl& control, const Task& task);

// Answers `docker attach` with the output from now on. In logs.cpp.
void attach_output(const CallPtr& call);

// Calls `then` when the container takes this step, unless the client is gone by then. It must
// answer.
void await_container(const CallPtr& call, TaskId task, ContainerStep step,
                     std::function<void(int64_t exit_code)> then);

}  // namespace es::api
