#pragma once
// Unpacks a tar archive into a running container. Unlike unpack_layer(), it follows the links that are there, inside the
// container, and changes files only through descriptors: the container may replace any name at any moment.

#include <functional>
#include <string>

#include "platform/linux/images/tar_reader.h"

namespace es::images {

using AdaptEntry = std::function<void(TarEntry&)>;

// `folder`: a path below the open folder `root`. Never replaces a directory with a file, or the reverse. What it has
// written before an error stays. Errors: kInvalid, kIo.
Status extract_tree(ByteSource& archive, int root, const std::string& folder,
                    const AdaptEntry& adapt = {});

}  // namespace es::images
