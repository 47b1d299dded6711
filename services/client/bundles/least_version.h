#pragma once
// A bundle names the least version of edgeswarm for all but its program and its system, so that an
// older version does not ignore a part of a stack.

#include <vector>

#include "services/client/bundles/packing.h"
#include "services/client/engine/engine_client.h"

namespace es::client::bundles {

// Unless the user has chosen one, gives a manifest with stacks MAJOR.MINOR of this program: a repair
// adds no setting. Errors: kInvalid if it is no version.
Status set_least_version(es::bundle::Manifest& manifest, const std::vector<Content>& contents);

// Warns if a program of the bundle is too old for its stacks.
void warn_of_old_program(const Console& console, const es::bundle::Manifest& manifest);

// Checks that this program understands the whole bundle. Errors: kUnsupported.
Status check_own_version(const es::bundle::Header& header);
// Checks the managers that are up, each of which may lead. Errors: kUnsupported; those of the daemon.
Status check_manager_versions(EngineClient& engine, const es::bundle::Manifest& manifest);

}  // namespace es::client::bundles
