#pragma once
// Turns the relative bind mounts of a stack into configs, images and volumes
// (docs/internals/design/releases.md#project-files).

#include <string>
#include <vector>

#include "services/client/console/console.h"
#include "services/client/engine/engine_client.h"
#include "services/client/stack/merge_preview.h"

namespace es::client {

// Replaces the objects of kBindKind (bind_sources.h) by configs, and the mounts that refer to them.
// Prints what each path has become. It changes nothing in the cluster, but loads the images of large
// paths at `endpoint`, unless that is empty. Appends to `merges`.
// Errors: kInvalid if a path is needed and cannot travel;
// kPrecondition if a new volume would hide data; those of describe_merge(), unless `request` is from a
// bundle, whose sender cannot be asked; those of the daemon.
Status resolve_binds(const Console& console, EngineClient& engine, const std::string& endpoint,
                     const std::string& stack, const schema::ReleaseRequest& request,
                     std::vector<compose::StackObject>& objects, std::vector<Merge>& merges);

}  // namespace es::client
