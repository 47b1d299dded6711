#include "services/shared/upgrade/program_files.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>

#include "core/model/feature_level.h"
#include "core/wire/codec.h"
#include "platform/linux/layers/layer_store.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/runtime/child_process.h"
#include "platform/linux/runtime/oci_runtime.h"
#include "services/shared/upgrade/channel_probe.h"
#include "services/shared/upgrade/series.h"

namespace es::upgrade {

namespace {

// Precedes /usr/bin in PATH and in systemd's search path.
constexpr const char* kWritableProgram = "/usr/local/bin/edgeswarm";
constexpr const char* kNext = ".next";
constexpr const char* kPrevious = ".previous";
constexpr const char* kEarlier = ".earlier";
constexpr const char* kBusy = "this node is installing another program; try again in a minute";

Result<os::FileHandle> lock_directory(const std::string& path, int operation) {
  ES_TRY(os::FileHandle lock, os::open_file(path, O_RDONLY | O_DIRECTORY));
  while (flock(lock.get(), operation) != 0) {
    if (errno == EWOULDBLOCK) return unavailable(kBusy);
    if (errno != EINTR) return os::os_error("cannot lock " + path);
  }
  return lock;
}

// True if the command ends with 0 in time.
bool succeeds(const std::vector<std::string>& command, const os::Cancellation& cancellation) {
  const auto child = runtime::spawn_child(command.front(), command, {});
  if (!child.ok()) return false;
  const Instant deadline = os::steady_now() + kMaxTrialSilence;
  int status = -1;
  while (waitpid(*child, &status, WNOHANG) == 0) {
    if (!cancellation.sleep(milliseconds(10)).ok() || os::steady_now() > deadline)
      kill(*child, SIGKILL);
  }
  return status == 0;
}

// Writes the program to the path `command[0]`, and runs the command.
Status stage_bytes(const std::string& bytes, const std::string& title,
                   const std::vector<std::string>& command, const os::Cancellation& cancellation) {
  ES_CHECK(os::write_file_atomically(command.front(), bytes, 0755));
  if (succeeds(command, cancellation)) return {};
  if (!cancellation.check().ok()) return unavailable("the daemon is stopping");
  return invalid(title + " does not run on this board, so it was not installed");
}

Status stage_part(const bundle::BundleFile& bundle, const bundle::Part& part,
                  const std::vector<std::string>& command, const os::Cancellation& cancellation) {
  ES_TRY(const auto source, bundle.read(part));
  ES_TRY(const std::string bytes, layers::read_all(*source, kMaxProgramBytes));
  return stage_bytes(bytes, "the bundle's " + std::string(to_string(part.kind)), command,
                     cancellation);
}

// An empty file stands for one that does not exist.
Status link_or_copy(const std::string& from, const std::string& to) {
  ES_CHECK(os::remove_file(to));
  if (link(from.c_str(), to.c_str()) == 0) return {};
  ES_TRY(const std::string bytes,
         os::exists(from) ? os::read_file(from, kMaxProgramBytes) : std::string());
  return os::write_file_atomically(to, bytes, 0755);
}

// Does nothing if `from` is gone.
Status move_to(const std::string& from, const std::string& path) {
  struct stat found = {};
  if (stat(from.c_str(), &found) != 0) return {};
  ES_CHECK(found.st_size > 0 ? os::rename_durably(from, path) : os::remove_file(path));
  return os::remove_file(from);
}

Status replace_with_next(const std::string& path, const std::string& current) {
  if (!os::exists(path + kNext)) return {};
  ES_CHECK(link_or_copy(current, path + kPrevious));
  return move_to(path + kNext, path);
}

std::array<std::string, 2> with_crun(const std::string& target) {
  return {target, runtime::crun_path_for(target)};
}

Status remove_staged(const std::string& target) {
  for (const std::string& path : with_crun(target)) {
    ES_CHECK(os::remove_file(path + kNext));
    ES_CHECK(os::remove_file(path + kNext + ".new"));  // what a full disk has left
  }
  return {};
}

void note_rejected(ProgramRecord& record, const std::string& program) {
  constexpr size_t kMaxRejectedPrograms = 8;
  std::vector<std::string>& programs = record.rejected_programs;
  if (program.empty() || std::ranges::count(programs, program) > 0) return;
  if (programs.size() >= kMaxRejectedPrograms) programs.erase(programs.begin());
  programs.push_back(program);
}

}  // namespace

Result<os::FileHandle> lock_installation(const std::string& data_dir, bool waits) {
  return lock_directory(data_dir, waits ? LOCK_EX : LOCK_EX | LOCK_NB);
}

Status pin_program(const std::string& installed, const std::string& shipped) {
  if (installed != shipped || os::exists(kWritableProgram)) return {};
  return link_or_copy(installed, kWritableProgram);
}

ProgramFiles::ProgramFiles(std::string data_dir) : data_dir_(std::move(data_dir)) {
  const std::string bytes = os::read_small_file(directory() + "/record").value_or("");
  record_ = wire::decode<ProgramRecord>(bytes).value_or({});
}

Status ProgramFiles::make_directory() const { return os::make_directories(directory(), 0700); }

Status ProgramFiles::save() const {
  ES_CHECK(make_directory());
  return os::write_file_atomically(directory() + "/record", wire::encode(record_), 0600);
}

Status ProgramFiles::set_report(const UpgradeReport& report) {
  return std::exchange(record_.report, report) == report ? Status() : save();
}

std::optional<uint32_t> ProgramFiles::replaced_feature_level() const {
  if (!record_.change) return std::nullopt;
  const ProgramChange& change = *record_.change;
  const std::string path = change.is_in_place ? change.target + kPrevious : change.installed;
  return feature_level_of_program(os::read_file(path, kMaxProgramBytes).value_or(""));
}

void ProgramFiles::note_outcome(uint64_t order, const std::string& error) {
  record_.report.order = order;
  record_.report.state = error.empty() ? UpgradeState::kCompleted : UpgradeState::kFailed;
  record_.report.error = error;
  record_.report.is_retryable = false;
}

Status ProgramFiles::set_outcome(uint64_t order, const std::string& error, bool is_retryable,
                                 UpgradeFault fault) {
  note_outcome(order, error);
  record_.report.is_retryable = is_retryable;
  record_.report.fault = fault;
  return save();
}

Result<os::FileHandle> ProgramFiles::lock_trial() const {
  return lock_directory(directory(), LOCK_EX | LOCK_NB);
}

bool ProgramFiles::is_supervised() const {
  const auto lock = lock_trial();
  return !lock.ok() && lock.error().code == Errc::kUnavailable;
}

Result<ProgramChange> ProgramFiles::begin_change(const std::string& installed, uint64_t order) {
  if (is_supervised()) return unavailable(kBusy);
  if (record_.change) {
    ES_CHECK(record_.change->phase == TrialPhase::kPassed
                 ? keep_new()
                 : go_back("another bundle was applied before the trial had ended",
                           UpgradeFault::kInterrupted));
  }
  ProgramChange change;
  change.installed = change.target = installed;
  if (access(installed.substr(0, installed.rfind('/') + 1).c_str(), W_OK) != 0 && errno == EROFS)
    change.target = kWritableProgram;
  // For a repair, this process may be the new program.
  change.feature_level =
      feature_level_of_program(os::read_file(installed, kMaxProgramBytes).value_or(""))
          .value_or(kFeatureLevel);
  change.order = order;
  ES_CHECK(remove_staged(change.target));
  return change;
}

Status ProgramFiles::save_staged(ProgramChange change) {
  record_.change = std::move(change);
  record_.error.clear();
  const Status saved = save();
  if (!saved.ok()) record_.change.reset();
  return saved;
}

Status ProgramFiles::stage(const bundle::BundleFile& bundle, const Programs& programs,
                           const std::string& installed, uint64_t order,
                           const config::Settings& settings, const os::Cancellation& cancellation) {
  ES_TRY(ProgramChange change, begin_change(installed, order));
  change.bundle = bundle.header().digest;
  change.program = programs.edgeswarm->digest;
  change.has_crun = programs.crun != nullptr;
  if (order != 0 && has_only_upgrade(bundle.header())) {  // `bundle apply` may have more to do
    change.series = bundle.header().manifest.name;
    change.series_record = series_record(bundle.header());
  }
  Status staged = stage_part(bundle, *programs.edgeswarm,
                             {change.target + kNext, "daemon", "--help"}, cancellation);
  if (staged.ok() && change.has_crun) {
    const std::string crun = runtime::crun_path_for(change.target);
    staged = os::make_directories(crun.substr(0, crun.rfind('/')), 0755);
    if (staged.ok())
      staged = stage_part(bundle, *programs.crun, {crun + kNext, "--version"}, cancellation);
  }
  if (staged.ok())
    staged = check_uses_channels(installed, change.target + kNext, "the bundle's program",
                                 data_dir_, settings, cancellation);
  if (staged.ok()) return save_staged(std::move(change));
  ES_CHECK(remove_staged(change.target));
  return staged;
}

Result<bool> ProgramFiles::stage_previous(const std::string& bundle, const std::string& installed,
                                          uint64_t order) {
  // A full disk has kept this program from its place. It would be installed at the next start.
  const bool is_unfinished = record_.change && record_.change->phase == TrialPhase::kPassed &&
                             record_.change->bundle == bundle;
  if (bundle.empty() || (!is_unfinished && record_.bundle != bundle)) return false;
  if (!is_unfinished) {
    ES_TRY(const std::string program, os::read_file(installed, kMaxProgramBytes));
    if (layers::digest_of(program) != record_.program) return false;  // a package has replaced it
  }
  ES_TRY(ProgramChange change, begin_change(installed, order));
  if (!os::exists(change.target + kPrevious))
    return not_found("its previous program, " + change.target + kPrevious + ", is gone");
  ES_CHECK(link_or_copy(change.target + kPrevious, change.target + kNext));
  const std::string crun = runtime::crun_path_for(change.target);
  change.has_crun = os::exists(crun + kPrevious);
  if (change.has_crun) ES_CHECK(link_or_copy(crun + kPrevious, crun + kNext));
  note_rejected(record_, record_.program);
  ES_CHECK(save_staged(std::move(change)));
  return true;
}

Result<bool> ProgramFiles::stage_shipped(const std::string& shipped, const std::string& bundle,
                                         const std::string& installed, uint64_t order,
                                         const config::Settings& settings,
                                         const os::Cancellation& cancellation) {
  const std::string program = os::read_file(shipped, kMaxProgramBytes).value_or("");
  const std::weak_ordering age =
      compare_builds(version_of_program(program), commit_time_of(program),
                     os::read_file(installed, kMaxProgramBytes).value_or(""));
  if (!std::is_gt(age)) return false;
  ES_TRY(ProgramChange change, begin_change(installed, order));
  change.bundle = bundle;
  change.program = layers::digest_of(program);
  const auto crun = os::read_file(runtime::crun_path_for(shipped), kMaxProgramBytes);
  change.has_crun = crun.ok();
  Status staged = stage_bytes(program, "the edgeswarm of the new system",
                              {change.target + kNext, "daemon", "--help"}, cancellation);
  if (staged.ok() && change.has_crun)
    staged =
        stage_bytes(*crun, "the crun of the new system",
                    {runtime::crun_path_for(change.target) + kNext, "--version"}, cancellation);
  if (staged.ok())
    staged =
        check_uses_channels(installed, change.target + kNext, "the edgeswarm of the new system",
                            data_dir_, settings, cancellation);
  if (!staged.ok()) {
    ES_CHECK(remove_staged(change.target));
    return staged.error();
  }
  ES_CHECK(save_staged(std::move(change)));
  return true;
}

Status ProgramFiles::mark_partial() {
  record_.change->is_partial = true;
  return save();
}

Status ProgramFiles::request_trial(bool needs_leader) {
  record_.change->phase = TrialPhase::kRequested;
  record_.change->needs_leader = needs_leader;
  return save();
}

Status ProgramFiles::request_trial_in_place() {
  // If this trial fails, a rollback of the change before it still needs these files.
  for (const std::string& path : with_crun(record_.change->target))
    ES_CHECK(os::exists(path + kPrevious) ? link_or_copy(path + kPrevious, path + kEarlier)
                                          : os::remove_file(path + kEarlier));
  record_.change->is_in_place = true;
  ES_CHECK(request_trial(false));
  return put_in_place();
}

Result<std::string> ProgramFiles::begin_trial() {
  ProgramChange& change = *record_.change;
  if (change.is_in_place) ES_CHECK(put_in_place());
  change.phase = TrialPhase::kRunning;
  ES_CHECK(save());
  return change.is_in_place ? change.target : change.target + kNext;
}

Status ProgramFiles::put_in_place() const {
  const ProgramChange& change = *record_.change;
  const std::string crun = runtime::crun_path_for(change.target);
  ES_CHECK(change.has_crun ? replace_with_next(crun, crun) : os::remove_file(crun + kPrevious));
  return replace_with_next(change.target, change.installed);
}

Status ProgramFiles::keep_new() {
  ProgramChange& change = *record_.change;
  change.phase = TrialPhase::kPassed;
  ES_CHECK(save());
  ES_CHECK(put_in_place());
  for (const std::string& path : with_crun(change.target))
    ES_CHECK(os::remove_file(path + kEarlier));
  if (!change.series.empty())
    ES_CHECK(write_series_record(data_dir_, change.series, change.series_record));
  record_.bundle = change.bundle;
  record_.program = change.program;
  return end_change("");
}

Status ProgramFiles::go_back(const std::string& reason, UpgradeFault fault) {
  const ProgramChange change = *record_.change;
  if (change.is_in_place) {
    ES_CHECK(put_in_place());  // until then, the previous files are those of an earlier change
    const std::string crun = runtime::crun_path_for(change.target);
    ES_CHECK(move_to(crun + kPrevious, crun));
    ES_CHECK(move_to(change.target + kPrevious, change.target));
  }
  ES_CHECK(remove_staged(change.target));
  if (change.order != 0) record_.report.fault = fault;
  if (fault == UpgradeFault::kBroken) note_rejected(record_, change.program);
  ES_CHECK(end_change(reason));
  // Last, because a repetition would install these files. The board works without them.
  for (const std::string& path : with_crun(change.target)) {
    if (change.is_in_place)
      static_cast<void>(os::rename_durably(path + kEarlier, path + kPrevious).ok());
  }
  return {};
}

Status ProgramFiles::end_change(const std::string& error) {
  const ProgramChange& change = *record_.change;
  if (change.order != 0 && !(change.is_partial && error.empty())) note_outcome(change.order, error);
  record_.error = error;
  record_.change.reset();
  return save();
}

}  // namespace es::upgrade
