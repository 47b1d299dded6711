#include "platform/linux/runtime/running_container.h"

#include <signal.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "platform/linux/os/process.h"
#include "platform/linux/os/wall_clock.h"

namespace es::runtime {

namespace {

// Only for a container that was adopted while it started. About half the duration of a start
// (docs/internals/formats/shim.md).
constexpr Duration kRecordPollInterval = milliseconds(5);
// Time for the shim to exit after SIGKILL. After it, the start is reported as failed anyway.
constexpr Duration kKillTimeout = seconds(5);
constexpr const char* kStartTimedOut = "the container did not start in time";

}  // namespace

RunningContainer::RunningContainer(loop::Loop& loop, TaskDirectory directory, StopRecord stop,
                                   int shim_pid, os::FileHandle shim_process, Listener listener,
                                   KillAll kill_all)
    : loop_(loop),
      directory_(std::move(directory)),
      stop_(stop),
      shim_pid_(shim_pid),
      listener_(std::move(listener)),
      kill_all_(std::move(kill_all)),
      shim_(loop, std::move(shim_process), [this] { on_shim_end(); }),
      start_timer_(loop,
                   [this] { state_ == State::kStarting ? on_start_timeout() : signal(SIGKILL); }),
      poll_timer_(loop, [this] { check_started(); }) {}

void RunningContainer::expect_start(os::FileHandle starting_pipe, Duration timeout) {
  if (starting_pipe) {
    starting_pipe_ = std::make_unique<loop::Readable>(loop_, std::move(starting_pipe),
                                                      [this] { check_started(); });
  } else {
    poll_timer_.after(kRecordPollInterval);
  }
  start_timer_.after(timeout);
}

bool RunningContainer::resume() {
  const int pid = read_container_pid(directory_.path());
  if (pid <= 0) return false;
  pid_ = pid;
  state_ = State::kRunning;
  return true;
}

void RunningContainer::check_started() {
  if (state_ != State::kStarting) return;
  const bool piped = starting_pipe_ != nullptr;
  starting_pipe_.reset();
  if (!resume()) {
    // Not started: the shim will end and say why. Without a pipe, it may still be starting.
    if (!piped && !timed_out_) poll_timer_.after(kRecordPollInterval);
    return;
  }
  start_timer_.cancel();
  const bool stop_now = std::exchange(stop_requested_, false);
  listener_(ports::ContainerStarted{pid_, read_health(directory_.path()),
                                    read_storage(directory_.path())});
  if (stop_now) stop();
}

void RunningContainer::signal(int number) {
  if (!process_) {
    process_ = os::open_process(pid_);
    // The PID belongs to the container until the shim reaps it, and the shim
    // records the exit status immediately.
    if (process_ && read_exit(directory_.path())) process_ = {};
  }
  if (process_) syscall(SYS_pidfd_send_signal, process_.get(), number, nullptr, 0);
}

void RunningContainer::stop() {
  if (stop_requested_) return;
  stop_requested_ = true;
  if (state_ != State::kRunning) return;  // check_started() stops it when it runs
  signal(stop_.signal);
  start_timer_.after(std::clamp(stop_.grace_period, Duration(), kMaxGracePeriod));
}

void RunningContainer::on_start_timeout() {
  // If this process was suspended for a while, the timer may fire first although the container
  // runs.
  check_started();
  if (state_ != State::kStarting) return;
  // A process that waits in the kernel for a file server cannot be killed yet, but does nothing
  // more.
  if (std::exchange(timed_out_, true)) {
    static_cast<void>(directory_.write("exit", write_start_error(kStartTimedOut), 0600).ok());
    return end(ports::ContainerStartFailed{kStartTimedOut});
  }
  start_timer_.after(kKillTimeout);
  ::kill(-shim_pid_, SIGKILL);  // also the OCI runtime, which is in the shim's process group
  kill_all_();
}

// The shim has written its exit record, or was killed.
void RunningContainer::on_shim_end() {
  if (state_ == State::kEnded) return;
  siginfo_t reaped{};
  // Fails for an adopted shim, unless the daemon has kept its process ID in an upgrade.
  waitid(P_PID, static_cast<id_t>(shim_pid_), &reaped, WEXITED | WNOHANG);
  if (state_ == State::kStarting && !timed_out_) check_started();
  if (state_ == State::kEnded) return;
  auto last = read_exit(directory_.path());
  if (!last) {
    kill_all_();
    if (state_ == State::kRunning) {
      last = ports::ContainerExited{128 + SIGKILL, SIGKILL, false, os::wall_now()};
    } else {
      last = ports::ContainerStartFailed{
          timed_out_ ? kStartTimedOut : "the shim ended before the container started"};
    }
  }
  end(std::move(*last));
}

void RunningContainer::end(ports::ContainerEvent event) {
  state_ = State::kEnded;
  start_timer_.cancel();
  poll_timer_.cancel();
  // The listener may destroy this object.
  const Listener listener = std::move(listener_);
  listener(std::move(event));
}

}  // namespace es::runtime
