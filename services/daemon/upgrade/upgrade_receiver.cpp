#include "services/daemon/upgrade/upgrade_receiver.h"

#include "core/identity/node_validation.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/process.h"
#include "services/bundle/program_files.h"
#include "services/bundle/series.h"
#include "services/bundle/system_slots.h"
#include "services/bundle/systems.h"
#include "services/config/config_file.h"

namespace es::daemon {

namespace {

Error about_bundle(const Error& error) { return prefixed("the bundle ", error); }

// Reads the file again, so that a key is added or withdrawn without a restart.
std::vector<std::string> trusted_bundle_keys(const config::Settings& settings) {
  config::Settings current;
  const std::string path =
      settings.config_file.empty() ? config::kDefaultConfigFile : settings.config_file;
  if (!config::apply_config_file(path, current).ok()) return {};
  return current.bundle_keys;
}

// The parts of a bundle that are newer than what the node runs; null: there is none.
struct NewerParts {
  bundle::Programs programs;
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
  const bundle::Transfer& transfer;
  const os::Cancellation& cancellation;
  bundle::ProgramFiles files{settings.data_dir};
  const std::optional<bundle::BootCard> card = bundle::BootCard::find();
  const std::string installed = os::program_path();
  const std::vector<std::string> keys = trusted_bundle_keys(settings);
};

Result<NewerParts> UpgradeReceiver::newer_parts(const bundle::Manifest& manifest) const {
  if (const Status fits = check_is_upgrade(manifest); !fits.ok()) return about_bundle(fits.error());
  const auto programs = bundle::programs_for(manifest, node.platform);
  if (!programs.ok()) return about_bundle(programs.error());
  const SystemDescription running = card ? card->description() : SystemDescription();
  const auto system = bundle::system_for(manifest, node.platform, running);
  if (!system.ok()) return about_bundle(system.error());
  NewerParts newer;
  if (programs->edgeswarm != nullptr) {
    const bundle::ProgramAge age = compare_programs(*programs, installed);
    if (age == bundle::ProgramAge::kOlder && order.id == 0)
      return invalid(
          "the bundle's program is older than this manager's; only `edgeswarm upgrade --rollback` "
          "goes back");
    if (age == bundle::ProgramAge::kNewer) newer.programs = *programs;
  }
  if (*system == nullptr) return newer;
  const bundle::SystemAge age = compare_systems(**system, running);
  newer.runs_its_system = age == bundle::SystemAge::kSame;
  if (age != bundle::SystemAge::kNewer) return newer;
  if (node.has_autolock) return precondition(bundle::kAutolockForbidsReboot);
  newer.system = *system;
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
  const auto stored = bundle::BundleFile::open(files.bundle_path(), &keys);
  if (!stored.ok() || stored->header().digest != header.digest || !stored->verify().ok()) {
    ES_CHECK(files.make_directory());
    ES_CHECK(transfer.receive_parts(header, text, files.bundle_path()));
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
  return transfer.receive_parts(header, text, files.bundle_path(), &needed);
}

Result<Staged> UpgradeReceiver::stage(const bundle::Header& header, const NewerParts& parts) {
  if (parts.is_empty()) {
    if (!parts.runs_its_system) return Staged::kNothing;
    // The system has passed its trial in an earlier roll-out, but its program may not have.
    ES_TRY(const bool is_staged, files.stage_shipped(card->shipped_program(), header.digest,
                                                     installed, order.id, cancellation));
    return is_staged ? Staged::kProgram : Staged::kNothing;
  }
  ES_TRY(const auto file, bundle::BundleFile::open(files.bundle_path(), &keys));
  if (parts.programs.edgeswarm == nullptr) {
    const auto index = static_cast<size_t>(parts.system - header.manifest.parts.data());
    ES_CHECK(bundle::SystemSlots(settings.data_dir, *card)
                 .stage(file, file.parts()[index], order.id, cancellation));
    return Staged::kSystem;
  }
  ES_TRY(const auto programs, bundle::programs_for(file.header().manifest, node.platform));
  ES_CHECK(files.stage(file, programs, installed, order.id, cancellation));
  if (parts.system != nullptr) ES_CHECK(files.mark_partial());
  return Staged::kProgram;
}

Result<Staged> UpgradeReceiver::receive_bundle() {
  ES_TRY(const std::string text, transfer.receive_header());
  const auto trusted = bundle::parse_header(text, &keys);
  // A board that joins later with a recent program needs no key to say that it has nothing to do.
  const auto header = trusted.ok() || order.id == 0 ? trusted : bundle::parse_header(text);
  if (!header.ok()) return about_bundle(header.error());
  if (order.id != 0 && header->digest != order.bundle)
    return unavailable("the manager has sent another bundle");
  ES_TRY(const NewerParts parts, newer_parts(header->manifest));
  if (!trusted.ok())
    return parts.is_empty() ? Result<Staged>(Staged::kNothing) : about_bundle(trusted.error());
  if (!parts.is_empty()) {
    ES_TRY(const std::string last,
           bundle::read_series_record(settings.data_dir, header->manifest.name));
    ES_CHECK(check_sequence(*header, last, "the bundle", "this node"));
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
  std::optional<bundle::SystemSlots> slots;
  if (card && card->description().card_layout != 0) slots.emplace(settings.data_dir, *card);
  const bool has_system = slots && slots->runs_system_of(order.bundle);
  if (has_system && node.has_autolock) return precondition(bundle::kAutolockForbidsReboot);
  if (has_system) ES_CHECK(slots->check_previous());
  ES_TRY(const bool has_program, files.stage_previous(order.bundle, installed, order.id));
  if (!has_system) return has_program ? Staged::kProgram : Staged::kNothing;
  ES_CHECK(has_program ? files.mark_partial() : slots->stage_previous(order.id));
  return has_program ? Staged::kProgram : Staged::kSystem;
}

}  // namespace

Result<ReceivedUpgrade> receive_upgrade(const config::Settings& settings, const ReceivingNode& node,
                                        const UpgradeOrder& order, const bundle::Transfer& transfer,
                                        const os::Cancellation& cancellation) {
  ES_TRY(const os::FileHandle lock, bundle::lock_installation(settings.data_dir, false));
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
  identity::sanitize_text(report.error);
  // A full disk may be the very error. After a restart, the node then gets the order again.
  static_cast<void>(receiver.files.set_report(report).ok());
  return received;
}

}  // namespace es::daemon
