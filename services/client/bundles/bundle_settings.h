#pragma once
// What a bundle changes beside its parts: the URLs and the window of its channel, and the nodes of
// the cluster (docs/internals/design/bundles.md#channels).

#include "services/client/console/console.h"
#include "services/client/engine/engine_client.h"
#include "services/shared/bundle/bundle_file.h"

namespace es::client::bundles {

// Errors: kInvalid, without the text of a URL.
Status check_settings(const bundle::Manifest& manifest);

// On a manager: removes those of `nodes` that are down, and returns the others that exist.
std::vector<NodeId> remove_dead_nodes(const Console& console, EngineClient& engine,
                                      const std::vector<NodeId>& nodes);

}  // namespace es::client::bundles
