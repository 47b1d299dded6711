#pragma once
// Hands a bundle of programs or systems to the cluster, whose leader rolls it out
// (docs/internals/design/boards.md#upgrades).

#include <string>
#include <vector>

#include "services/client/console/console.h"
#include "services/client/engine/engine_client.h"
#include "services/shared/bundle/bundle_file.h"
#include "services/shared/schema/upgrade.h"

namespace es::client::bundles {

// Fetches the programs and systems of a bundle on a server that a roll-out needs. Errors: those of
// BundleFile::fetch() and of the daemon.
Status fetch_upgrade_parts(EngineClient& engine, const es::bundle::BundleFile& file);

// Checks that the bundle is intact, and has only programs and systems, which suit each node. Prints
// which nodes skip its system. Returns true if a node will reboot. Errors: kInvalid, kCorrupt, kIo;
// kPrecondition if autolock forbids the reboot; those of the daemon.
Result<bool> check_bundle_fits(const Console& console, EngineClient& engine,
                               const es::bundle::BundleFile& file,
                               const std::vector<schema::UpgradeNode>& nodes);

// With autolock, asks for the unlock key. Errors: kUnauthorized if it is wrong; those of the daemon.
Status confirm_unlock_key(const Console& console, EngineClient& engine);

// Gives the manager the programs and systems. Errors: those of the file and of the daemon.
Status upload_bundle(EngineClient& engine, const es::bundle::BundleFile& file);

// Uploads the bundle, and returns the ID of the roll-out. Errors: those of the daemon.
Result<std::string> start_upgrade(EngineClient& engine, const es::bundle::BundleFile& file);

}  // namespace es::client::bundles
