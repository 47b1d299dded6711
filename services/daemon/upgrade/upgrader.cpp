#include "services/daemon/upgrade/upgrader.h"

#include <string>

#include "core/identity/node_validation.h"
#include "core/model/upgrade.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/process.h"
#include "platform/linux/os/socket_pair.h"
#include "services/daemon/upgrade/successor.h"
#include "services/daemon/upgrade/system_trial.h"
#include "services/shared/config/settings.h"
#include "services/shared/upgrade/board_trust.h"
#include "services/shared/upgrade/program_files.h"
#include "services/shared/upgrade/series.h"
#include "services/shared/upgrade/system_slots.h"
#include "services/shared/upgrade/systems.h"
#include "services/shared/upgrade/transfer.h"

namespace es::daemon {
namespace {

// Does what a stream of an upgrade asks of this node, up to the restart. The node trusts only its
// own bundle keys: a manager decides when a program or a system is installed, but not which may be.

struct ReceivingNode {
  Platform platform;
  bool is_manager = false;
  bool has_autolock = false;
};

// What waits for its trial.
enum class Staged { kNothing, kProgram, kSystem };

struct ReceivedUpgrade {
  UpgradeReport report;
  Staged staged = Staged::kNothing;
};

Error about_bundle(const Error& error) { return prefixed("the bundle ", error); }

// The parts of a bundle that are newer than what the node runs; null: there is none.
struct NewerParts {
  upgrade::Programs programs;
  const bundle::Part* system = nullptr;
  bool runs_its_system = false;

  bool is_empty() const { return programs.edgeswarm == nullptr && system == nullptr; }
};

struct UpgradeReceiver {
  Result<Staged> receive_bundle();
  Result<Staged> roll_back();
  Result<NewerParts> newer_parts(const bundle::Manifest& manifest) const;
  Status set_stored_bundle(const bundle::Header* header);
  Status store(const bundle::Header& header, const std::string& text);
  Status store_needed(const bundle::Header& header, const std::string& text,
                      const NewerParts& parts);
  Result<Staged> stage(const bundle::Header& header, const NewerParts& parts);

