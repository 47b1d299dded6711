#pragma once
// The first step of a bundle in a cluster: its program and its system, if a node lacks them.

#include "core/model/channel.h"
#include "services/client/engine/engine_client.h"
#include "services/shared/bundle/bundle_file.h"

namespace es::client::bundles {

enum class UpgradeNeed {
  kNone,
  // All nodes that are up have the contents, but from a bundle that a key list may have revoked.
  kForLaterBoards,
  kBeforeStacks,
};

// Returns whether the bundle needs a roll-out. Nodes that are down do not count, nor do workers that
// have come after a roll-out of the same contents.
// `is_newer_here` is the result of compare_programs() on this node, which also sees another crun.
// Errors: kInvalid if the bundle does not suit a node; kUnavailable while an earlier bundle rolls out
// the same contents; those of the daemon.
Result<UpgradeNeed> upgrade_need(EngineClient& engine, const es::bundle::Header& header,
                                 const Channel& channel, bool is_newer_here);

// Hands the program and the system to the leader, which records the outcome in the channel under
// `id`. Errors: kPrecondition with autolock; those of upload_bundle() and update_channel().
Status start_channel_upgrade(EngineClient& engine, const es::bundle::BundleFile& file,
                             const BundleId& id, bool reapplies);

}  // namespace es::client::bundles
