#pragma once
// Unpacks a tar archive for `cp`, into a running container or out of it. Unlike unpack_layer(), it
// changes files only through descriptors: a container may replace any name at any moment.

#include <functional>
#include <string>

#include "platform/linux/layers/tar_reader.h"
#include "platform/linux/os/open_inside.h"

namespace es::layers {

// May change an entry before it is extracted.
using AdaptEntry = std::function<void(TarEntry&)>;

// `directory`: a path below the open directory `root`. Never replaces a directory with a file, or
// the reverse. What it has written before an error stays. Links that are followed stay below
// `root`. Refuse them outside a container: an earlier archive may have created one that leads to
// other files there. Errors: kInvalid, kIo.
Status extract_tree(ByteSource& archive, int root, const std::string& directory, os::Links links,
                    const AdaptEntry& adapt = {});

}  // namespace es::layers
