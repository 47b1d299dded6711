#pragma once
// Compares the program and the system of a bundle with those of this node, or of the cluster.

#include "core/updater/step.h"
#include "services/onboard/updater/options.h"
#include "services/shared/bundle/manifest.h"

namespace es::client::channel {

Platform own_platform();

// Returns Bundle::upgrade_contents.
std::string upgrade_contents(const bundle::Header& header);

// Errors: those of the daemon.
Result<updater::Versions> compare_with_cluster(const UpdaterContext& context,
                                               const bundle::Manifest& manifest);

// Prints why this board skips the system, if it does. Messages begin with `subject`, the bundle.
// Errors: kInvalid if the program is for other processors.
Result<updater::Versions> compare_with_node(const UpdaterContext& context,
                                            const bundle::Manifest& manifest,
                                            const std::string& subject);

}  // namespace es::client::channel
