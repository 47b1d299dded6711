// Finds running tasks by the names that users know, and opens byte streams to them on any node
// (docs/internals/design/operation.md#streams). Neither waits for a leader, because a shell is
// needed most when the cluster is in trouble.

#include <algorithm>
#include <tuple>

#include "core/base/amount.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "services/daemon/api/access.h"
#include "services/daemon/api/container_names.h"
#include "services/daemon/api/lookup.h"
#include "services/daemon/api/routes/containers.h"
#include "services/daemon/api/routes/routes.h"
#include "services/daemon/api/streams/socket_stream.h"
#include "services/shared/json/write.h"
#include "services/shared/schema/running_task.h"

namespace es::daemon::api {

namespace {

using TaskRefs = std::vector<state::Ref<Task>>;

std::string host_name_of(const Call& call, NodeId id) {
  const auto node = call.cluster.node_row(id);
  return node ? node->description.hostname : call.host.description().hostname;
}

// This node knows its own tasks better than the tables do, and also without a leader.
TaskRefs known_tasks(const Call& call) {
  TaskRefs tasks;
  for (Task& task : call.tasks.local_tasks())
    tasks.push_back(std::make_shared<const Task>(std::move(task)));
  if (const state::Tables* const tables = call.cluster.tables()) {
    const NodeId self = call.membership.status().node;
    for (const auto& [id, task] : tables->rows<Task>()) {
      if (task->node_id != self && !task->node_id.empty()) tasks.push_back(task);
    }
  }
  return tasks;
}

// The name of a service or task wins over that of a container, and both over a prefix of an ID.
// Errors: kNotFound, kInvalid, kConflict.
Result<TaskRefs> running_tasks_named(const Call& call, const std::string& text) {
  const TaskRefs all = known_tasks(call);
  TaskRefs found;
  std::ranges::copy_if(all, std::back_inserter(found), [&](const auto& task) {
    if (!text.starts_with(task->service_name)) return false;
    return text == task->service_name || text == task_name(*task) ||
           text == full_task_name(*task) ||
           (task->slot == 0 &&
            text == task->service_name + "." + host_name_of(call, task->node_id));
  });
  const state::Tables* const tables = call.cluster.tables();
  const auto is_service = [&](std::string_view name) {
    return tables != nullptr && tables->service_by_name(std::string(name)) != nullptr;
  };
  std::string owner;  // the service that the name belongs to
  if (found.empty() && !is_service(text)) {
    ES_TRY(owner, service_with_slot_name(call, call.tasks.local_tasks(), text));
    std::ranges::copy_if(all, std::back_inserter(found), [&](const auto& task) {
      return task->service_name == owner && slot_name(*task) == text;
    });
  }
  if (owner.empty()) owner = cut_at(text, '.').first;
  const bool is_name = !found.empty() || is_service(text) || is_service(owner);
  if (!is_name) {
    std::ranges::copy_if(all, std::back_inserter(found),
                         [&](const auto& task) { return task->id.to_string().starts_with(text); });
    if (found.size() > 1) return invalid("multiple IDs found with provided prefix: " + text);
    if (found.empty())
      return Error{
          Errc::kNotFound,
          "No such container, task or service: " + shortened(text) +
              (tables == nullptr ? "; only a manager reaches the tasks of other nodes" : ""),
          Reason::kNoSuchTask};
  }
  const std::string service = found.empty() ? owner : found.front()->service_name;
  std::erase_if(found, [](const auto& task) { return !container_runs(task->status); });
  if (!found.empty()) return found;
  return conflict(shortened(text) + " is not running; see `edgeswarm service ps " + service + "`");
}

// The best task for a client comes first: one that can be reached and is meant to stay.
void list_running_tasks(const CallPtr& call) {
  ES_REPLY_TRY(TaskRefs tasks, call, running_tasks_named(*call, call->argument(0)));
  const auto rank = [&](const state::Ref<Task>& task) {
    return std::tuple(call->cluster.liveness(task->node_id) != NodeState::kReady,
                      task->desired_state != TaskState::kRunning, task->slot, task->node_id);
  };
  std::ranges::sort(tasks, {}, rank);
  const NodeId self = call->membership.status().node;
  std::vector<schema::RunningTask> list;
  for (const state::Ref<Task>& task : tasks) {
    const std::string node = host_name_of(*call, task->node_id);
    list.push_back({task->id, task->slot != 0 ? task_name(*task) : task->service_name + "." + node,
                    node, task->node_id == self});
  }
  call->reply(json::write(list));
}

Result<wire::TaskAccess> read_stream_target(const Call& call, TaskId task) {
  wire::StreamPurpose purpose{};
  if (!from_string(call.query("purpose"), purpose))
    return invalid("purpose: must be inspect, exec, cp or port-forward");
  if (purpose != wire::StreamPurpose::kPortForward) return wire::TaskAccess{task, purpose};
  const uint64_t port = parse_count(call.query("port")).value_or(0);
  if (port == 0 || port > UINT16_MAX) return invalid("port: must be a number from 1 to 65535");
  return wire::TaskAccess{task, purpose, static_cast<uint16_t>(port)};
}

Result<state::Ref<Task>> find_stream_task(const Call& call) {
  if (auto local = find_container(call); local.ok())
    return std::make_shared<const Task>(std::move(*local));
  ES_CHECK(check_manager(call.membership.status()));
  return find_task(*call.cluster.tables(), call.argument(0));
}

void log_request(const Call& call, const wire::TaskAccess& target, const Task& task,
                 const std::string& node) {
  const std::string name = full_task_name(task);
  const std::string purpose(to_string(target.purpose));
  if (target.purpose == wire::StreamPurpose::kExec)
    call.log.info("remote exec requested", {{"task", name}, {"node", node}});
  else if (target.purpose != wire::StreamPurpose::kInspect)
    call.log.info("remote access requested",
                  {{"purpose", purpose}, {"task", name}, {"node", node}});
}

void open_task_stream(const CallPtr& call) {
  ES_REPLY_TRY(const auto task, call, find_stream_task(*call));
  ES_REPLY_TRY(const wire::TaskAccess target, call, read_stream_target(*call, task->id));
  const std::string node = host_name_of(*call, task->node_id);
  if (task->node_id != call->membership.status().node) log_request(*call, target, *task, node);
  const std::string subject = "cannot reach " + task_name(*task) + " on node " + node + ": ";
  reply_with_stream(call, task->node_id, target, subject);
}

constexpr std::array kTaskStreamRoutes{
    Route{"GET", "/edgeswarm/v1/running-tasks/{}", Access::kAnyNode, list_running_tasks},
    Route{"POST", "/edgeswarm/v1/tasks/{}/stream", Access::kAnyNode, open_task_stream},
};

}  // namespace

std::span<const Route> task_stream_routes() { return kTaskStreamRoutes; }

}  // namespace es::daemon::api
