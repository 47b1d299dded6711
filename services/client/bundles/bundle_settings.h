#pragma once
// What a bundle changes beside its parts: the URLs and the window of its channel, and the nodes of
// the cluster (docs/decisions/0097).

#include "services/client/console/console.h"
#include "services/client/engine/engine_client.h"
#include "services/shared/bundle/bundle_file.h"

namespace es::client::bundles {

// Errors: kInvalid, without the text of a URL.
Status check_settings(const bundle::Manifest& manifest);

// On a manager: removes the nodes that are down, and stores the settings. It does so once for each
// bundle, unless it `reapplies`, because a node that is up now may be rebooting at the next attempt.
// Pre: the bundle is trusted, and for this site. Errors: kPrecondition if it is older than the last
// one; those of BundleFile::verify() and the daemon.
Status apply_settings(const Console& console, EngineClient& engine, const bundle::BundleFile& file,
                      bool reapplies);

}  // namespace es::client::bundles
