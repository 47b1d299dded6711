// The logs of services, tasks and containers

#include "core/base/amount.h"
#include "core/base/utf8.h"
#include "services/daemon/api/lookup.h"
#include "services/daemon/api/routes/containers.h"
#include "services/daemon/api/routes/routes.h"
#include "services/daemon/api/streams/log_follow.h"

namespace es::daemon::api {

namespace {

Result<wire::LogRequest> read_request(const CallPtr& call) {
  wire::LogRequest request;
  request.with_stdout = call->flag("stdout");
  request.with_stderr = call->flag("stderr");
  if (!request.with_stdout && !request.with_stderr)
    return invalid("Bad parameters: you must choose at least one stream");
  request.follow = call->flag("follow");
  // As in Docker, "all", "" and any text that is not a number mean all lines.
  request.tail = parse_integer(call->query("tail")).value_or(-1);
  ES_TRY(const auto since, call->time("since"));
  ES_TRY(const auto until, call->time("until"));
  request.since = since.value_or(WallTime{});
  request.until = until.value_or(WallTime{});
  return request;
}

void stream_logs(const CallPtr& call, const LogFollow::Subject& subject, bool has_terminal) {
  ES_REPLY_TRY(const wire::LogRequest request, call, read_request(call));
  log_format::DockerFormat format;
  format.framed = !has_terminal;
  format.timestamps = call->flag("timestamps");
  std::make_shared<LogFollow>(call, subject, request, format, call->flag("details"))->start();
}

void stream_task_logs(const CallPtr& call, const LogFollow::Subject& subject,
                      const TaskSpec& task) {
  if (task.log_driver && task.log_driver->name == kNoLog)
    return call->fail(unsupported("the service keeps no output: its log driver is none"));
  stream_logs(call, subject, task.container.tty);
}

void service_logs(const CallPtr& call) {
  ES_REPLY_TRY(const auto service, call, find_service(*call->cluster.tables(), call->argument(0)));
  stream_task_logs(call, service->id, *service->spec.task);
}

// Always with frames, because only some of the services may have a terminal.
void stack_logs(const CallPtr& call) {
  const LogFollow::Stack stack{call->argument(0)};
  if (stack.services(*call->cluster.tables()).empty())
    return call->fail(not_found("nothing found in stack: " + shortened(stack.name)));
  stream_logs(call, stack, false);
}

void task_logs(const CallPtr& call) {
  ES_REPLY_TRY(const auto task, call, find_task(*call->cluster.tables(), call->argument(0)));
  stream_task_logs(call, task->id, *task->spec);
}

void container_logs(const CallPtr& call) {
  ES_REPLY_TRY(const Task task, call, find_container(*call));
  stream_task_logs(call, std::make_shared<const Task>(task), *task.spec);
}

constexpr std::array kLogRoutes{
    Route{"GET", "/services/{}/logs", Access::kLinearizable, service_logs},
    Route{"GET", "/tasks/{}/logs", Access::kLinearizable, task_logs},
    Route{"GET", "/containers/{}/logs", Access::kAnyNode, container_logs},
    Route{"GET", "/edgeswarm/v1/stacks/{}/logs", Access::kLinearizable, stack_logs},
};

}  // namespace

void attach_output(const CallPtr& call) {
  auto& query = call->request.target.query;
  query.emplace_back("follow", std::string(call->query("stream")));
  query.emplace_back("tail", call->flag("logs") ? "all" : "0");
  container_logs(call);
}

std::span<const Route> log_routes() { return kLogRoutes; }

}  // namespace es::daemon::api
