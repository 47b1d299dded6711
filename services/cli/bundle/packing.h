#pragma once
// Makes a bundle from files. Errors of all functions: kInvalid, kNotFound, kIo, kLimit.

#include <string>
#include <vector>

#include "services/bundle/manifest.h"
#include "services/cli/console.h"

namespace es::cli::bundle {

using namespace es::bundle;

// A stack is held in memory. This must fit one with its configs in base64.
constexpr size_t kMaxStackBytes = 4 << 20;

struct Content {
  Part part;
  std::string path;  // of the file that has its bytes; empty: `bytes` has them
  std::string bytes;
};

// Packs an image archive in a format that `edgeswarm image load` accepts.
Result<Content> pack_images(const std::string& path);
// Packs an edgeswarm executable for any supported architecture.
Result<Content> pack_program(const std::string& path);
// Packs crun. Errors: kInvalid unless `contents` has an edgeswarm for the same architecture.
Result<Content> pack_crun(const std::string& path, const std::vector<Content>& contents);
// Packs the compose files of a stack. Resolves variables and reads configs now, so that a board
// needs no other file. Prints warnings.
Result<Content> pack_stack(const Console& console, const std::string& name,
                           const std::vector<std::string>& files);

// Writes and signs the bundle, and replaces `path` atomically and durably. Adds the parts of
// `contents` to `manifest`.
Status write_bundle(const std::string& path, Manifest manifest,
                    const std::vector<Content>& contents, const crypto::PrivateKey& key);

}  // namespace es::cli::bundle
