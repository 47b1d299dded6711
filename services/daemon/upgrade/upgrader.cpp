#include "services/daemon/upgrade/upgrader.h"

#include "core/identity/node_validation.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/socket_pair.h"
#include "services/bundle/program_files.h"
#include "services/daemon/upgrade/successor.h"
#include "services/daemon/upgrade/system_trial.h"
#include "services/daemon/upgrade/upgrade_receiver.h"

namespace es::daemon {

namespace {

// Between the report of a trial and the restart. Once the leader has the report, a silent node keeps
// its tasks for longer, and the roll-out waits for it.
constexpr Duration kAnnouncementDelay = seconds(1);

UpgradeReport report_at_start(const bundle::ProgramRecord& record) {
  UpgradeReport report = record.report;
  if (!record.change) return report;
  const bool is_on_trial = trial_feature_level().has_value();
  if (record.change->order != 0) {
    report.order = record.change->order;
    report.state = UpgradeState::kFailed;
    report.error = is_on_trial ? "" : "it cannot write its program or its data directory";
  }
  if (is_on_trial) report.state = UpgradeState::kRunning;
  return report;
}

// A power cut may have left hundreds of megabytes that nobody will read.
void remove_unused_bundles(const bundle::ProgramFiles& files) {
  const auto remove = [](const std::string& path) {
    if (os::exists(path)) static_cast<void>(os::remove_file(path).ok());
  };
  remove(files.bundle_path() + ".new");
  if (files.record().report.bundle.empty()) remove(files.bundle_path());
}

}  // namespace

Upgrader::Upgrader(Ports ports) : ports_(std::move(ports)) {
  const bundle::ProgramFiles files(ports_.settings.data_dir);
  remove_unused_bundles(files);
  set_report(report_at_start(files.record()));
  auto card = bundle::BootCard::find();
  if (!card) return;
  system_ = std::make_unique<SystemTrial>(
      ports_, std::move(*card), [this](UpgradeReport report) { set_report(std::move(report)); },
      [this](uint64_t order, bool needs_leader) { announce_trial(order, needs_leader); });
  set_report(ports_.host.description().upgrade);  // now with the system's part
}

Upgrader::~Upgrader() = default;

void Upgrader::set_report(UpgradeReport report) {
  if (system_) report.apply_error = system_->apply_error();
  identity::sanitize_text(report.error);
  identity::sanitize_text(report.apply_error);
  ports_.host.set_upgrade_report(report);
  if (Member* const member = ports_.member.get(); member != nullptr && !member->node().has_left())
    member->report_upgrade(report);
}

bool Upgrader::is_busy() const {
  return jobs_.count() > 0 || ports_.host.description().upgrade.state == UpgradeState::kRunning;
}

std::string_view Upgrader::unlock_key() const {
  const state::Tables* const tables = ports_.member.tables();
  if (tables == nullptr || !tables->cluster()) return {};
  return tables->cluster()->unlock_key;
}

Result<os::FileHandle> Upgrader::accept(const UpgradeOrder& order) {
  if (is_busy())
    return unavailable("it is installing another program or system; try again in a minute");
  if (order.id != 0 && order.id == ports_.host.description().upgrade.order)
    return unavailable("it has carried out this order");
  // Right after a rotation of the key, the next daemon could not open the disk.
  if (!ports_.vault.has_lock(unlock_key())) return unavailable("its unlock key is changing");
  ES_TRY(os::SocketPair pair, os::socket_pair());
  const auto socket = std::make_shared<os::FileHandle>(std::move(pair.near));
  const auto received = std::make_shared<ReceivedUpgrade>();
  const ReceivingNode node{ports_.host.info().platform, ports_.member.tables() != nullptr,
                           !unlock_key().empty()};
  jobs_.start(
      [&settings = ports_.settings, node, order, socket, received](const loop::Job& job) -> Status {
        const bundle::Transfer transfer(*socket, job.cancellation());
        auto outcome = receive_upgrade(settings, node, order, transfer, job.cancellation());
        transfer.send_outcome(outcome.ok() ? Status() : outcome.error());
        ES_TRY(*received, std::move(outcome));
        return {};
      },
      [this, order, received](const Status& status) {
        if (!status.ok())
          return ports_.log.warn("bundle not received", {{"error", status.error()}});
        if (order.id != 0 && received->staged == Staged::kNothing &&
            !received->report.error.empty())
          ports_.log.error("upgrade refused", {{"reason", received->report.error}});
        set_report(received->report);
        if (received->staged == Staged::kProgram) announce_trial(order.id, true);
        if (received->staged == Staged::kSystem) system_->announce(order.id, true);
      });
  return std::move(pair.far);
}

// A manager may still believe in a leader that has lost its quorum, so it asks.
Status Upgrader::begin_trial() {
  const auto change = bundle::ProgramFiles(ports_.settings.data_dir).record().change;
  const bool has_program = change && change->phase == bundle::TrialPhase::kStaged;
  if (is_busy() || !(has_program || (system_ && system_->is_staged())))
    return precondition("no new program or system waits for its trial");
  if (!has_program) ES_CHECK(system_->check_reboot());
  const auto announce = [this, has_program](bool needs_leader) {
    has_program ? announce_trial(0, needs_leader) : system_->announce(0, needs_leader);
  };
  if (ports_.member.tables() == nullptr)
    announce(ports_.member.has_leader());
  else
    ports_.member.barrier([announce](const Status& current) { announce(current.ok()); });
  return {};
}

void Upgrader::announce_trial(uint64_t order, bool needs_leader) {
  UpgradeReport report = ports_.host.description().upgrade;
  if (order != 0) report = {order, {}, "", report.bundle, report.bundle_has_system};
  report.is_rebooting = false;
  report.state = UpgradeState::kRunning;
  needs_leader_ = needs_leader;
  // Not here: this may be a callback of the node's core.
  ports_.post([this, report] { set_report(report); });
  announcement_timer_.after(kAnnouncementDelay);
}

void Upgrader::request_trial() {
  const auto files = std::make_shared<bundle::ProgramFiles>(ports_.settings.data_dir);
  jobs_.start(
      [files, needs_leader = needs_leader_](const loop::Job&) -> Status {
        if (!files->record().change) return not_found("the new program is gone");
        return files->request_trial(needs_leader);
      },
      [this, files](const Status& requested) {
        if (requested.ok()) return ports_.restart(unlock_key());
        ports_.log.error("cannot change the program", {{"error", requested.error()}});
        set_report(report_at_start(files->record()));
      });
}

}  // namespace es::daemon
