#include "services/onboard/updater/versions.h"

#include <algorithm>

#include "core/base/version_order.h"
#include "platform/linux/board/board.h"
#include "platform/linux/layers/byte_source.h"
#include "services/client/console/document.h"
#include "services/client/progress/upgrade_progress.h"
#include "services/shared/upgrade/program_files.h"
#include "services/shared/upgrade/system_slots.h"
#include "services/shared/upgrade/systems.h"

namespace es::client::channel {

namespace {

// This also sees another crun.
updater::Age age_of(const upgrade::Programs& programs, const ThisNode& node) {
  using enum updater::Age;
  if (programs.edgeswarm == nullptr) return kSame;
  const upgrade::ProgramAge age = upgrade::compare_programs(programs, node.program);
  if (age == upgrade::ProgramAge::kSame) return kSame;
  return age == upgrade::ProgramAge::kNewer ? kNewer : kOlder;
}

Result<bool> lacks_upgrade(const bundle::Manifest& manifest, const schema::UpgradeNode& node) {
  const Platform platform{node.architecture, "linux", node.variant};
  ES_TRY(const auto programs, upgrade::programs_for(manifest, platform));
  ES_TRY(const auto system,
         upgrade::system_offer(manifest, platform, {node.system, node.card_layout}));
  if (system.is_needed()) return true;
  const bundle::Part* const program = programs.edgeswarm;
  if (program == nullptr) return false;
  const auto order = compare_versions(node.version, program->version);
  if (program->version.empty() || std::is_eq(order)) return node.commit_time < program->commit_time;
  return std::is_lt(order);
}

Result<bool> needs_own_system(const UpdaterContext& context, const bundle::Manifest& manifest,
                              const std::string& subject) {
  if (!manifest.has(bundle::PartKind::kSystem)) return false;
  const auto card = upgrade::BootCard::find();
  const SystemDescription running = card ? card->description() : SystemDescription();
  const auto system = upgrade::system_offer(manifest, own_platform(), running);
  if (!system.ok()) return prefixed(subject + " ", system.error());
  if (system->part == nullptr) {
    if (!context.options.is_timer())
      context.console.out("This board skips the system, because " +
                          std::string(upgrade::why_system_is_skipped(running)) + "\n");
    return false;
  }
  if (system->age == upgrade::SystemAge::kOlder)
    return invalid(subject + " has the system " + system->part->version +
                   ", which is older than this board's " + running.version + "; use a newer one");
  if (!system->is_needed()) return false;
  // The daemon would refuse, too, but only after the previous system is overwritten.
  const Result<Json> cluster = context.engine.get("/swarm");
  if (cluster.ok() && flag_at(*cluster, "/Spec/EncryptionConfig/AutoLockManagers"))
    return precondition(upgrade::kAutolockForbidsReboot);
  return true;
}

}  // namespace

Platform own_platform() { return board::make_board()->host_info().platform; }

// The signer counts, because a board that comes later refuses a stored bundle whose key is revoked.
// With key lists, the leader knows of that, and marks the roll-out as incomplete.
std::string upgrade_contents(const bundle::Header& header) {
  std::string digests = header.manifest.key_list.version == 0 ? header.signer : "";
  for (const bundle::Part& part : header.manifest.parts) {
    if (part.is_upgrade()) digests += part.digest;
  }
  return layers::digest_of(digests);
}

Result<updater::Versions> compare_with_cluster(const UpdaterContext& context,
                                               const bundle::Manifest& manifest) {
  using enum schema::UpgradeStep;
  ES_TRY(const auto state, fetch_upgrade(context.engine));
  updater::Versions versions{
      .program = age_of(upgrade::programs_for(manifest, own_platform()).value_or({}), context.node),
      .roll_out = state.state,
      .roll_out_name = state.name};
  for (const schema::UpgradeNode& node : state.nodes) {
    if (node.is_down) continue;
    Result<bool> lacks = lacks_upgrade(manifest, node);
    if (!lacks.ok()) lacks = prefixed("node " + node.name + ": the bundle ", lacks.error());
    const bool is_busy = node.step == kTransfer || node.step == kTrial || node.step == kReboot;
    versions.nodes.push_back({node.is_manager, is_busy, lacks});
  }
  return versions;
}

Result<updater::Versions> compare_with_node(const UpdaterContext& context,
                                            const bundle::Manifest& manifest,
                                            const std::string& subject) {
  const auto programs = upgrade::programs_for(manifest, own_platform());
  if (!programs.ok()) return invalid(subject + " " + programs.error().message);
  const std::string digest = programs->edgeswarm == nullptr ? "" : programs->edgeswarm->digest;
  const upgrade::ProgramFiles files(context.node.data_dir);
  return updater::Versions{
      .program = age_of(*programs, context.node),
      .program_digest = digest,
      .is_program_rejected = std::ranges::count(files.record().rejected_programs, digest) > 0,
      .needs_system = needs_own_system(context, manifest, subject)};
}

}  // namespace es::client::channel
