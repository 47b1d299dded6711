#pragma once
// Gives the images of a bundle to the daemon. Of a bundle on a server, it fetches only the blocks
// that the cluster lacks (docs/internals/design/bundles.md#downloads). Errors of all functions:
// those of BundleFile::read() and of the daemon.

#include <string>
#include <vector>

#include "services/client/engine/engine_client.h"
#include "services/shared/bundle/bundle_file.h"

namespace es::client::bundles {

// Checks that the node has the layers that the delta archives among `parts` omit. Errors:
// kPrecondition.
Status check_base_layers(EngineClient& engine, const bundle::BundleFile& file,
                         const std::vector<const bundle::Part*>& parts);

// Fetches what load_image_part() will need if it gets `parts` in this order. A manager first copies
// related images from other nodes. Does nothing unless the bundle is on a server.
Status fetch_images(EngineClient& engine, const bundle::BundleFile& file,
                    const std::vector<const bundle::Part*>& parts);

// Fetches what is still missing, loads the part, and returns the body of the daemon's response.
Result<std::string> load_image_part(EngineClient& engine, const bundle::BundleFile& file,
                                    const bundle::Part& part);

}  // namespace es::client::bundles
