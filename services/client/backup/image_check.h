#pragma once
// Compares an archive of `image save` with the images that a backup has asked a node for. A worker can
// send anything.

#include <string>
#include <vector>

#include "services/client/backup/stream_check.h"

namespace es::client::backup {

// `digests` are those of configurations or indexes. Errors of the check: kInvalid unless the archive has
// each of them, and all layers of its images.
StreamCheck::Check image_check(std::vector<std::string> digests);

}  // namespace es::client::backup
