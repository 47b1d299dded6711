#include "services/daemon/upgrade/upgrade_receiver.h"

#include "core/identity/node_validation.h"
#include "platform/linux/os/process.h"
#include "services/bundle/program_files.h"
#include "services/bundle/series.h"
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

struct UpgradeReceiver {
  // Returns true if a program is staged.
  Result<bool> run();
  Result<bool> receive_bundle();
  Result<bundle::BundleFile> store(const bundle::Header& header, const std::string& text);

  const config::Settings& settings;
  const Platform& platform;
  const UpgradeOrder& order;
  const bundle::Transfer& transfer;
  const os::Cancellation& cancellation;
  bundle::ProgramFiles files{settings.data_dir};
  const std::string installed = os::program_path();
  const std::vector<std::string> keys = trusted_bundle_keys(settings);
};

Result<bundle::BundleFile> UpgradeReceiver::store(const bundle::Header& header,
                                                  const std::string& text) {
  const auto stored = bundle::BundleFile::open(files.bundle_path(), &keys);
  if (!stored.ok() || stored->header().digest != header.digest || !stored->verify().ok()) {
    ES_CHECK(files.make_directory());
    ES_CHECK(transfer.receive_parts(header, text, files.bundle_path()));
  }
  UpgradeReport report = files.record().report;
  report.bundle = header.digest;
  ES_CHECK(files.set_report(report));
  return bundle::BundleFile::open(files.bundle_path(), &keys);
}

Result<bool> UpgradeReceiver::receive_bundle() {
  ES_TRY(const std::string text, transfer.receive_header());
  const auto trusted = bundle::parse_header(text, &keys);
  // A board that joins later with a recent program needs no key to say that it has nothing to do.
  const auto header = trusted.ok() || order.id == 0 ? trusted : bundle::parse_header(text);
  if (!header.ok()) return about_bundle(header.error());
  if (order.id != 0 && header->digest != order.bundle)
    return unavailable("the manager has sent another bundle");
  if (const Status fits = check_only_programs(header->manifest); !fits.ok())
    return about_bundle(fits.error());
  const auto programs = bundle::programs_for(header->manifest, platform);
  if (!programs.ok()) return about_bundle(programs.error());
  const bundle::ProgramAge age = compare_programs(*programs, installed);
  if (age == bundle::ProgramAge::kOlder && order.id == 0)
    return invalid(
        "the bundle's program is older than this manager's; only `edgeswarm upgrade --rollback` "
        "goes back");
  const bool is_needed = age == bundle::ProgramAge::kNewer;
  if (!trusted.ok()) return is_needed ? Result<bool>(about_bundle(trusted.error())) : false;
  if (is_needed) {
    ES_TRY(const std::string last,
           bundle::read_series_record(settings.data_dir, header->manifest.name));
    ES_CHECK(check_sequence(*header, last, "the bundle", "this node"));
  }
  ES_TRY(const bundle::BundleFile file, store(*header, text));
  if (order.id == 0 || !is_needed) return false;
  ES_TRY(const bundle::Programs parts, bundle::programs_for(file.header().manifest, platform));
  ES_CHECK(files.stage(file, parts, installed, order.id, cancellation));
  return true;
}

Result<bool> UpgradeReceiver::run() {
  if (!order.is_rollback || order.id == 0) return receive_bundle();
  return files.stage_previous(order.bundle, installed, order.id);
}

}  // namespace

Result<ReceivedUpgrade> receive_upgrade(const config::Settings& settings, const Platform& platform,
                                        const UpgradeOrder& order, const bundle::Transfer& transfer,
                                        const os::Cancellation& cancellation) {
  ES_TRY(const os::FileHandle lock, bundle::lock_installation(settings.data_dir, false));
  UpgradeReceiver receiver{settings, platform, order, transfer, cancellation};
  const Result<bool> is_staged = receiver.run();
  if (!is_staged.ok() && (order.id == 0 || is_staged.error().code == Errc::kUnavailable))
    return is_staged.error();
  ReceivedUpgrade received{receiver.files.record().report, is_staged.ok() && *is_staged};
  if (order.id == 0 || received.is_staged) return received;
  UpgradeReport& report = received.report;
  report.order = order.id;
  report.state = is_staged.ok() ? UpgradeState::kCompleted : UpgradeState::kFailed;
  report.error = is_staged.ok() ? "" : is_staged.error().message;
  identity::sanitize_text(report.error);
  // A full disk may be the very error. After a restart, the node then gets the order again.
  static_cast<void>(receiver.files.set_report(report).ok());
  return received;
}

}  // namespace es::daemon
