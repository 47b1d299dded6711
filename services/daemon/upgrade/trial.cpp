#include "services/daemon/upgrade/trial.h"

#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>

#include "platform/linux/os/directory.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/systemd.h"
#include "services/daemon/upgrade/successor.h"
#include "services/shared/upgrade/program_files.h"

namespace es::daemon {

namespace {

// A short trial also notices a hang sooner, but a daemon needs this time to start.
constexpr Duration kMinTrialSilence = seconds(10);
// Must exceed the time after which a daemon that stops exits anyway.
constexpr Duration kTrialStopTimeout = seconds(7);
constexpr int kTrialPollIntervalMs = 500;  // far below systemd's WatchdogSec

Error trial_interrupted() {
  return {Errc::kUnavailable,
          "the trial of the new program was interrupted by a power cut, a crash or a restart",
          Reason::kInterrupted};
}

// The power of a manager or of a switch may have failed, so a missing leader proves nothing.
UpgradeFault fault_of_trial(const Error& error) {
  if (error.reason == Reason::kInterrupted || error.reason == Reason::kNoLeader)
    return UpgradeFault::kInterrupted;
  return error.code == Errc::kIo ? UpgradeFault::kNotTried : UpgradeFault::kBroken;
}

std::string seconds_text(Duration time) { return std::to_string(time.ms() / 1'000) + " s"; }

// The daemon on trial, as a child of this process.
class TrialDaemon {
 public:
  explicit TrialDaemon(const config::Settings& settings);
  // Pre: the daemon does not run.
  ~TrialDaemon();

  Status start(Successor& program, uint32_t feature_level);
  // Returns when the trial has ended. Errors: why it has failed.
  Status watch(bool needs_leader);
  // Returns when the daemon has ended. Its tasks keep running.
  void stop();
  bool is_stop_requested() const { return is_stop_requested_; }

 private:
  Status listen();
  // Waits for a signal or a report. Returns the report; empty if there was none.
  std::string wait();

  const config::Settings& settings_;
  const std::string socket_path_ = settings_.run_dir + "/trial.sock";
  sigset_t signals_;
  os::FileHandle signal_file_;
  os::FileHandle socket_;
  int pid_ = 0;  // 0: it does not run
  int status_ = 0;
  bool is_stop_requested_ = false;
};

TrialDaemon::TrialDaemon(const config::Settings& settings) : settings_(settings) {
  sigemptyset(&signals_);
  for (const int one : {SIGTERM, SIGINT, SIGCHLD}) sigaddset(&signals_, one);
  sigprocmask(SIG_BLOCK, &signals_, nullptr);
  signal_file_ = os::FileHandle(signalfd(-1, &signals_, SFD_CLOEXEC | SFD_NONBLOCK));
}

// A signal that arrives from here on ends this process, which is what it asks for.
TrialDaemon::~TrialDaemon() {
  unlink(socket_path_.c_str());
  sigprocmask(SIG_UNBLOCK, &signals_, nullptr);
}

void TrialDaemon::stop() {
  if (pid_ != 0) kill(pid_, SIGTERM);
  for (const Instant deadline = os::steady_now() + kTrialStopTimeout; pid_ != 0; wait()) {
    if (os::steady_now() > deadline) kill(pid_, SIGKILL);
  }
}

Status TrialDaemon::listen() {
  ES_CHECK(os::make_directories(settings_.run_dir, 0755));
  sockaddr_un address{AF_UNIX, {}};
  socket_path_.copy(address.sun_path, sizeof address.sun_path - 1);
  unlink(socket_path_.c_str());
  socket_ = os::FileHandle(socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  // With the daemon's umask, only its user can send to it.
  if (!signal_file_ ||
      bind(socket_.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0)
    return os::os_error("cannot listen at " + socket_path_);
  return {};
}

Status TrialDaemon::start(Successor& program, uint32_t feature_level) {
  ES_CHECK(listen());
  program.put_on_trial(feature_level, socket_path_);
  const int supervisor = getpid();
  const int child = fork();
  if (child < 0) return os::os_error("cannot start the new program");
  if (child == 0) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);  // it must never run without a supervisor
    if (getppid() == supervisor) program.exec();
    _exit(127);
  }
  pid_ = child;
  return {};
}

std::string TrialDaemon::wait() {
  os::notify_systemd("READY=1\nWATCHDOG=1\nSTATUS=a new program is on trial");
  pollfd files[] = {{signal_file_.get(), POLLIN, 0}, {socket_.get(), POLLIN, 0}};
  poll(files, std::size(files), kTrialPollIntervalMs);
  for (signalfd_siginfo one; read(signal_file_.get(), &one, sizeof one) > 0;)
    is_stop_requested_ = is_stop_requested_ || one.ssi_signo != SIGCHLD;
  // The shims of the old daemon are children of this process, too.
  for (int ended, status; (ended = waitpid(-1, &status, WNOHANG)) > 0;) {
    if (ended != pid_) continue;
    pid_ = 0;
    status_ = status;
  }
  char report[4'096];
  const ssize_t size = recv(socket_.get(), report, sizeof report, 0);
  return {report, static_cast<size_t>(std::max<ssize_t>(size, 0))};
}

// Only a report after the period passes, so that a late hang is noticed, too.
Status TrialDaemon::watch(bool needs_leader) {
  const Duration period = settings_.upgrade_trial;
  const Duration max_silence = std::clamp(period, kMinTrialSilence, kMaxTrialSilence);
  const Instant began = os::steady_now();
  for (Instant heard = began, well = began;;) {
    const std::string report = wait();
    const Instant now = os::steady_now();
    if (is_stop_requested_) return trial_interrupted();
    if (pid_ == 0)
      return unavailable("the new program " +
                         (WIFEXITED(status_)
                              ? "exited with code " + std::to_string(WEXITSTATUS(status_))
                              : "was killed by signal " + std::to_string(WTERMSIG(status_))) +
                         " after " + seconds_text(now - began));
    if (report.starts_with("WATCHDOG=1")) {
      heard = now;
      const bool is_well = !needs_leader || report.find(kHasLeaderLine) != report.npos;
      if (is_well) well = now;
      if (now - began >= period && is_well) return {};
      // Not only at the end of the period: the leader would have replaced this node's tasks by then.
      if (now - well >= max_silence)
        return Error{Errc::kUnavailable,
                     "the new program had no leader for " + seconds_text(max_silence),
                     Reason::kNoLeader};
    } else if (now - heard >= max_silence) {
      kill(pid_, SIGKILL);
      return unavailable("the new program did not respond for " + seconds_text(max_silence));
    }
  }
}

// `bundle apply` takes the lock for a moment, to see whether a trial runs.
Result<os::FileHandle> lock_trial_patiently(const upgrade::ProgramFiles& files) {
  for (int attempt = 0; attempt < 100; ++attempt) {
    if (auto lock = files.lock_trial(); lock.ok()) return lock;
    poll(nullptr, 0, 10);
  }
  return files.lock_trial();
}

Status run_trial(upgrade::ProgramFiles& files, TrialDaemon& daemon, std::string_view unlock_key,
                 const Logger& log) {
  const upgrade::ProgramChange change = *files.record().change;
  if (change.phase == upgrade::TrialPhase::kPassed) return {};
  if (change.phase != upgrade::TrialPhase::kRequested) return trial_interrupted();
  ES_TRY(const std::string path, files.begin_trial());
  log.info("trying a new program", {{"path", path}});
  Successor program(path, unlock_key);
  ES_CHECK(daemon.start(program, change.feature_level));
  return daemon.watch(change.needs_leader);
}

}  // namespace

bool supervise_trial(const config::Settings& settings, std::string_view unlock_key,
                     const Logger& log) {
  if (!upgrade::ProgramFiles(settings.data_dir).record().change) return true;
  // If another supervisor has the lock, the daemon will say that the directory is in use.
  const auto lock = lock_trial_patiently(upgrade::ProgramFiles(settings.data_dir));
  upgrade::ProgramFiles files(settings.data_dir);
  if (!lock.ok() || !files.record().change) return true;
  const upgrade::ProgramChange change = *files.record().change;
  bool is_replaced = false;
  {
    TrialDaemon daemon(settings);
    const Status passed = run_trial(files, daemon, unlock_key, log);
    if (passed.ok())
      log.info("keeping the new program", {{"reason", "it has passed its trial"}});
    else
      log.error("going back to the previous program", {{"reason", passed.error()}});
    const Status ended =
        passed.ok() ? files.keep_new()
                    : files.go_back(passed.error().message, fault_of_trial(passed.error()));
    if (!ended.ok()) log.error("cannot change the program", {{"error", ended.error()}});
    is_replaced = ended.ok() && (passed.ok() || change.is_in_place);
    daemon.stop();
    if (daemon.is_stop_requested()) return false;
  }
  if (!is_replaced) return true;
  Successor(change.target, unlock_key).exec();
  log.error("cannot change the program", {{"error", os::os_error("cannot run " + change.target)}});
  return true;
}

}  // namespace es::daemon
