// `docker stats`

#include <cstdlib>

#include "core/base/text.h"
#include "platform/linux/os/file.h"
#include "services/daemon/api/container_names.h"
#include "services/daemon/api/routes/containers.h"
#include "services/daemon/container_api/container_api.h"
#include "services/shared/json/time_text.h"

namespace es::daemon::container_api {

namespace {

// See proc_pid_net(5).
Json network_counters(int file) {
  constexpr const char* kNames[] = {"_bytes", "_packets", "_errors", "_dropped"};
  const std::string text = os::read_rest(file, "net/dev", os::kSmallFileBytes).value_or("");
  Json devices;
  for (const std::string_view line : split_nonempty(text, '\n')) {
    const std::string name(trimmed(cut_at(line, ':').first));
    const auto numbers = split_nonempty(cut_at(line, ':').second, ' ');
    for (size_t i = 0; i < std::size(kNames) && numbers.size() == 16 && name != "lo"; ++i) {
      devices[name][std::string("rx") + kNames[i]] = std::atoll(numbers[i].data());
      devices[name][std::string("tx") + kNames[i]] = std::atoll(numbers[8 + i].data());
    }
  }
  return devices;
}

Result<Json> sample(const CallPtr& call, const Task& task) {
  const runtime::ContainerRuntime* const containers = context_of(call).runtime();
  if (containers == nullptr) return unavailable("this node cannot run containers");
  ES_TRY(const os::FileHandle devices, containers->open_proc_file(task.id, "net/dev"));
  const cgroup::Usage used = containers->cgroups().usage(task.id.to_string());
  const ports::HostInfo board = call->host.board();
  const int64_t limit = task.spec->resources.limits.memory_bytes;
  Json out;
  out["pids_stats"]["current"] = used.pids;
  if (used.max_pids > 0) out["pids_stats"]["limit"] = used.max_pids;
  Json& cpu = out["cpu_stats"];
  cpu["cpu_usage"]["total_usage"] = used.cpu_ns;
  cpu["cpu_usage"]["usage_in_kernelmode"] = used.system_ns;
  cpu["cpu_usage"]["usage_in_usermode"] = used.user_ns;
  cpu["throttling_data"]["periods"] = used.periods;
  cpu["throttling_data"]["throttled_periods"] = used.throttled_periods;
  cpu["throttling_data"]["throttled_time"] = used.throttled_ns;
  cpu["system_cpu_usage"] = static_cast<uint64_t>(os::steady_now().ns) *
                            static_cast<uint64_t>(board.cpu_count);  // with idle time
  cpu["online_cpus"] = board.cpu_count;
  Json& memory = out["memory_stats"];
  memory["usage"] = used.memory_bytes;
  memory["limit"] = limit > 0 ? limit : board.memory_bytes;
  if (used.max_memory_bytes > 0) memory["max_usage"] = used.max_memory_bytes;
  memory["failcnt"] = used.memory_failures;
  memory["stats"]["inactive_file"] = 0;  // clients subtract it, also without a memory controller
  for (const auto& [name, value] : used.memory_stat) memory["stats"][name] = value;
  const cgroup::BlockIo disks = containers->cgroups().block_io(task.id.to_string());
  for (const auto& [operation, bytes] :
       {std::pair("read", disks.read_bytes), std::pair("write", disks.written_bytes)})
    out["blkio_stats"]["io_service_bytes_recursive"].push_back(
        {{"op", operation}, {"value", bytes}});
  if (has_own_network(*task.spec)) out["networks"] = network_counters(devices.get());
  return out;
}

// A sample each second. Without a stream, the client gets the second one, because CPU usage is
// computed from two samples.
class StatsStream {
 public:
  StatsStream(CallPtr call, Task task) : call_(std::move(call)), task_(std::move(task)) {}

  // May destroy this object.
  void step() {
    const CallPtr call = call_;
    const bool is_stream = !call->request.target.has("stream") || call->flag("stream");
    Json now = sample(call, task_).value_or({});
    const bool is_last = now.is_null() || (!is_stream && (timer_ || call->flag("one-shot")));
    now["id"] = task_.id.to_string();
    now["name"] = "/" + api::container_name(task_);
    now["read"] = json::rfc3339(call->system.now());
    now["preread"] = json::rfc3339(std::exchange(read_at_, call->system.now()));
    const Json cpu = now["cpu_stats"];
    now["precpu_stats"] = std::exchange(cpu_, cpu);
    timer_ = call->system.after(seconds(1), [this] { step(); });
    if (is_stream || is_last) call->responder.write(json::print(now) + "\n");
    if (is_last) call->responder.finish();
  }

 private:
  CallPtr call_;
  Task task_;
  WallTime read_at_;
  Json cpu_ = Json::object();
  std::unique_ptr<api::Subscription> timer_;
};

void stream_stats(const CallPtr& call) {
  ES_REPLY_TRY(Task task, call, api::find_container(*call));
  const auto stream = std::make_shared<StatsStream>(call, std::move(task));
  call->responder.on_gone([stream] {});  // owns it until the response ends
  call->responder.start(200, {{"Content-Type", "application/json"}});
  stream->step();
}

constexpr std::array kStatsRoutes{
    api::Route{"GET", "/containers/{}/stats", api::Access::kAnyNode, stream_stats}};

}  // namespace

std::span<const api::Route> stats_routes() { return kStatsRoutes; }

}  // namespace es::daemon::container_api
