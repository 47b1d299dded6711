#pragma once
// Delta bundles: their images lack the layers and chunks that an earlier bundle, the base, has put
// on a node (docs/internals/formats/bundle.md).

#include <string>
#include <vector>

#include "services/client/bundles/packing.h"

namespace es::client::bundles {

// Replaces each block archive in `contents` by a delta archive, if the bundle at `base_path` has
// anything of it, and then names the base in `manifest`. Pre: no content is shared. Errors: kInvalid
// if the base is a delta bundle, or has no images for the platforms of any archive; those of
// BundleFile.
Status make_deltas(const std::string& base_path, Manifest& manifest,
                   std::vector<Content>& contents);

}  // namespace es::client::bundles
