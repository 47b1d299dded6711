#pragma once
// Delta bundles: their images lack the layers and chunks that an earlier bundle, the base, has put
// on a node (docs/formats/bundle.md).

#include <vector>

#include "services/client/bundles/packing.h"
#include "services/client/engine/engine_client.h"
#include "services/shared/bundle/bundle_file.h"

namespace es::client::bundles {

// Replaces each image archive in `contents` by a delta archive, if `base` has anything of it.
// Errors: kInvalid if `base` is a
// delta bundle, or has no images for the platforms of any archive; kCorrupt, kIo, kLimit.
Status make_deltas(const BundleFile& base, std::vector<Content>& contents);

// Checks that the node has the layers that these parts of `bundle` rely on; null: all parts.
// Errors: kPrecondition; those of the daemon.
Status check_base(EngineClient& engine, const BundleFile& bundle,
                  const std::vector<const Part*>* parts);

}  // namespace es::client::bundles
