#include "services/cli/bundle/system_update.h"

#include "core/base/printable.h"
#include "services/bundle/system_slots.h"
#include "services/bundle/systems.h"
#include "services/cli/client/document.h"

namespace es::cli::bundle {

Result<const Part*> choose_system(const Console& console, EngineClient& daemon,
                                  const BundleFile& bundle, const Platform& platform) {
  const Part* const none = nullptr;
  const Manifest& manifest = bundle.header().manifest;
  if (!manifest.has(PartKind::kSystem)) return none;
  const auto card = BootCard::find();
  const SystemDescription running = card ? card->description() : SystemDescription();
  const auto system = system_for(manifest, platform, running);
  if (!system.ok()) return prefixed(bundle.path() + " ", system.error());
  if (*system == nullptr) {
    console.out("This board skips the system, because " +
                std::string(why_system_is_skipped(running)) + "\n");
    return none;
  }
  const SystemAge age = compare_systems(**system, running);
  if (age == SystemAge::kSame) return none;
  if (age == SystemAge::kOlder)
    return invalid(bundle.path() + " has the system " + (*system)->version +
                   ", which is older than this board's " + running.version + "; use a newer one");
  // The daemon would refuse, too, but only after the previous system is overwritten.
  const Result<Json> cluster = daemon.get("/swarm");
  if (cluster.ok() && flag_at(*cluster, "/Spec/EncryptionConfig/AutoLockManagers"))
    return precondition(kAutolockForbidsReboot);
  return *system;
}

Status update_system(const Console& console, EngineClient& daemon, const BundleFile& bundle,
                     const Part& system, const std::string& data_dir) {
  ES_CHECK(daemon.get("/version"));
  console.out("Writing the system " + one_line(system.version) + " to the card\n");
  SystemSlots slots(data_dir, *BootCard::find());
  ES_CHECK(slots.stage(bundle, system, 0, os::Cancellation()));
  if (const Result<Json> begun = daemon.post("/edgeswarm/v1/upgrade/trial"); !begun.ok()) {
    ES_CHECK(slots.end_change(""));
    return begun.error();
  }
  console.out(
      "The board reboots in a few seconds to try it. If it fails, the old system returns, and "
      "`edgeswarm status` says why.\n");
  return {};
}

}  // namespace es::cli::bundle
