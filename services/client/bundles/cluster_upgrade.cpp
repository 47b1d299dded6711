#include "services/client/bundles/cluster_upgrade.h"

#include "core/base/printable.h"
#include "core/base/text.h"
#include "services/client/console/document.h"
#include "services/client/console/terminal.h"
#include "services/client/engine/upgrade.h"
#include "services/client/progress/upgrade_progress.h"
#include "services/client/progress/wait.h"
#include "services/shared/json/write.h"
#include "services/shared/upgrade/programs.h"
#include "services/shared/upgrade/systems.h"
#include "services/shared/upgrade/transfer.h"

namespace es::client::bundles {

namespace {

// Until the manager's report of the bundle is in the tables. A node may report once in 5 s.
constexpr Duration kBundleReportTimeout = seconds(30);

Error about_file(const es::bundle::BundleFile& file, const Error& error) {
  return prefixed(file.path() + " ", error);
}

// Returns true if a node will reboot. One board with a later card must not keep the others back.
Result<bool> check_systems_fit(const Console& console, EngineClient& engine,
                               const es::bundle::BundleFile& file,
                               const std::vector<schema::UpgradeNode>& nodes) {
  using es::upgrade::SystemAge;
  const es::bundle::Manifest& manifest = file.header().manifest;
  std::string notes;
  bool is_used = false, is_older = false, reboots = false, reboots_manager = false;
  for (const schema::UpgradeNode& node : nodes) {
    const SystemDescription running{node.system, node.card_layout};
    const auto system =
        upgrade::system_offer(manifest, {node.architecture, "linux", node.variant}, running);
    if (!system.ok())
      return invalid("node " + node.name + ": " + about_file(file, system.error()).message);
    const upgrade::SystemAge age = system->age;
    if (age == upgrade::SystemAge::kOlder) {
      const char* const reason = es::upgrade::why_system_is_skipped(running);
      notes += one_line(node.name) + ": skips the system, because " +
               (reason != nullptr ? reason : "it has a newer one") + "\n";
      is_older = is_older || reason == nullptr;
    }
    is_used = is_used || age != upgrade::SystemAge::kOlder;
    reboots = reboots || age == upgrade::SystemAge::kNewer;
    reboots_manager = reboots_manager || (age == upgrade::SystemAge::kNewer && node.is_manager);
  }
  if (!is_used && is_older)
    return invalid(file.path() +
                   " has an older system than the boards; only `edgeswarm upgrade --rollback` "
                   "goes back");
  console.out(notes);
  if (!is_used && !manifest.has(es::bundle::PartKind::kProgram))
    return invalid(file.path() + " has only a system, which no node can take; add --program");
  if (!reboots_manager) return reboots;
  ES_TRY(const Json cluster, engine.get("/swarm"));
  if (!flag_at(cluster, "/Spec/EncryptionConfig/AutoLockManagers")) return true;
  return precondition(es::upgrade::kAutolockForbidsReboot);
}

}  // namespace

// A board that joins later takes the roll-out, too, so all programs are fetched. A system is large,
// and is fetched only if a board needs it now.
Status fetch_upgrade_parts(EngineClient& engine, const es::bundle::BundleFile& file) {
  if (!file.is_remote()) return {};
  const es::bundle::Manifest& manifest = file.header().manifest;
  ES_TRY(const auto state, fetch_upgrade(engine));
  for (const es::bundle::Part* part : upgrade::transferred_parts(manifest)) {
    const auto needs_it = [&](const schema::UpgradeNode& node) {
      const SystemDescription running{node.system, node.card_layout};
      const Platform platform{node.architecture, "linux", node.variant};
      const auto system = upgrade::system_offer(manifest, platform, running).value_or({});
      return system.part == part && system.is_needed();
    };
    if (part->kind != es::bundle::PartKind::kSystem || std::ranges::any_of(state.nodes, needs_it))
      ES_CHECK(file.fetch(*part));
  }
  return {};
}

Result<bool> check_bundle_fits(const Console& console, EngineClient& engine,
                               const es::bundle::BundleFile& file,
                               const std::vector<schema::UpgradeNode>& nodes) {
  const es::bundle::Manifest& manifest = file.header().manifest;
  if (const Status fits = upgrade::check_is_upgrade(manifest); !fits.ok())
    return about_file(file, fits.error());
  if (manifest.has_settings())
    return about_file(file, invalid("changes its channel or nodes; use `edgeswarm bundle apply`"));
  for (const schema::UpgradeNode& node : nodes) {
    const Platform platform{node.architecture, "linux", node.variant};
    if (const auto found = upgrade::programs_for(manifest, platform); !found.ok())
      return invalid(about_file(file, found.error()).message + "; node " + node.name +
                     " needs one");
  }
  ES_CHECK(file.verify());
  if (!manifest.has(es::bundle::PartKind::kSystem)) return false;
  return check_systems_fit(console, engine, file, nodes);
}

// Each manager hands the key to its next daemon by itself. But after a power cut in the middle,
// only the operator can unlock it.
Status confirm_unlock_key(const Console& console, EngineClient& engine) {
  ES_TRY(const Json response, engine.get("/swarm/unlockkey"));
  const std::string key = text_at(response, "/UnlockKey");
  if (key.empty() || trimmed(prompt(console, "Enter the unlock key: ", true)) == key) return {};
  return Error{Errc::kUnauthorized,
               "the managers are locked when they restart, and this is not the unlock key; enter "
               "it, or pass it on standard input"};
}

Status upload_bundle(EngineClient& engine, const es::bundle::BundleFile& file) {
  ES_TRY(const os::FileHandle socket, upgrade(engine, std::string(kUpgradePath) + "/bundle", ""));
  const os::Cancellation never;
  ES_CHECK(es::upgrade::Transfer(socket, never).send(file));
  for (Polling poll(kBundleReportTimeout); poll.next();) {
    ES_TRY(const auto state, fetch_upgrade(engine));
    for (const schema::UpgradeNode& node : state.nodes) {
      if (node.is_manager && node.bundle == file.header().digest) return {};
    }
  }
  return {};  // the start of the upgrade then says what is missing
}

Result<std::string> start_upgrade(EngineClient& engine, const es::bundle::BundleFile& file) {
  ES_CHECK(upload_bundle(engine, file));
  const schema::UpgradeRequest request{file.header().digest, file.header().manifest.title(), false};
  ES_TRY(const Json started, engine.post(kUpgradePath, json::write(request)));
  return text_at(started, "/ID");
}

}  // namespace es::client::bundles
