#include "platform/linux/dataplane/task_routes.h"

#include <net/if.h>
#include <unistd.h>

#include <utility>

#include "core/wire/codec.h"
#include "core/wire/network.h"
#include "platform/linux/dataplane/netlink/route.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"

namespace es::dataplane {

TaskRoutes::TaskRoutes(loop::Loop& loop, std::string directory, Install install, Logger log)
    : directory_(std::move(directory)),
      install_(std::move(install)),
      log_(std::move(log)),
      watch_(loop, device_failures([this](int device) {
               has_seen_loss_ = has_seen_loss_ || tasks_.contains(device);
               return tasks_.contains(device);
             }),
             [this] { restore(); }) {}

Status TaskRoutes::add(TaskId task, const std::string& device,
                       const std::vector<NetworkAddress>& addresses) {
  wire::Endpoint record;
  record.addresses = addresses;
  ES_CHECK(os::make_directories(directory_, 0700));
  forget(task);
  ES_CHECK(os::create_file(path_of(task), wire::encode(record), 0600));
  return keep(task, device);
}

void TaskRoutes::adopt(TaskId task, const std::string& device) {
  if (!os::exists(path_of(task))) return;
  if (const Status kept = keep(task, device); !kept.ok())
    log_.error("cannot restore the routes to a task", {{"task", task}, {"error", kept.error()}});
}

void TaskRoutes::forget(TaskId task) {
  std::erase_if(tasks_, [&](const auto& one) { return one.second == task; });
  unlink(path_of(task).c_str());
  route_static_addresses();  // Its successor may have the same one.
}

void TaskRoutes::set_static_addresses(std::set<std::pair<uint32_t, TaskId>> addresses) {
  if (addresses == static_addresses_) return;
  if (!tasks_.empty() && watch_.has_changes()) restore();
  for (const auto& [device, task] : tasks_) {
    for (const auto& old : static_addresses_) {
      if (old.second != task || addresses.contains(old)) continue;
      static_cast<void>(change_routes(remove_route(old.first), "").ok());
      static_cast<void>(watch_.restart().ok());  // That was no other program.
    }
  }
  static_addresses_ = std::move(addresses);
  route_static_addresses();
}

void TaskRoutes::route_static_addresses() const {
  for (const auto& [address, owner] : static_addresses_) {
    for (const auto& [device, task] : tasks_) {
      if (task != owner) continue;
      const Status added =
          change_routes(add_route(device, address, IpAddress(kTaskGateway)), ipv4_text(address));
      if (!added.ok())
        log_.error("cannot route to a static address", {{"task", task}, {"error", added.error()}});
    }
  }
}

Status TaskRoutes::keep(TaskId task, const std::string& device) {
  // A new device is down at first. Read that notification before the device is watched.
  if (tasks_.empty())
    ES_CHECK(watch_.restart());
  else if (watch_.has_changes())
    restore();
  if (const auto index = static_cast<int>(if_nametoindex(device.c_str()))) tasks_[index] = task;
  ES_CHECK(install_saved(task, device));
  route_static_addresses();
  return {};
}

Status TaskRoutes::install_saved(TaskId task, const std::string& device) const {
  ES_TRY(const std::string bytes, os::read_small_file(path_of(task)));
  ES_TRY(const wire::Endpoint record, wire::decode<wire::Endpoint>(bytes));
  if (record.addresses.empty()) return corrupt(path_of(task) + " has no address");
  return install_(device, record.addresses);
}

// Repairs all, because the kernel drops notifications when too many are waiting.
void TaskRoutes::restore() {
  static_cast<void>(watch_.restart().ok());  // first, or a change could be missed
  if (std::exchange(has_seen_loss_, false))
    log_.warn("restoring routes to tasks that another program has removed");
  for (const auto& [index, task] : tasks_) {
    char device[IF_NAMESIZE] = {};
    const Status installed = if_indextoname(static_cast<unsigned>(index), device) != nullptr
                                 ? install_saved(task, device)
                                 : invalid("its network device was deleted; replace the task");
    if (!installed.ok())
      log_.error("cannot restore the routes to a task",
                 {{"task", task}, {"error", installed.error()}});
  }
  route_static_addresses();
}

}  // namespace es::dataplane
