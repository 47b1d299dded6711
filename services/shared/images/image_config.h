#pragma once
// Parses an image's configuration (OCI image specification, config.md; Docker's is the same). The
// JSON comes from an archive and is not trusted.

#include <string_view>

#include "core/base/result.h"
#include "core/ports/images.h"

namespace es::images {

// In the configuration of an image that has only the files of a stack. Every node can use it.
constexpr const char* kAnyArchitecture = "any";

// The names of this many layers must fit into the options of one mount
// (platform/linux/layers/overlay.h).
constexpr size_t kMaxLayers = 128;
// These two bound the memory, because the configuration of each image stays in it.
constexpr size_t kMaxConfigBytes = 1 << 20;
constexpr size_t kMaxConfigMembers = 4096;  // for environment, labels and so on, each

// Returns all data but tags and size. The id is the digest of the text. Errors: kInvalid, kLimit.
Result<ports::Image> read_image_config(std::string_view json_text);

// Returns a digest of all that a container gets from the image. Unlike the ID, it stays the same if an
// engine builds the image again from its cache, as Docker 28 does with its containerd store.
std::string content_digest(ports::Image image);

}  // namespace es::images
