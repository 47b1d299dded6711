#pragma once
// Resolves names to the digests of loaded images, on this node or on others
// (docs/internals/design/images.md#loaded-images).

#include <optional>
#include <string>

#include "core/model/stack_release.h"
#include "services/daemon/api/call.h"

namespace es::daemon::api {

// Returns what a user has loaded under this name on this node, if anything.
std::optional<ports::RegistryEntry> find_own_image(const Call& call, const std::string& reference);

// Returns the image that has priority over a registry's, if any: one that this node or a manager
// has from a user. Errors: kConflict if nodes have separate images for their platforms.
Result<std::optional<ports::RegistryEntry>> find_loaded_image(const Call& call,
                                                              const std::string& reference);

// Returns the loaded image that the name means, and how often users have loaded it; nothing if the
// name means none. Pre: this node is a manager.
std::optional<OfferedBuild> find_build(const Call& call, const std::string& name);

// For a name that no registry has resolved. Returns this node's copy; or else, if all managers are
// ready, the image on which the workers agree.
std::optional<ports::RegistryEntry> find_last_resort(const Call& call,
                                                     const std::string& reference);

// Returns a warning if all nodes that have the pinned `image` are down, or if another node has a
// later build that this one does not choose. Pre: this node is a manager.
std::optional<std::string> loaded_image_warning(const Call& call, const std::string& image);

// Says which build has the name: "(3f2a1b4c5d6e), loaded on pi-1 5m ago"; nothing if no image is
// loaded under it. Pre: this node is a manager.
std::optional<std::string> loaded_image_origin(const Call& call, const std::string& name);

}  // namespace es::daemon::api
