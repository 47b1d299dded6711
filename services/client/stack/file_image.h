#pragma once
// A large file or directory of a stack travels as an image with one layer, so that it stays out of
// the cluster's state, and only what has changed is sent
// (docs/internals/design/releases.md#project-files).

#include <memory>
#include <string>

#include "platform/linux/layers/byte_source.h"
#include "services/client/stack/project_path.h"

namespace es::client {

// Returns the name without a tag of all images of a bind source such as "./data".
std::string file_image_repository(const std::string& stack, const std::string& relative_path);

// Returns an archive for `image load`, with the name in ProjectPath::image. It reads the files once
// at once, and again while it is read. Errors: kLimit, kNotFound, kIo.
Result<std::unique_ptr<layers::ByteSource>> open_file_image(const ProjectPath& source);

}  // namespace es::client
