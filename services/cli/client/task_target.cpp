#include "services/cli/client/task_target.h"

#include "core/base/printable.h"
#include "services/cli/client/document.h"
#include "services/cli/client/upgrade.h"

namespace es::cli {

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
  const auto listed =
      EngineClient(endpoint).get("/edgeswarm/v1/running-tasks/" + path_escape(name));
  // An older daemon, or Docker's, knows only its own containers.
  if (!listed.ok() && listed.error().message == "page not found")
    return std::vector{TaskTarget{endpoint, name, name}};
  if (!listed.ok()) return listed.error();
  std::vector<TaskTarget> tasks;
  for (const Json& one : *listed)
    tasks.push_back({endpoint, text_at(one, "/ID"), one_line(text_at(one, "/Name")),
                     one_line(text_at(one, "/Node")), flag_at(one, "/Local")});
  if (tasks.empty()) return corrupt("the daemon has listed no task for " + name);
  return tasks;
}

}  // namespace es::cli
