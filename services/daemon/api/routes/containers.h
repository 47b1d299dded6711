#pragma once
// /containers: the tasks of this node, as Docker shows their containers.

#include <functional>

#include "services/daemon/api/call.h"

namespace es::daemon::api {

// Finds a container by its ID or the full name of its task, then by its name, then by a prefix of
// its ID. Errors: kNotFound; kInvalid if several match.
Result<Task> find_container(const Call& call, const std::string& text);
// The same for the first argument of the call.
inline Result<Task> find_container(const Call& call) {
  return find_container(call, call.argument(0));
}
// Finds the container in the first argument of the call. Errors: kNotFound; kInvalid if several
// match; kConflict if it is not running.
Result<Task> find_running_container(const Call& call);

// `is_holder`: the result of holds_slot_name().
Json container_summary(const Backends& backends, const Task& task, bool is_holder);

// Responds to `docker attach` with the output from now on. In logs.cpp.
void attach_output(const CallPtr& call);

// Calls `then` after this action or the removal of the container, unless the client is gone by
// then. `then` must respond.
void await_container(const CallPtr& call, TaskId task, ContainerAction action,
                     std::function<void(int64_t exit_code)> then);

}  // namespace es::daemon::api
