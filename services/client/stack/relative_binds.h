#pragma once
// Turns the relative bind mounts of a stack into configs, images and volumes
// (docs/internals/design/releases.md#project-files).

#include <string>
#include <string_view>
#include <vector>

#include "services/client/console/console.h"
#include "services/client/engine/engine_client.h"
#include "services/client/stack/merge_preview.h"

namespace es::client {

// Returns true if the name has the form of those that the volumes of the stack's bound paths have.
bool is_bind_volume_name(const std::string& stack, std::string_view name);

// Replaces the objects of kBindKind by configs, and the mounts that refer to them.
// Prints what each path has become. It changes nothing in the cluster, but loads the images of large
// paths at `endpoint`, unless that is empty. Appends to `merges`.
// Errors: kInvalid if a path is needed and cannot travel; those of check_keeps_data(), unless
// `is_forced`; those of describe_merge(); those of the daemon.
Status resolve_binds(const Console& console, EngineClient& engine, const std::string& endpoint,
                     const std::string& stack, const schema::ReleaseRequest& request,
                     bool is_forced, std::vector<schema::StackObject>& objects,
                     std::vector<Merge>& merges);

}  // namespace es::client
