#include "services/onboard/commands/shutdown.h"

#include <poll.h>

#include <chrono>

#include "core/base/printable.h"
#include "core/model/volume_mirror.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/runtime/host_cleanup.h"
#include "platform/linux/runtime/shutdown.h"
#include "platform/linux/runtime/task_directory.h"
#include "services/client/cli/args/settings_flags.h"
#include "services/client/engine/change.h"
#include "services/client/engine/engine_client.h"
#include "services/shared/config/config_file.h"
#include "services/shared/json/json.h"

namespace es::client::cli {

namespace {

constexpr const char* kShutdownPath = "/edgeswarm/v1/shutdown";
// The daemon responds at once. After this time, other nodes consider it dead, too.
constexpr int kShutdownResponseTimeoutMs = 5'000;
// Adds at most this much to a reboot.
constexpr int kShutdownPollIntervalMs = 50;
// What the daemon may take in addition to the longest grace period. Must exceed the time to drain
// connections, to transfer leadership, and to update the mirrors.
constexpr Duration kShutdownTimeout = seconds(15) + kLastPassTimeout;

// Returns true if the daemon has finished.
Result<bool> request_shutdown(const Console& console, EngineClient& engine, const char* method) {
  http::ClientRequest request;
  request.method = method;
  request.target = kShutdownPath;
  request.timeout_ms = kShutdownResponseTimeoutMs;
  ES_TRY(const http::Response response, engine.request(std::move(request)));
  print_warnings(console, parse_update_result(json::parse(response.body).value_or({}), {}));
  return response.status != 202;
}

// Each request repeats the order, so it also reaches a daemon that was unlocked meanwhile.
Status await_shutdown(const Console& console, EngineClient& engine, Duration timeout) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::milliseconds(timeout.ms());
  do {
    ES_TRY(const bool is_done, request_shutdown(console, engine, "POST"));
    if (is_done) return {};
    poll(nullptr, 0, kShutdownPollIntervalMs);
  } while (std::chrono::steady_clock::now() < deadline);
  return Error{Errc::kTimeout, "the daemon has not stopped its tasks in time; see its log"};
}

}  // namespace

Result<int> shut_down_this_board(Call& call, const std::string& config_path, ShutdownMode mode) {
  // A mistake in the file must not keep tasks from their stop signal.
  config::Settings settings;
  if (!config_path.empty()) {
    if (const auto read = config::apply_config_file(config_path, settings); !read.ok())
      call.console.error("edgeswarm: " + one_line(read.error().message) + "\n");
  }
  call.endpoint = configured_endpoint(call.endpoint, settings);
  EngineClient engine(call.endpoint);
  if (mode == ShutdownMode::kCancel) {
    ES_CHECK(request_shutdown(call.console, engine, "DELETE"));
    call.console.out("This node stays on, and runs its tasks.\n");
    return kExitSuccess;
  }

  runtime::RuntimeOptions options;
  options.run_directory = call.endpoint.substr(0, call.endpoint.rfind('/'));
  if (mode == ShutdownMode::kCleanUp) {
    ES_CHECK(runtime::clean_up_host(options, settings.data_dir));
    call.console.out(
        "The tasks of this node have stopped, and their rules and mounts are removed.\n");
    return kExitSuccess;
  }
  const Status by_daemon = await_shutdown(
      call.console, engine, runtime::longest_grace_period(options) + kShutdownTimeout);
  if (!by_daemon.ok() && !os::DirectoryReader(runtime::tasks_directory(options)))
    return by_daemon.error();
  // Also after a success: a locked daemon stops nothing.
  if (!by_daemon.ok())
    call.console.error("edgeswarm: " + one_line(by_daemon.error().message) + "\n");
  ES_TRY(const size_t stopped, runtime::stop_containers(options));
  call.console.out(stopped == 0 ? "The tasks of this node have stopped.\n"
                                : "The tasks of this node were stopped without the daemon.\n");
  return kExitSuccess;
}

}  // namespace es::client::cli
