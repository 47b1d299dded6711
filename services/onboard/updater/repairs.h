#pragma once
// Runs the repairs of a bundle on a manager. The leader decides whether each may run
// (core/orchestrator/repairs.h).

#include "services/onboard/updater/options.h"
#include "services/shared/bundle/manifest.h"

namespace es::client::channel {

// Blocks. A repair that fails is recorded, and keeps nothing else of the bundle back. Errors: those of the
// API, if the cluster could not be asked or told.
Status run_repairs(const UpdaterContext& context, const bundle::Manifest& manifest,
                   const BundleId& id);

}  // namespace es::client::channel
