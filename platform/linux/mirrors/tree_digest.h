#pragma once
// The digest of a tree proves that a former owner has exactly what its last pass has sent
// (docs/internals/design/volumes.md#damage). It is the key of an index, and a hash of all names,
// attributes and data.

#include <string>

#include "platform/linux/mirrors/tree_index.h"
#include "platform/linux/os/cancellation.h"

namespace es::mirrors {

// Returns kMirrorDigestBytes bytes; none while the index lacks the blocks of a file.
std::string tree_digest(TreeIndex& index);

// Reads the whole tree from its disk, and blocks. Errors: kConflict if it has another digest, or a
// block that cannot be read; those of TreeDiffer::run().
Status check_tree_digest(const std::string& path, const std::string& digest,
                         const os::Cancellation& cancellation);

}  // namespace es::mirrors
