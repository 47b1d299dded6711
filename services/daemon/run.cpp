#include "services/daemon/run.h"

#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <optional>
#include <utility>

#include "platform/linux/cgroup/self_protection.h"
#include "platform/linux/loop/signal_watch.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/process.h"
#include "platform/linux/os/systemd.h"
#include "services/daemon/daemon.h"
#include "services/daemon/host/memory_lock.h"
#include "services/daemon/log_writer.h"
#include "services/daemon/upgrade/successor.h"
#include "services/daemon/upgrade/trial.h"

namespace es::daemon {

namespace {

// If the daemon cannot stop within this time, it exits anyway. Tasks keep running in either case.
// Whole seconds, for alarm(2); must stay below systemd's TimeoutStopSec (90 s by default).
constexpr Duration kStopTimeout = seconds(5);
// The soft RLIMIT_NOFILE. Shells and systemd set only 1,024, but each task and each published port
// needs some.
constexpr size_t kMaxDescriptors = 65'536;

// Set while the daemon stops in order to start again. Global, for the handler of the alarm.
std::atomic<const Successor*> next_daemon = nullptr;

// Threads may be loading an image, or waiting for an SD card. For the data on disk, this exit is
// like a power failure.
void arm_stop_timeout() {
  std::signal(SIGALRM, [](int) {
    if (const Successor* const next = next_daemon) next->exec();
    _exit(0);
  });
  alarm(static_cast<unsigned>(kStopTimeout.ms() / 1'000));
}

}  // namespace

Result<int> run(config::Settings options, std::string_view shim) {
  // Otherwise, a client that disconnects would end the daemon
  std::signal(SIGPIPE, SIG_IGN);
  os::raise_descriptor_limit(kMaxDescriptors);
  // Tasks see directories that the daemon creates, and inherit its umask.
  umask(022);
  LogWriter log_writer(options.log_level);
  const Logger log = log_writer.logger("daemon");
  if (const Status locked = lock_memory(); !locked.ok())
    log.warn("keys and secrets can be swapped out", {{"error", locked.error()}});
  crypto::Secret unlock_key = take_unlock_key();
  if (!trial_feature_level() && !supervise_trial(options, unlock_key.view(), log)) return 0;
  cgroup::prefer_this_thread(cgroup::detect());
  std::optional<Successor> successor;
  loop::Loop loop;
  {
    const auto daemon = std::make_unique<Daemon>(loop, std::move(options), log);
    bool stopping = false;
    const auto begin_stop = [&] {
      if (std::exchange(stopping, true)) return;
      arm_stop_timeout();
      daemon->stop([&] { loop.stop(); });
    };
    const auto restart = [&](std::string_view key) {
      if (stopping) return;
      log.info("restarting for a new program; tasks keep running");
      next_daemon = &successor.emplace(os::program_path(), key);
      begin_stop();
    };
    const auto stop = [&] {
      if (stopping && next_daemon.exchange(nullptr) == nullptr) return;
      log.info("stopping; tasks keep running");
      os::notify_systemd("STOPPING=1");
      begin_stop();
    };
    ES_CHECK(daemon->start(loop, {shim, unlock_key.view(), restart}, log));
    unlock_key = {};
    loop::SignalWatch on_terminate(loop, SIGTERM, stop);
    loop::SignalWatch on_interrupt(loop, SIGINT, stop);
    loop.run();
  }
  loop.run();  // the handles that were just closed need a few more rounds
  if (next_daemon == nullptr) return 0;
  successor->exec();
  return os::os_error("cannot start the daemon again");
}

}  // namespace es::daemon
