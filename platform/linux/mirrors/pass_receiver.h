#pragma once
// The receiving side of a pass (docs/formats/volume-pass.md). It does not trust the sender.

#include "platform/linux/mirrors/mirror_directory.h"
#include "platform/linux/mirrors/tree_index.h"

namespace es::mirrors {

struct ReceivedPass {
  CopyTime copied_at;  // newer than that on the disk, if nothing has changed
  uint64_t written_bytes = 0;
  std::shared_ptr<TreeIndex> owner_index = {};  // only if an export has asked for the pass
};

// Blocks until the pass has ended, and tells the sender of an error. A complete mirror is afterwards
// what it was, or the new copy. Errors: those of RecordStream and MirrorDirectory; kInvalid; kLimit
// if the disk is too full; kConflict if the volume must not overwrite the mirror, with a message
// that follows "the owner's disk".
// `is_recovered`: the last use of the mirror was a pass of this process that has succeeded.
Result<ReceivedPass> receive_pass(int socket, const MirrorDirectory& mirror,
                                  const os::Cancellation& cancellation, bool is_recovered = false);

}  // namespace es::mirrors
