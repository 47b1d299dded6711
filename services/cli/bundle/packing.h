#pragma once
// Makes a bundle from files. Errors of all functions: kInvalid, kNotFound, kIo, kLimit.

#include <string>
#include <vector>

#include "services/cli/bundle/manifest.h"
#include "services/cli/console.h"

namespace es::cli::bundle {

constexpr size_t kMaxProgramBytes = 256 << 20;  // a build with debug information is large
constexpr size_t kMaxStackBytes = 4 << 20;

struct Content {
  Part part;
  std::string path;  // of the file that has its bytes; empty: `bytes` has them
  std::string bytes;
};

// An archive as for `edgeswarm image load`.
Result<Content> pack_images(const std::string& path);
// edgeswarm for any processor.
Result<Content> pack_program(const std::string& path);
// Resolves variables and reads configs now, so that a board needs no other file.
Result<Content> pack_stack(const Console& console, const std::string& name,
                           const std::vector<std::string>& files);

// Replaces the file only when all is written and synced. `manifest`: without its parts.
Status write_bundle(const std::string& path, Manifest manifest,
                    const std::vector<Content>& contents, const crypto::PrivateKey& key);

}  // namespace es::cli::bundle
