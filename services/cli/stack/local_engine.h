#pragma once
// Has this machine's Docker or Podman supply the images of a stack, and sends them to the cluster.
// edgeswarm builds nothing itself.

#include <string>
#include <vector>

#include "services/cli/compose/stack.h"
#include "services/cli/console.h"

namespace es::cli {

struct ShipOptions {
  bool builds = false;        // the images of the services with the key `build`
  bool sends_images = false;  // the others, which the engine pulls if it lacks them
};

// Loads each image on the manager at `endpoint`, for all platforms of the cluster's nodes. The
// engine's output goes to standard error. Errors: kNotFound without an engine; kInvalid for a key
// of `build` that is not supported; kPrecondition if the engine fails; those of the daemon.
Status ship_images(const Console& console, const std::string& endpoint,
                   const compose::Project& project,
                   const std::vector<compose::StackObject>& objects, ShipOptions options);

}  // namespace es::cli
