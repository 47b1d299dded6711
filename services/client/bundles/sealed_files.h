#pragma once
// A large bound path is too large for the sealed stack of a bundle. So its image is a part of its own,
// encrypted with a key that only the stack has (docs/internals/formats/bundle.md#sealed-parts).

#include <memory>
#include <string>
#include <string_view>

#include "services/client/bundles/packing.h"
#include "services/client/console/console.h"
#include "services/client/engine/engine_client.h"
#include "services/client/stack/deployment.h"
#include "services/shared/bundle/bundle_file.h"

namespace es::client::bundles {

// Returns the part with the image of `source`, and sets its member `sealed`. The part has the name of
// the stack, because the path is secret, too. Errors: kLimit, kNotFound, kIo.
Result<Content> seal_files(const std::string& stack, ProjectPath& source);

// Returns the plain text of such a part. `part` must outlive it. Errors: kInvalid for a wrong key; the
// source fails with kCorrupt.
Result<std::unique_ptr<layers::ByteSource>> open_sealed_files(layers::ByteSource& part,
                                                              std::string_view key);

// Fetches the sealed images of the deploy that the cluster lacks. Errors: those of the bundle
// and of the daemon.
Status fetch_sealed_files(EngineClient& engine, const BundleFile& file, const Deploy& deploy);
// Loads the same images.
Status load_sealed_files(const Console& console, EngineClient& engine, const BundleFile& file,
                         const Deploy& deploy);

}  // namespace es::client::bundles