  const config::Settings& settings;
  const ReceivingNode& node;
  const UpgradeOrder& order;
  const upgrade::Transfer& transfer;
  const os::Cancellation& cancellation;
  upgrade::ProgramFiles files{settings.data_dir};
  const std::optional<upgrade::BootCard> card = upgrade::BootCard::find();
  const std::string installed = os::program_path();
  const config::Settings present_settings = reread_settings(settings);
  const bundle::Trust trust = upgrade::read_trust(present_settings, settings.data_dir);
};

Result<NewerParts> UpgradeReceiver::newer_parts(const bundle::Manifest& manifest) const {
  if (!upgrade::has_upgrade(manifest)) return invalid("the bundle has no program or system");
  // Other nodes may need what else the bundle has.
  const bool is_only_program =
      upgrade::check_is_upgrade(manifest).ok() && !manifest.has(bundle::PartKind::kSystem);
  const auto programs = upgrade::programs_for(manifest, node.platform);
  if (!programs.ok()) return about_bundle(programs.error());
  const SystemDescription running = card ? card->description() : SystemDescription();
  const auto system = upgrade::system_offer(manifest, node.platform, running);
  if (!system.ok()) return about_bundle(system.error());
  NewerParts newer;
  if (programs->edgeswarm != nullptr) {
    const upgrade::ProgramAge age = compare_programs(*programs, installed);
    if (age == upgrade::ProgramAge::kOlder && order.id == 0 && is_only_program)
      return invalid(
          "the bundle's program is older than this manager's; only `edgeswarm upgrade --rollback` "
          "goes back");
    if (age == upgrade::ProgramAge::kNewer) newer.programs = *programs;
  }
  newer.runs_its_system = system->age == upgrade::SystemAge::kSame;
  if (!system->is_needed()) return newer;
  if (node.has_autolock) return precondition(upgrade::kAutolockForbidsReboot);
  newer.system = system->part;
  return newer;
}

// Null: the node has none that it can pass on.
Status UpgradeReceiver::set_stored_bundle(const bundle::Header* header) {
  UpgradeReport report = files.record().report;
  report.bundle = header != nullptr ? header->digest : "";
  report.bundle_has_system = header != nullptr && header->manifest.has(bundle::PartKind::kSystem);
  return files.set_report(report);
}

Status UpgradeReceiver::store(const bundle::Header& header, const std::string& text) {
  const auto stored = bundle::BundleFile::open(files.bundle_path(), &trust);
  const auto is_intact = [&](const bundle::Part* part) {
    return !stored->lacks(*part) && stored->verify(*part).ok();
  };
  if (!stored.ok() || stored->header().digest != header.digest ||
      !std::ranges::all_of(upgrade::transferred_parts(stored->header().manifest), is_intact)) {
    ES_CHECK(files.make_directory());
    ES_CHECK(transfer.receive_parts(header, text, files.bundle_path(),
                                    upgrade::transferred_parts(header.manifest)));
  }
  return set_stored_bundle(&header);
}

// Only the parts that stage() reads next.
Status UpgradeReceiver::store_needed(const bundle::Header& header, const std::string& text,
                                     const NewerParts& parts) {
  if (parts.is_empty()) return {};
  ES_CHECK(files.make_directory());
  ES_CHECK(set_stored_bundle(nullptr));
  std::vector<const bundle::Part*> needed{parts.programs.edgeswarm, parts.programs.crun};
  if (parts.programs.edgeswarm == nullptr) needed = {parts.system};
  return transfer.receive_parts(header, text, files.bundle_path(), needed);
}

Result<Staged> UpgradeReceiver::stage(const bundle::Header& header, const NewerParts& parts) {
  if (parts.is_empty()) {
    if (!parts.runs_its_system) return Staged::kNothing;
    // The system has passed its trial in an earlier roll-out, but its program may not have.
    ES_TRY(const bool is_staged,
           files.stage_shipped(card->shipped_program(), header.digest, installed, order.id,
                               present_settings, cancellation));
    return is_staged ? Staged::kProgram : Staged::kNothing;
  }
  ES_TRY(const auto file, bundle::BundleFile::open(files.bundle_path(), &trust));
  if (parts.programs.edgeswarm == nullptr) {
    const auto index = static_cast<size_t>(parts.system - header.manifest.parts.data());
    // This board has joined since the bundle was fetched. It gets the system with the next one.
    if (file.lacks(file.parts()[index])) return Staged::kNothing;
    ES_CHECK(upgrade::SystemSlots(settings.data_dir, *card)
                 .stage(file, file.parts()[index], order.id, cancellation));
    return Staged::kSystem;
  }
  ES_TRY(const auto programs, upgrade::programs_for(file.header().manifest, node.platform));
  ES_CHECK(files.stage(file, programs, installed, order.id, present_settings, cancellation));
  if (parts.system != nullptr) ES_CHECK(files.mark_partial());
  return Staged::kProgram;
}

Result<Staged> UpgradeReceiver::receive_bundle() {
  ES_TRY(const std::string text, transfer.receive_header());
  const auto trusted = bundle::parse_header(text, &trust);
  // A board that joins later with a recent program needs no key to say that it has nothing to do.
  const auto header = trusted.ok() || order.id == 0 ? trusted : bundle::parse_header(text);
  if (!header.ok()) return about_bundle(header.error());
  if (order.id != 0 && header->digest != order.bundle)
    return unavailable("the manager has sent another bundle");
  ES_TRY(const NewerParts parts, newer_parts(header->manifest));
  if (!trusted.ok())
    return parts.is_empty() ? Result<Staged>(Staged::kNothing) : about_bundle(trusted.error());
  if (!parts.is_empty()) {
    ES_TRY(const BundleId last,
           upgrade::read_series_record(settings.data_dir, header->manifest.name));
    ES_CHECK(upgrade::check_sequence(*header, last, "the bundle", "this node"));
  }
  // Systems are large, and only managers pass a bundle on.
  if (order.id == 0 || node.is_manager || !header->manifest.has(bundle::PartKind::kSystem)) {
    ES_CHECK(store(*header, text));
    return order.id == 0 ? Result<Staged>(Staged::kNothing) : stage(*header, parts);
  }
  ES_CHECK(store_needed(*header, text, parts));
  const Result<Staged> staged = stage(*header, parts);
  if (!parts.is_empty()) static_cast<void>(os::remove_file(files.bundle_path()).ok());
  return staged;
}

Result<Staged> UpgradeReceiver::roll_back() {
  std::optional<upgrade::SystemSlots> slots;
  if (card && card->description().card_layout != 0) slots.emplace(settings.data_dir, *card);
  const bool has_system = slots && slots->runs_system_of(order.bundle);
  if (has_system && node.has_autolock) return precondition(upgrade::kAutolockForbidsReboot);
  if (has_system) ES_CHECK(slots->check_previous());
  ES_TRY(const bool has_program, files.stage_previous(order.bundle, installed, order.id));
  if (!has_system) return has_program ? Staged::kProgram : Staged::kNothing;
  ES_CHECK(has_program ? files.mark_partial() : slots->stage_previous(order.id));
  return has_program ? Staged::kProgram : Staged::kSystem;
}

// Blocks. An order with the ID 0 only stores the bundle. Any other has its outcome in the report,
// unless it is worth repeating. If it changes both program and system, this stages the program, and
// the node gets the order again after that trial. Errors: kUnavailable; for the ID 0, also why the
// bundle is refused.
Result<ReceivedUpgrade> receive_upgrade(const config::Settings& settings, const ReceivingNode& node,
                                        const UpgradeOrder& order,
                                        const upgrade::Transfer& transfer,
                                        const os::Cancellation& cancellation) {
  ES_TRY(const os::FileHandle lock, upgrade::lock_installation(settings.data_dir, false));
  UpgradeReceiver receiver{settings, node, order, transfer, cancellation};
  const Result<Staged> staged =
      order.is_rollback && order.id != 0 ? receiver.roll_back() : receiver.receive_bundle();
  if (!staged.ok() && (order.id == 0 || staged.error().code == Errc::kUnavailable))
    return staged.error();
  ReceivedUpgrade received{receiver.files.record().report,
                           staged.ok() ? *staged : Staged::kNothing};
  if (order.id == 0 || received.staged != Staged::kNothing) return received;
  UpgradeReport& report = received.report;
  report.order = order.id;
  report.state = staged.ok() ? UpgradeState::kCompleted : UpgradeState::kFailed;
  report.error = staged.ok() ? "" : staged.error().message;
  report.is_retryable = false;
  report.fault = staged.ok() || staged.error().code == Errc::kInvalid ? UpgradeFault::kBroken
                                                                      : UpgradeFault::kNotTried;
  identity::sanitize_text(report.error);
  // A full disk may be the very error. After a restart, the node then gets the order again.
  static_cast<void>(receiver.files.set_report(report).ok());
  return received;
}

// Between the report of a trial and the restart. Once the leader has the report, a silent node keeps
// its tasks for longer, and the roll-out waits for it.
constexpr Duration kAnnouncementDelay = seconds(1);

UpgradeReport report_at_start(const upgrade::ProgramRecord& record) {
  UpgradeReport report = record.report;
  if (!record.change) return report;
  const bool is_on_trial = trial_feature_level().has_value();
  if (record.change->order != 0) {
    report.order = record.change->order;
    report.state = UpgradeState::kFailed;
    report.error = is_on_trial ? "" : "it cannot write its program or its data directory";
    report.fault = UpgradeFault::kNotTried;
  }
  if (is_on_trial) report.state = UpgradeState::kRunning;
  return report;
}

// A power cut may have left hundreds of megabytes that nobody will read.
void remove_unused_bundles(const upgrade::ProgramFiles& files) {
  const auto remove = [](const std::string& path) {
    if (os::exists(path)) static_cast<void>(os::remove_file(path).ok());
  };
  remove(files.bundle_path() + ".new");
  if (files.record().report.bundle.empty()) remove(files.bundle_path());
}

}  // namespace

Upgrader::Upgrader(Ports ports) : ports_(std::move(ports)) {
  const upgrade::ProgramFiles files(ports_.settings.data_dir);
  remove_unused_bundles(files);
  set_report(report_at_start(files.record()));
  auto card = upgrade::BootCard::find();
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
  const auto cluster = ports_.member.cluster_row();  // the tables keep it alive
  return cluster ? cluster->unlock_key : std::string_view();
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
  const ReceivingNode node{ports_.host.info().platform, ports_.member.tables() != nullptr,
                           !unlock_key().empty()};
  jobs_.start<ReceivedUpgrade>(
      [&settings = ports_.settings, node, order, socket](const loop::Job& job) {
        const upgrade::Transfer transfer(*socket, job.cancellation());
        auto outcome = receive_upgrade(settings, node, order, transfer, job.cancellation());
        transfer.send_outcome(outcome.ok() ? Status() : outcome.error());
        return outcome;
      },
      [this, order](const Result<ReceivedUpgrade>& received) {
        if (!received.ok())
          return ports_.log.warn("bundle not received", {{"error", received.error()}});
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
  const auto change = upgrade::ProgramFiles(ports_.settings.data_dir).record().change;
  const bool has_program = change && change->phase == upgrade::TrialPhase::kStaged;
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
  const auto files = std::make_shared<upgrade::ProgramFiles>(ports_.settings.data_dir);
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
