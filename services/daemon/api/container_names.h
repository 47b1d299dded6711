#pragma once
// The names and labels of containers. A slot may have a name (core/model/container_name.h), but
// several tasks. Only one of them holds that name; the others are listed with those of their tasks.

#include <span>
#include <string>

#include "services/daemon/api/backends.h"

namespace es::daemon::api {

// Returns "postgres" or "shop-db-1"; empty if the task's slot has no name.
std::string slot_name(const Task& task);

// Returns true if the task's slot has a name, which now means this task. `local`: the tasks of this
// node, with `task` among them.
bool holds_slot_name(const Backends& backends, std::span<const Task> local, const Task& task);

// `is_holder`: the result of holds_slot_name(). Events and statistics leave it out, so that their
// name stays the same from a container's start to its end.
std::string container_name(const Task& task, bool is_holder = true);
Labels container_labels(const Task& task, bool is_holder = true);

// Returns the name of the service that has a slot with this name; empty if none has. A worker knows
// only the services of its tasks, `local`. Errors: kInvalid if there are several.
Result<std::string> service_with_slot_name(const Backends& backends, std::span<const Task> local,
                                           const std::string& name);

}  // namespace es::daemon::api
