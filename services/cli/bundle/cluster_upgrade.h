#pragma once
// Hands a bundle of programs to the cluster, whose leader rolls it out (docs/decisions/0057).

#include <string>
#include <vector>

#include "services/bundle/bundle_file.h"
#include "services/cli/client/engine_client.h"
#include "services/schema/upgrade.h"

namespace es::cli::bundle {

// Checks that the bundle is intact, and has only programs, one for each node. Errors: kInvalid,
// kCorrupt, kIo.
Status check_bundle_fits(const es::bundle::BundleFile& file,
                         const std::vector<schema::UpgradeNode>& nodes);

// Uploads the bundle, and returns the ID of the roll-out. Errors: those of the daemon.
Result<std::string> start_upgrade(EngineClient& engine, const es::bundle::BundleFile& file);

}  // namespace es::cli::bundle
