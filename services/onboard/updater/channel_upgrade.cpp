#include "services/onboard/updater/channel_upgrade.h"

#include <algorithm>

#include "core/base/version_order.h"
#include "services/client/bundles/channel_state.h"
#include "services/client/bundles/cluster_upgrade.h"
#include "services/client/console/document.h"
#include "services/client/progress/upgrade_progress.h"
#include "services/shared/upgrade/programs.h"
#include "services/shared/upgrade/systems.h"

namespace es::client::bundles {

namespace {

// The signer counts, because a board that comes later refuses a stored bundle whose key is revoked.
// With key lists, the leader knows of that, and marks the roll-out as incomplete.
std::string upgrade_contents(const es::bundle::Header& header) {
  std::string digests = header.manifest.key_list.version == 0 ? header.signer : "";
  for (const es::bundle::Part& part : header.manifest.parts) {
    if (part.is_upgrade()) digests += part.digest;
  }
  return layers::digest_of(digests);
}

Result<bool> lacks_upgrade(const es::bundle::Manifest& manifest, const schema::UpgradeNode& node) {
  const Platform platform{node.architecture, "linux", node.variant};
  const SystemDescription running{node.system, node.card_layout};
  ES_TRY(const auto programs, es::upgrade::programs_for(manifest, platform));
  ES_TRY(const auto* const system, es::upgrade::system_for(manifest, platform, running));
  if (system != nullptr &&
      es::upgrade::compare_systems(*system, running) == es::upgrade::SystemAge::kNewer)
    return true;
  const es::bundle::Part* const program = programs.edgeswarm;
  if (program == nullptr) return false;
  const auto order = compare_versions(node.version, program->version);
  if (program->version.empty() || std::is_eq(order)) return node.commit_time < program->commit_time;
  return std::is_lt(order);
}

}  // namespace

Result<UpgradeNeed> upgrade_need(EngineClient& engine, const es::bundle::Header& header,
                                 const Channel& channel, bool is_newer_here) {
  ES_TRY(const auto state, fetch_upgrade(engine));
  const bool is_known = channel.upgrade.contents == upgrade_contents(header);
  const bool was_rolled_out = is_known && channel.upgrade.is_complete;
  // A roll-out that is stuck is replaced, and one that moves saves a download.
  const auto is_busy = [](const schema::UpgradeNode& node) {
    using enum schema::UpgradeStep;
    return !node.is_down && (node.step == kTransfer || node.step == kTrial || node.step == kReboot);
  };
  if (is_known && channel.outcome == BundleOutcome::kUpgrading &&
      std::ranges::any_of(state.nodes, is_busy))
    return unavailable("the upgrade to bundle " + state.name + " is not complete yet");
  // A node on trial reports the new version, which it may not keep.
  const bool is_unproven =
      state.state == UpgradeState::kRunning || (is_known && state.state == UpgradeState::kFailed);
  bool is_needed = is_newer_here || (is_unproven && !was_rolled_out);
  for (const schema::UpgradeNode& node : state.nodes) {
    if (node.is_down || (was_rolled_out && !node.is_manager)) continue;
    const Result<bool> lacks = lacks_upgrade(header.manifest, node);
    if (!lacks.ok()) return prefixed("node " + node.name + ": the bundle ", lacks.error());
    is_needed = is_needed || *lacks;
  }
  if (is_needed) return UpgradeNeed::kBeforeStacks;
  return is_known && !was_rolled_out ? UpgradeNeed::kForLaterBoards : UpgradeNeed::kNone;
}

Status start_channel_upgrade(EngineClient& engine, const es::bundle::BundleFile& file,
                             const BundleId& id, bool reapplies) {
  ES_TRY(const Json cluster, engine.get("/swarm"));
  if (flag_at(cluster, "/Spec/EncryptionConfig/AutoLockManagers"))
    return precondition("with autolock, an upgrade needs the unlock key; use `edgeswarm upgrade`");
  ES_CHECK(upload_bundle(engine, file));
  const es::bundle::Header& header = file.header();
  return update_channel(
      engine, {.name = header.manifest.name,
               .action = ChannelAction::kUpgrade,
               .bundle = id,
               .upgrade = {upgrade_contents(header), es::upgrade::has_only_upgrade(header)},
               .reapplies = reapplies});
}

}  // namespace es::client::bundles
