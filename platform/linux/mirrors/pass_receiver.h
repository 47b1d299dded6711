#pragma once
// The receiving side of a pass (docs/internals/formats/volume-pass.md). It does not trust the
// sender.

#include "platform/linux/mirrors/mirror_group.h"

namespace es::mirrors {

struct TreeIndex;

struct ReceivedPass {
  CopyTime copied_at;  // newer than that on the disk, if nothing has changed
  uint64_t written_bytes = 0;
  // Only if an export has asked for the pass.
  std::map<VolumeMirrorId, std::shared_ptr<TreeIndex>> owner_indexes = {};
};

// Returns the group that a sender has named, ready for MirrorGroup::log(). An error ends the pass.
using OpenGroup = std::function<Result<MirrorGroup>(const MirrorIds&)>;

// Blocks until the pass has ended, and tells the sender of an error. It calls `created` before it fills a new mirror. Afterwards, all complete mirrors
// are what they were, or all have the new copy. If the volumes must not overwrite them, they get a
// MirrorState::damage. Errors: those of RecordStream, MirrorGroup and `open`; kInvalid; kLimit if the
// disk is too full; kConflict for mirrors with a damage.
Result<ReceivedPass> receive_pass(int socket, NodeId sender, const OpenGroup& open,
                                  const std::function<void()>& created,
                                  const os::Cancellation& cancellation);

}  // namespace es::mirrors
