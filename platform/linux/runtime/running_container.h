#pragma once
// RunningContainer: a shim and its container, from the start of the shim to its end. It reports the
// events of the Runtime port: Started or StartFailed, then Exited.

#include <functional>
#include <memory>
#include <optional>

#include "core/ports/runtime.h"
#include "platform/linux/loop/readable.h"
#include "platform/linux/loop/timer.h"
#include "platform/linux/os/file_handle.h"
#include "platform/linux/runtime/api_socket.h"
#include "platform/linux/runtime/task_directory.h"
#include "platform/linux/runtime/task_records.h"

namespace es::runtime {

constexpr Duration kMaxGracePeriod = hours(24 * 365);  // keeps deadlines from overflowing

class RunningContainer {
 public:
  // StartFailed or Exited is the last event. The owner may destroy the container in this call.
  using Listener = std::function<void(ports::ContainerEvent)>;
  // Kills all processes of the container, if the shim can no longer watch them.
  using KillAll = std::function<void()>;

  // `shim_process` is a pidfd.
  RunningContainer(loop::Loop& loop, TaskDirectory directory, StopRecord stop, int shim_pid,
                   os::FileHandle shim_process, Listener listener, KillAll kill_all);

  // Waits for the start. The shim closes the other end of `starting_pipe` when the start has
  // succeeded or failed. Without a pipe, reads the records every few milliseconds. Reports
  // StartFailed after `timeout`.
  void expect_start(os::FileHandle starting_pipe, Duration timeout);
  // For a container that already runs. Returns false if it has no `started` record.
  bool resume();
  // Serves the task's API socket as long as this object lives. Does nothing if `socket` is empty.
  void serve_api(const RuntimeOptions& options, TaskId task, os::FileHandle socket) {
    if (socket) api_socket_.emplace(loop_, options, task, std::move(socket));
  }

  // Sends the stop signal, and SIGKILL after the grace period. Deferred while the container starts.
  void stop();
  void signal(int number);  // to its first process
  bool started() const { return pid_ > 0; }
  int pid() const { return pid_; }
  const os::FileHandle& shim_process() const { return shim_.file(); }

 private:
  enum class State { kStarting, kRunning, kEnded };

  void check_started();
  void on_shim_end();
  void on_start_timeout();
  void end(ports::ContainerEvent event);

  loop::Loop& loop_;
  TaskDirectory directory_;
  StopRecord stop_;
  int shim_pid_;
  int pid_ = 0;
  os::FileHandle process_;  // the container's first process
  State state_ = State::kStarting;
  bool stop_requested_ = false;
  bool timed_out_ = false;
  Listener listener_;
  KillAll kill_all_;
  loop::Readable shim_;
  std::unique_ptr<loop::Readable> starting_pipe_;
  loop::Timer start_timer_;  // the deadline of a start, then the end of the grace period
  loop::Timer poll_timer_;
  std::optional<ApiSocket> api_socket_;
};

}  // namespace es::runtime
