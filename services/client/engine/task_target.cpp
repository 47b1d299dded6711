#include "services/client/engine/task_target.h"

#include "core/base/printable.h"
#include "services/client/console/document.h"
#include "services/client/engine/upgrade.h"
#include "services/shared/schema/running_task.h"

namespace es::client {

namespace {

Result<os::FileHandle> open_task_stream(const TaskTarget& task, const std::string& parameters) {
  return upgrade(EngineClient(task.endpoint),
                 "/edgeswarm/v1/tasks/" + path_escape(task.id) + "/stream?" + parameters, "");
}

}  // namespace

EngineClient TaskTarget::client(const std::string& purpose) const {
  if (is_local) return EngineClient(endpoint);
  return EngineClient(http::Client::Connect(
      [task = *this, purpose] { return open_task_stream(task, "purpose=" + purpose); }));
}

Result<os::FileHandle> TaskTarget::connect_to_port(uint16_t port) const {
  return open_task_stream(*this, "purpose=port-forward&port=" + std::to_string(port));
}

Result<std::vector<TaskTarget>> find_tasks(const std::string& endpoint, const std::string& name) {
  const auto listed = read_as<std::vector<schema::RunningTask>>(
      EngineClient(endpoint).get("/edgeswarm/v1/running-tasks/" + path_escape(name)));
  // Docker's daemon does not know this request, and has only its own containers.
  if (!listed.ok() && listed.error().code == Errc::kNotFound &&
      listed.error().reason != Reason::kNoSuchTask)
    return std::vector{TaskTarget{endpoint, name, name}};
  if (!listed.ok()) return listed.error();
  std::vector<TaskTarget> tasks;
  for (const schema::RunningTask& one : *listed)
    tasks.push_back(
        {endpoint, one.id.to_string(), one_line(one.name), one_line(one.node), one.is_local});
  if (tasks.empty()) return corrupt("the daemon has listed no task for " + name);
  return tasks;
}

}  // namespace es::client
