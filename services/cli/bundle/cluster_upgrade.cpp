#include "services/cli/bundle/cluster_upgrade.h"

#include "services/bundle/programs.h"
#include "services/bundle/transfer.h"
#include "services/cli/client/document.h"
#include "services/cli/client/upgrade.h"
#include "services/cli/progress/upgrade_progress.h"
#include "services/cli/progress/wait.h"
#include "services/json/write.h"

namespace es::cli::bundle {

namespace {

// Until the manager's report of the bundle is in the tables. A node may report once in 5 s.
constexpr Duration kBundleReportTimeout = seconds(30);

Error about_file(const es::bundle::BundleFile& file, const Error& error) {
  return prefixed(file.path() + " ", error);
}

Status upload_bundle(EngineClient& engine, const es::bundle::BundleFile& file) {
  ES_TRY(const os::FileHandle socket, upgrade(engine, std::string(kUpgradePath) + "/bundle", ""));
  const os::Cancellation never;
  ES_CHECK(es::bundle::Transfer(socket, never).send(file));
  const Instant deadline = os::steady_now() + kBundleReportTimeout;
  for (; os::steady_now() < deadline; sleep_for(milliseconds(100))) {
    ES_TRY(const auto state, fetch_upgrade(engine));
    for (const schema::UpgradeNode& node : state.nodes) {
      if (node.is_manager && node.bundle == file.header().digest) return {};
    }
  }
  return {};  // the start of the upgrade then says what is missing
}

}  // namespace

Status check_bundle_fits(const es::bundle::BundleFile& file,
                         const std::vector<schema::UpgradeNode>& nodes) {
  const es::bundle::Manifest& manifest = file.header().manifest;
  if (const Status fits = check_only_programs(manifest); !fits.ok())
    return about_file(file, fits.error());
  for (const schema::UpgradeNode& node : nodes) {
    const Platform platform{node.architecture, "linux", node.variant};
    if (const auto found = programs_for(manifest, platform); !found.ok())
      return invalid(about_file(file, found.error()).message + "; node " + node.name +
                     " needs one");
  }
  return file.verify();
}

Result<std::string> start_upgrade(EngineClient& engine, const es::bundle::BundleFile& file) {
  ES_CHECK(upload_bundle(engine, file));
  const schema::UpgradeRequest request{file.header().digest, file.header().manifest.title(), false};
  ES_TRY(const Json started, engine.post(kUpgradePath, json::write(request)));
  return text_at(started, "/ID");
}

}  // namespace es::cli::bundle
