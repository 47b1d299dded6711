// `docker kill`, `stop`, `restart`, `rm` and `top`. As in Swarm, the task ends with its container,
// and its restart policy applies. After `restart`, it is replaced whatever that policy says.
// Users of Compose expect a stopped container to rest until `start`, so theirs is not stopped.

#include <signal.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>

#include "core/base/amount.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/model/restart_policy.h"
#include "core/model/signal_name.h"
#include "platform/linux/os/file.h"
#include "services/daemon/api/container_names.h"
#include "services/daemon/api/routes/containers.h"
#include "services/daemon/container_api/container_api.h"

namespace es::daemon::container_api {

namespace {

Result<int> signal_in(const api::Call& call, const std::string& fallback) {
  const std::string name(call.query("signal").empty() ? fallback : call.query("signal"));
  if (const auto number = signal_number(name)) return *number;
  return invalid("invalid signal: " + shortened(name));
}

std::string stop_signal_of(const api::Call& call, const ContainerSpec& container) {
  if (!container.stop_signal.empty()) return container.stop_signal;
  const auto image = call.storage.images().find(container.image);
  return image && !image->config.stop_signal.empty() ? image->config.stop_signal : "TERM";
}

// A job is meant to end, and a global service cannot be scaled.
bool is_compose_replica(const Task& task) {
  return !api::slot_name(task).empty() && !is_of_job(task) && task.slot != 0;
}

// Returns null on a worker.
state::Ref<Service> known_service_of(const api::Call& call, const Task& task) {
  const state::Tables* const tables = call.cluster.tables();
  return tables == nullptr ? nullptr : tables->service(task.service_id);
}

// `verb`: "stop", "pause" or "remove".
Error stop_refusal(const api::Call& call, const Task& task, const std::string& verb) {
  const auto service = known_service_of(call, task);
  const uint64_t replicas = service ? slot_count_of(service->spec.mode) : task.slot;
  const std::string scale = "`edgeswarm service scale " + task.service_name + "=";
  const std::string stack = label_value(task.spec->container.labels, kStackLabel);
  std::string text =
      "cannot " + verb + " " + api::container_name(task) + ", which belongs to a service; ";
  if (!service) text += "on a manager, ";
  text += "stop that with " + scale + "0`, and start it with " + scale +
          std::to_string(std::max<uint64_t>(replicas, 1)) + "`";
  if (!service) text += " (or its number of replicas)";
  if (!stack.empty()) text += "; `edgeswarm stack stop " + stack + "` stops the whole stack";
  return conflict(std::move(text));
}

Error start_refusal(const api::Call& call, const Task& task) {
  const auto service = known_service_of(call, task);
  const std::string fault = "container " + task.id.to_string() + " is not running; ";
  if (service && service->stopped_by == StoppedBy::kUser)
    return conflict(fault + "its stack is stopped, so use `edgeswarm stack start " +
                    label_value(service->spec.labels, kStackLabel) + "`");
  if (service && is_scaled_to_zero(*service))
    return conflict(fault + "use `edgeswarm service scale " + task.service_name + "=1`");
  return conflict(fault + "to get new tasks, use `docker service update --force " +
                  task.service_name + "`");
}

Status send_signal(const CallPtr& call, const Task& task, int number) {
  runtime::ContainerRuntime* const containers = context_of(call).runtime();
  if (containers != nullptr) ES_CHECK(containers->signal(task.id, number));
  publish_event(*call, task, "kill", {{"signal", std::to_string(number)}});
  return {};
}

void kill_with(const CallPtr& call, const Task& task, int number) {
  ES_REPLY_CHECK(call, send_signal(call, task, number));
  if (number != SIGKILL) return call->reply_empty(204);
  api::await_container(call, task.id, api::ContainerAction::kEnded,
                       [call](int64_t) { call->reply_empty(204); });
}

void kill_container(const CallPtr& call) {
  ES_REPLY_TRY(const Task task, call, api::find_running_container(*call));
  ES_REPLY_TRY(const int number, call, signal_in(*call, "KILL"));
  // The program would end with 0, and its service would count as finished. SIGKILL is a failure,
  // which the restart policy repairs or `status` reports.
  const bool asks_to_end = number == SIGTERM || number == SIGINT ||
                           number == signal_number(stop_signal_of(*call, task.spec->container));
  const bool may_finish =
      number != SIGKILL && task.spec->restart.condition != RestartCondition::kAny;
  if (is_compose_replica(task) && asks_to_end && may_finish)
    return call->fail(stop_refusal(*call, task, "stop"));
  kill_with(call, task, number);
}

// `rm --force` is a common way to get a new task. An ended container stays as the history of its
// slot.
void remove_container(const CallPtr& call) {
  ES_REPLY_TRY(const Task task, call, api::find_container(*call));
  if (!container_runs(task.status))
    return call->fail(
        unsupported("the cluster removes ended containers itself; `docker swarm update "
                    "--task-history-limit` sets how many it keeps"));
  if (is_compose_replica(task)) return call->fail(stop_refusal(*call, task, "remove"));
  if (!call->flag("force"))
    return call->fail(
        conflict("container is running: stop the container before removing or force remove"));
  kill_with(call, task, SIGKILL);
}

void stop_gracefully(const CallPtr& call, const Task& task, bool is_restart) {
  const ContainerSpec& container = task.spec->container;
  ES_REPLY_TRY(const int number, call, signal_in(*call, stop_signal_of(*call, container)));
  const std::string timeout(call->query("t"));
  const auto grace = timeout.empty() ? container.stop_grace_period.value_or(seconds(10))
                                     : parse_duration(timeout + "s");
  if (!grace.ok() && timeout != "-1")
    return call->fail(invalid("the timeout must be a number of seconds, or -1"));
  const std::vector<Task> tasks = call->tasks.local_tasks();
  // The agent stops the owner of a network after its guests, with the signal and period of its service.
  const bool starts_again = is_restart || task.spec->restart.condition == RestartCondition::kAny;
  const bool awaits_guests =
      starts_again && std::ranges::any_of(tasks, [&](const Task& other) {
        return is_guest(*other.spec) && network_owner_of(*other.spec) == task.service_name;
      });
  if (is_restart || awaits_guests) call->tasks.request_restart(task.id);
  if (!awaits_guests) static_cast<void>(send_signal(call, task, number));  // or it has just ended
  // The deadline stays if the client disconnects.
  auto& deadlines = context_of(call).stop_deadlines;
  std::erase_if(deadlines, [&](const auto& one) {
    return std::ranges::count(tasks, one.first, &Task::id) == 0;
  });
  if (grace.ok() && !awaits_guests)
    deadlines[task.id] = call->system.after(std::min(*grace, hours(24 * 365)), [call, task] {
      static_cast<void>(send_signal(call, task, SIGKILL));
    });
  const auto respond = [call, task, is_restart](int64_t) {
    context_of(call).stop_deadlines.erase(task.id);
    publish_event(*call, task, "stop");
    if (is_restart) publish_event(*call, task, "restart");
    call->reply_empty(204);
  };
  api::await_container(call, task.id, api::ContainerAction::kEnded, respond);
}

void stop_container(const CallPtr& call) {
  ES_REPLY_TRY(const Task task, call, api::find_container(*call));
  // Between two attempts, a container does not run, but it is not at rest either.
  if (is_compose_replica(task) && !has_done_its_work(task))
    return call->fail(stop_refusal(*call, task, "stop"));
  if (!container_runs(task.status)) return call->reply_empty(304);
  stop_gracefully(call, task, false);
}

void pause_container(const CallPtr& call) {
  ES_REPLY_TRY(const Task task, call, api::find_container(*call));
  call->fail(is_compose_replica(task)
                 ? stop_refusal(*call, task, "pause")
                 : unsupported("a task cannot be paused; scale its service to 0, or remove it"));
}

void start_container(const CallPtr& call) {
  ES_REPLY_TRY(const Task task, call, api::find_container(*call));
  if (!container_runs(task.status)) return call->fail(start_refusal(*call, task));
  call->reply_empty(304);
}

void restart_container(const CallPtr& call) {
  ES_REPLY_TRY(const Task task, call, api::find_container(*call));
  if (!container_runs(task.status)) return call->fail(start_refusal(*call, task));
  stop_gracefully(call, task, true);
}

// See proc_pid_stat(5). Empty if the process has ended.
std::vector<std::string> process_row(int pid, bool with_arguments) {
  const auto read = [pid](const char* name) {
    return os::read_small_file("/proc/" + std::to_string(pid) + name, 4096).value_or("");
  };
  const std::string stat = read("/stat");
  const std::string status = read("/status");
  const auto fields = split_nonempty(std::string_view(stat).substr(stat.rfind(')') + 1),
                                     ' ');  // from the third one
  const size_t user_at = status.find("\nUid:");
  if (fields.size() < 13 || user_at == status.npos) return {};
  const long long used_s =
      (std::atoll(fields[11].data()) + std::atoll(fields[12].data())) / sysconf(_SC_CLK_TCK);
  char time[32];
  std::snprintf(time, sizeof time, "%02lld:%02lld:%02lld", used_s / 3600, used_s / 60 % 60,
                used_s % 60);
  std::string command = read(with_arguments ? "/cmdline" : "/comm");
  std::ranges::replace_if(command, [](unsigned char c) { return c < ' '; }, ' ');
  return {std::to_string(std::atoll(&status[user_at + 5])),
          std::to_string(pid),
          std::string(fields[1]),
          std::string(fields[0]),
          time,
          std::string(trimmed(command))};
}

void list_processes(const CallPtr& call) {
  ES_REPLY_TRY(const Task task, call, api::find_running_container(*call));
  if (!call->query("ps_args").empty() && call->query("ps_args") != "-ef")
    return call->fail(unsupported("options of ps are not supported; run ps with `docker exec`"));
  // A script may pass the content of a secret as an argument.
  const bool with_arguments = !call->is_read_only;
  reply_later(call, [with_arguments, pids = context_of(call).runtime()->cgroups().processes(
                                         task.id.to_string())](const loop::Job&) {
    Json out;
    out["Titles"] = std::vector<std::string>{"UID", "PID", "PPID", "STAT", "TIME", "CMD"};
    for (const int pid : pids) {
      if (const auto row = process_row(pid, with_arguments); !row.empty())
        out["Processes"].push_back(row);
    }
    return Result<Json>(std::move(out));
  });
}

constexpr std::array kProcessRoutes{
    api::Route{"POST", "/containers/{}/kill", api::Access::kAnyNode, kill_container},
    api::Route{"POST", "/containers/{}/stop", api::Access::kAnyNode, stop_container},
    api::Route{"POST", "/containers/{}/pause", api::Access::kAnyNode, pause_container},
    api::Route{"POST", "/containers/{}/start", api::Access::kAnyNode, start_container},
    api::Route{"POST", "/containers/{}/restart", api::Access::kAnyNode, restart_container},
    api::Route{"DELETE", "/containers/{}", api::Access::kAnyNode, remove_container},
    api::Route{"GET", "/containers/{}/top", api::Access::kAnyNode, list_processes},
};

}  // namespace

std::span<const api::Route> process_routes() { return kProcessRoutes; }

}  // namespace es::daemon::container_api
