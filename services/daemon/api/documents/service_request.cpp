#include "services/daemon/api/documents/service_request.h"

#include <algorithm>

#include "core/model/api_mount.h"
#include "core/model/host_path.h"

namespace es::daemon::api {

namespace {

// Docker's client treats the beginning of an ID as a name, and adds a tag. If an image has this
// name, it has priority over an ID that begins like it.
void expand_image_id(const ports::Images& images, std::string& name) {
  std::string digits = name.starts_with("sha256:") ? name.substr(7) : name;
  if (digits.ends_with(":latest")) digits.resize(digits.size() - 7);
  if (digits.empty() || digits.find_first_not_of("0123456789abcdef") != std::string::npos) return;
  const auto image = images.find(digits);
  const bool has_name =
      image && std::ranges::find(image->tags, digits + ":latest") != image->tags.end();
  if (image && !has_name) name = image->id;
}

void resolve_image(const ports::Images& images, std::string& reference) {
  const size_t at = reference.find('@');
  std::string name = reference.substr(0, at);
  expand_image_id(images, name);
  // An ID needs no pin.
  if (at == std::string::npos || name == reference.substr(at + 1)) reference = std::move(name);
}

// If this node does not have the image, an update keeps the known platforms.
void complete_platforms(const ports::Images& images, const ServiceSpec* previous, TaskSpec& task) {
  const bool has_same_image =
      previous != nullptr && previous->task->container.image == task.container.image;
  if (has_same_image) task.placement.image_platforms = previous->task->placement.image_platforms;
  const auto image = images.find(task.container.image);
  // Whether this node happens to have a copy must not change the service.
  if (image && !image->is_copy && !image->platforms.empty())
    task.placement.image_platforms = image->platforms;
}

constexpr const char* kUsualApiSocket = "/run/edgeswarm/docker.sock";

bool binds_api_read_only(const ServiceSpec& spec) {
  return std::ranges::any_of(spec.task->container.mounts, [](const Mount& mount) {
    return mount.read_only && is_api_mount(mount, kUsualApiSocket);
  });
}

// Says which mount gives the tasks the full API; nothing if none does.
std::optional<std::string> full_api_warning(const ServiceSpec& spec) {
  const std::string socket = kUsualApiSocket;
  const std::string power = "root on their node and, on a manager, root on the cluster";
  for (const Mount& mount : spec.task->container.mounts) {
    if (is_api_mount(mount, socket) && !mount.read_only) {
      return "service " + spec.name + " binds docker.sock: this grants its tasks " + power +
             "; if they only read, add :ro";
    }
    if (mount.type == MountType::kBind && !is_api_mount(mount, socket) &&
        is_within(socket, without_var_run(mount.source))) {
      return "service " + spec.name + " binds " + mount.source +
             ", which contains docker.sock: even with :ro, tasks that run as root get " + power +
             "; give them another user, or bind less";
    }
  }
  return std::nullopt;
}

}  // namespace

void complete_service_spec(const ports::Images& images, const ServiceSpec* previous,
                           ServiceSpec& spec) {
  TaskSpec& task = spec.task.own();
  resolve_image(images, task.container.image);
  complete_platforms(images, previous, task);
}

std::vector<std::string> setting_warnings(const ServiceSpec* previous, const ServiceSpec& spec) {
  std::vector<std::string> warnings;
  const std::optional<LogDriver>& driver = spec.task->log_driver;
  if (driver && (previous == nullptr || previous->task->log_driver != driver)) {
    if (log_storage_of(*driver) != LogStorage::kDisk &&
        requested_log_size(*driver).value_or(LogSize{}).bytes > kMaxLogBytes) {
      warnings.push_back(
          "only the newest 2 MiB of each task's output are kept, because logs are in memory");
    }
    for (const auto& [name, value] : driver->options) {
      if (is_log_option_ignored(name)) warnings.push_back("the log option " + name + " is ignored");
    }
  }
  if (auto warning = full_api_warning(spec)) {
    warnings.push_back(std::move(*warning));
  } else if (binds_api_read_only(spec) &&
             (previous == nullptr || !binds_api_read_only(*previous))) {
    warnings.push_back("service " + spec.name +
                       " binds docker.sock with :ro, so it can only read; remove :ro if it must "
                       "stop containers or run commands in them");
  }
  return warnings;
}

}  // namespace es::daemon::api
