#pragma once
// Asks the nodes what a deploy does to the volume of a relative bind mount
// (docs/internals/design/releases.md#project-files).

#include <string>
#include <vector>

#include "services/client/console/console.h"
#include "services/client/engine/engine_client.h"
#include "services/client/stack/deploy_facts.h"
#include "services/shared/schema/volume_copy.h"

namespace es::client {

// The copies that may have something that a container has written, of the volumes whose names begin
// with `prefix`. Errors: those of the daemon.
Result<std::vector<schema::VolumeOverview>> copies_with_data(EngineClient& engine,
                                                             const std::string& prefix);

// Returns the facts for decide_merge(), one for each copy.
std::vector<CopyFacts> preview_merge(EngineClient& engine, const Merge& merge);

// The node merges only after the old task has closed its files. So this decides again after the release,
// and prints the new warnings. Errors: those of decide_merge().
Status recheck_merge(const Console& console, EngineClient& engine, const Merge& merge);

// Returns true if the copy is that of a bound path of the stack, and a container may have written to it.
bool has_project_data(EngineClient& engine, const std::string& stack,
                      const schema::VolumeOverview& copy);

// Returns false only if the node of the copy confirms that no container has written to it.
bool may_be_written(EngineClient& engine, const schema::VolumeOverview& copy);

}  // namespace es::client
