#include "platform/linux/runtime/health_prober.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <utility>

#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/process.h"
#include "platform/linux/os/wall_clock.h"
#include "platform/linux/runtime/child_process.h"
#include "platform/linux/runtime/task_records.h"

namespace es::runtime {

Status RunningProbe::start(loop::Loop& loop, const std::string& shim,
                           const std::vector<std::string>& command, const TaskDirectory& directory,
                           std::function<void(Probe)> done) {
  begun_ = os::wall_now();
  done_ = std::move(done);
  {
    ES_TRY(const os::FileHandle opened, os::open_file(directory.path(), O_RDONLY | O_DIRECTORY));
    std::array<int, 2> ends{};
    if (pipe2(ends.data(), O_CLOEXEC | O_NONBLOCK) != 0)
      return os::os_error("cannot create a pipe");
    output_ = os::FileHandle(ends[0]);
    const os::FileHandle writer(ends[1]);
    ES_TRY(shim_pid_, spawn_child(shim, command, {opened.get(), writer.get()}));
  }  // frees two descriptors for the next one
  os::FileHandle process = os::open_process(shim_pid_);
  if (!process) {
    const Error error = os::os_error("cannot watch the probe");
    kill(shim_pid_, SIGKILL);
    waitpid(shim_pid_, nullptr, 0);
    return error;
  }
  shim_ = std::make_unique<loop::Readable>(loop, std::move(process), [this] { finish(); });
  return {};
}

void RunningProbe::finish() {
  int status = 0;
  const bool has_code = waitpid(shim_pid_, &status, WNOHANG) == shim_pid_ && WIFEXITED(status);
  Probe probe{begun_, os::wall_now(), has_code ? WEXITSTATUS(status) : -1,
              os::read_rest(output_.get(), "the probe", os::kSmallFileBytes).value_or("")};
  if (WIFSIGNALED(status) && WTERMSIG(status) == SIGALRM)
    probe.output =
        "Health check exceeded timeout" + (probe.output.empty() ? "" : ": " + probe.output);
  // Only a failure is worth the memory: its reason may be below a stack trace.
  constexpr size_t kMaxHealthyOutputBytes = 1023;
  if (probe.exit_code == 0)
    probe.output.resize(std::min(probe.output.size(), kMaxHealthyOutputBytes));
  probe.output.shrink_to_fit();
  std::exchange(done_, nullptr)(std::move(probe));
}

void HealthProber::probe(TaskId task, std::function<void(Probe)> done, int retries) {
  if (freezer_.defer(task, [this, task, retries, done] { probe(task, done, retries); })) return;
  const auto fail = [&](std::string why) {
    done({os::wall_now(), os::wall_now(), -1, std::move(why)});
  };
  const TaskDirectory directory(context_.options, task);
  const std::optional<HealthCheck> check = read_health(directory.path());
  if (!check) return fail("cannot read the health check in " + directory.path());
  const auto running = running_.emplace(running_.end());
  running->task = task;
  const Status started =
      running->start(loop_, shim_, probe_command(context_, directory, check->timeout), directory,
                     [this, task, retries, running, done](Probe result) {
                       const bool is_void = running->was_frozen && result.exit_code != 0;
                       running_.erase(running);
                       if (is_void && retries > 0) return probe(task, done, retries - 1);
                       done(std::move(result));
                     });
  if (started.ok()) return;
  running_.erase(running);
  fail(started.error().message);
}

}  // namespace es::runtime
