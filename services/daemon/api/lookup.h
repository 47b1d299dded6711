#pragma once
// The names by which clients refer to images and tasks, besides those of core/state/lookup.h.

#include <string>

#include "core/base/result.h"
#include "core/ports/images.h"
#include "core/state/lookup.h"

namespace es::daemon::api {

Result<ports::Image> find_image(const ports::Images& images, const std::string& text);

// "web.3"; for a task of a global service "web.<node id>".
std::string task_name(const Task& task);
// "web.1.<task id>", which no other task has.
std::string full_task_name(const Task& task);

}  // namespace es::daemon::api
