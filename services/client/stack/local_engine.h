#pragma once
// Has this machine's Docker or Podman supply the images of a stack, for the cluster or a bundle.
// edgeswarm builds nothing itself.

#include <string>
#include <vector>

#include "platform/linux/os/file.h"
#include "services/client/compose/stack.h"
#include "services/client/console/console.h"

namespace es::client {

struct ShipOptions {
  bool builds = false;        // the images of the services with the key `build`
  bool sends_images = false;  // the others, which the engine pulls if it lacks them
  Labels platforms = {};      // by image, as a service names it: the only platform to take
};

struct SavedImage {
  std::string title;       // "app:1 for linux/arm64"
  os::FileHandle archive;  // a temporary file, at its start
};

// Returns an archive of each image for each of `platforms`, or for those that its service names. The
// engine's output goes to standard error. Errors: kNotFound without an engine; kInvalid for a key of
// `build` that is not supported; kPrecondition if the engine fails.
Result<std::vector<SavedImage>> save_images(const Console& console, const compose::Project& project,
                                            const std::vector<StackService>& services,
                                            ShipOptions options,
                                            const std::vector<std::string>& platforms);

// Does the same for the platforms of the nodes, without the images that the cluster has. Only then
// loads them on the manager at `endpoint`. Returns their digests by name. Errors: also those of the daemon.
Result<Labels> ship_images(const Console& console, const std::string& endpoint,
                           const compose::Project& project,
                           const std::vector<StackService>& services, ShipOptions options);

}  // namespace es::client
