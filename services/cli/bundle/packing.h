#pragma once
// Makes a bundle from files. Errors of all functions: kInvalid, kNotFound, kIo, kLimit.

#include <string>
#include <vector>

#include "services/cli/bundle/manifest.h"
#include "services/cli/console.h"

namespace es::cli::bundle {

// Programs and stacks are held in memory. The first limit must fit a build with debug information,
// the second a stack with its configs in base64.
constexpr size_t kMaxProgramBytes = 256 << 20;
constexpr size_t kMaxStackBytes = 4 << 20;

struct Content {
  Part part;
  std::string path;  // of the file that has its bytes; empty: `bytes` has them
  std::string bytes;
};

// Returns the time of the commit that an edgeswarm executable was built from; nothing for any other
// bytes.
std::optional<WallTime> commit_time_of(std::string_view program);

// Packs an image archive in a format that `edgeswarm image load` accepts.
Result<Content> pack_images(const std::string& path);
// Packs an edgeswarm executable for any supported architecture.
Result<Content> pack_program(const std::string& path);
// Packs the compose files of a stack. Resolves variables and reads configs now, so that a board
// needs no other file. Prints warnings.
Result<Content> pack_stack(const Console& console, const std::string& name,
                           const std::vector<std::string>& files);

// Writes and signs the bundle, and replaces `path` atomically and durably. Adds the parts of
// `contents` to `manifest`.
Status write_bundle(const std::string& path, Manifest manifest,
                    const std::vector<Content>& contents, const crypto::PrivateKey& key);

}  // namespace es::cli::bundle
