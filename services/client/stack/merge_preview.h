#pragma once
// Asks the nodes what a deploy does to the volume of a relative bind mount
// (docs/internals/design/releases.md#project-files).

#include <string>

#include <set>
#include "services/client/compose/stack.h"
#include "services/client/console/console.h"
#include "services/client/engine/engine_client.h"
#include "services/shared/schema/volume_copy.h"

namespace es::client {

// The copies that may have something that a container has written, of the volumes whose names begin
// with `prefix`. Errors: those of the daemon.
Result<std::vector<schema::VolumeOverview>> copies_with_data(EngineClient& engine,
                                                             const std::string& prefix);

// A source, which is an object of kBindKind, whose content a deploy changes in its volume.
struct Merge {
  compose::StackObject source;
  std::vector<schema::VolumeOverview> copies;
  bool is_described = false;
  std::set<std::string> warnings = {};  // those that were printed
};

// Prints which files arrive in the copies of the volume, and which do not. The node decides only
// after the old task has closed its files, so call this again after the release. It then prints only
// what is new. A node that does not answer causes a warning. Errors: kConflict if a container has changed
// a file that the project has changed, too, and the user has not chosen a version.
Status describe_merge(const Console& console, EngineClient& engine, Merge& merge);

// Returns false only if the node of the copy confirms that no container has written to it.
bool may_be_written(EngineClient& engine, const schema::VolumeOverview& copy);

}  // namespace es::client
