#include "services/daemon/api/lookup.h"

#include <utility>

#include "core/base/utf8.h"

namespace es::daemon::api {

Result<ports::Image> find_image(const ports::Images& images, const std::string& text) {
  if (auto image = images.find(text)) return std::move(*image);
  return not_found("No such image: " + shortened(text));
}

std::string task_name(const Task& task) {
  const std::string part = task.slot != 0 ? std::to_string(task.slot) : task.node_id.to_string();
  return task.service_name + "." + part;
}

std::string full_task_name(const Task& task) { return task_name(task) + "." + task.id.to_string(); }

}  // namespace es::daemon::api
