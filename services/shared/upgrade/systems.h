#pragma once
// Chooses the system of a bundle for a node, and compares it with the one that the node runs. The
// header of a system file is in docs/internals/formats/card.md.

#include <string_view>

#include "core/model/upgrade.h"
#include "services/shared/bundle/manifest.h"

namespace es::upgrade {

constexpr size_t kSystemHeaderBytes = 1'024;
constexpr size_t kSystemBlockBytes = 4'096;  // the size of a system file is a multiple of this
constexpr uint64_t kMaxSystemBytes = 512 << 20;

constexpr const char* kAutolockForbidsReboot =
    "a new system needs a reboot, which would lock the managers; run `edgeswarm swarm update "
    "--autolock=false` first, and turn it on again afterwards";

// Returns the value of the line `key=VALUE` in `lines`; empty if there is none.
std::string_view value_of_key(std::string_view lines, std::string_view key);

// Returns a part with the platform, version and card layout that the first kSystemHeaderBytes of a
// system file state; nothing for any other bytes.
std::optional<bundle::Part> parse_system_header(std::string_view header);

// Returns null if the bundle has no system, or if the node cannot update its own. Errors: kInvalid
// if no system fits its processor or its card; the caller puts the name of the bundle before the
// message.
Result<const bundle::Part*> system_for(const bundle::Manifest& manifest, const Platform& node,
                                       const SystemDescription& running);
// Returns why the node skips the systems of a bundle, as a clause; null if it does not.
const char* why_system_is_skipped(const SystemDescription& running);

enum class SystemAge { kOlder, kSame, kNewer };
// A version is DATE-KERNEL-CHECKSUM. Another build with the same date and kernel is newer.
SystemAge compare_systems(const bundle::Part& system, const SystemDescription& running);

// What a bundle has for the system of one node.
struct SystemOffer {
  const bundle::Part* part = nullptr;  // as from system_for()
  SystemAge age = SystemAge::kOlder;   // also without a part

  bool is_needed() const { return age == SystemAge::kNewer; }
};
// Errors: those of system_for().
Result<SystemOffer> system_offer(const bundle::Manifest& manifest, const Platform& node,
                                 const SystemDescription& running);

}  // namespace es::upgrade
