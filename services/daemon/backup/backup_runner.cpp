#include "services/daemon/backup/backup_runner.h"

#include <sys/resource.h>
#include <sys/wait.h>

#include <algorithm>
#include <csignal>
#include <utility>

#include "core/identity/node_validation.h"
#include "core/model/feature_level.h"
#include "core/wire/backup_stream.h"
#include "core/wire/codec.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/message_socket.h"
#include "platform/linux/os/socket_pair.h"
#include "platform/linux/os/wall_clock.h"
#include "platform/linux/runtime/child_process.h"

namespace es::daemon {

namespace {

// The leader notices a jump of its clock within this time.
constexpr Duration kBackupClockInterval = seconds(30);
// For a barrier or a record that has failed.
constexpr Duration kBackupCommitInterval = seconds(5);
// Ends a run that hangs. Enough to write and to read back 1 TB at 100 Mbit/s, and to spare.
constexpr Duration kBackupTimeout = hours(72);
constexpr int kBackupNiceness = 10;

static_assert(wire::kBackupOrderFd == runtime::kFirstPassedFd);

// Blocks.
Result<BackupRun> run_backup_process(const wire::BackupOrder& order,
                                     const os::Cancellation& cancellation) {
  ES_TRY(os::SocketPair pair, os::socket_pair());
  // The file may have been replaced by an upgrade, but this link still leads to the running program.
  ES_TRY(const int pid,
         runtime::spawn_child("/proc/self/exe", {std::string(wire::kBackupProcessName)},
                              {pair.far.get()}));
  pair.far = {};
  // Tasks matter more than one backup, so it does not keep the daemon's protection.
  setpriority(PRIO_PROCESS, static_cast<id_t>(pid), kBackupNiceness);
  static_cast<void>(
      os::write_small_file("/proc/" + std::to_string(pid) + "/oom_score_adj", "1000").ok());
  const os::MessageSocket child({pair.near.get(), kBackupTimeout, &cancellation});
  const Status sent = child.send(wire::encode(order));
  const Result<std::string> answer = sent.ok() ? child.receive() : sent.error();
  kill(pid, SIGKILL);
  waitpid(pid, nullptr, 0);
  if (answer.ok()) return wire::decode<BackupRun>(*answer);
  return unavailable(answer.error().reason == Reason::kNodeTimeout
                         ? "it was given up after " + age_text(kBackupTimeout)
                         : "its process on the leader was killed, perhaps for lack of memory");
}

}  // namespace

BackupRunner::BackupRunner(const Resources& resources)
    : node_(resources),
      log_(resources.log.with_component("backup")),
      watch_(node_.member.watch([this](const api::Notification&) {
        if (job_ != 0 || schedule() != nullptr) timer_.after({});
      })) {
  timer_.after({});
}

const BackupSchedule* BackupRunner::schedule() const {
  const auto cluster = node_.member.cluster_row();
  if (!cluster || !cluster->backup || cluster->is_restoring) return nullptr;
  const node::LocalNode& self = node_.member.get()->node();
  return self.leader() == self.membership().node ? &*cluster->backup : nullptr;
}

void BackupRunner::check() {
  const BackupSchedule* const current = schedule();
  const bool is_same = current != nullptr && current->revision == revision_;
  if (job_ != 0 && !is_same) {
    log_.info("backup cancelled", {{"reason", "the leader or the schedule has changed"}});
    jobs_.cancel(std::exchange(job_, 0));
  }
  if (current == nullptr || job_ != 0 || is_waiting_) return;
  if (is_same && outcome_) {
    is_waiting_ = true;
    return node_.member.submit(orchestrator::RecordBackup{revision_, *outcome_},
                               [this](const Result<orchestrator::CommandResult>& recorded) {
                                 is_waiting_ = false;
                                 timer_.after(recorded.ok() ? Duration() : kBackupCommitInterval);
                               });
  }
  const WallTime now = os::wall_now();
  const WallTime next = current->next_attempt_at(now).value_or(now + kBackupClockInterval);
  if (next > now) return timer_.after(std::min(next - now, kBackupClockInterval));
  // The tables of a new leader may still lack the record of the last run.
  is_waiting_ = true;
  node_.member.barrier([this, revision = current->revision](const Status& confirmed) {
    is_waiting_ = false;
    timer_.after(confirmed.ok() ? Duration() : kBackupCommitInterval);
    const BackupSchedule* const due = confirmed.ok() ? schedule() : nullptr;
    if (due != nullptr && due->revision == revision) start(*due);
  });
}

void BackupRunner::start(const BackupSchedule& due) {
  log_.info("backup started", {{"reason", due.is_requested ? "requested" : "scheduled"}});
  revision_ = due.revision;
  outcome_.reset();
  const wire::BackupOrder order{due.spec,
                                due.passphrase,
                                config::socket_in(node_.settings.run_dir),
                                node_.settings.data_dir,
                                due.takes_large_directories,
                                due.takes_large_global_directories};
  job_ = jobs_.start<BackupRun>(
      [order](const loop::Job& job) { return run_backup_process(order, job.cancellation()); },
      [this, began = node_.loop.now()](Result<BackupRun> run) {
        end(std::move(run), node_.loop.now() - began);
      });
}

void BackupRunner::end(Result<BackupRun> run, Duration duration) {
  job_ = 0;
  outcome_ = run.ok() ? std::move(*run) : BackupRun{.error = run.error().message};
  outcome_->duration = duration;
  // These may have come from a worker.
  identity::sanitize_text(outcome_->file);
  identity::sanitize_text(outcome_->error);
  const auto cluster = node_.member.cluster_row();
  if (cluster && cluster->feature_level < kGlobalDirectoryLevel) {
    outcome_->is_base_checked = outcome_->is_on_volumes_disk = false;
    outcome_->directories_on_its_disk.clear();
  }
  if (cluster && cluster->feature_level < kAllDataLevel) {
    if (outcome_->error.empty()) outcome_->error = outcome_->left_out;
    outcome_->left_out = outcome_->undecided = {};
    outcome_->directories.clear();
  }
  if (!outcome_->error.empty())
    log_.warn("backup failed", {{"error", outcome_->error}});
  else if (outcome_->is_verified())
    log_.info("backup verified", {{"file", outcome_->file}, {"duration", duration}});
  else
    log_.info("backup read back, but not its base",
              {{"file", outcome_->file}, {"duration", duration}});
  check();
}

}  // namespace es::daemon
