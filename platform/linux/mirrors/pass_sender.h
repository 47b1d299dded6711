#pragma once
// The sending side of a pass (docs/formats/volume-pass.md). It does not trust the receiver.

#include <functional>

#include "platform/linux/mirrors/mirror_directory.h"
#include "platform/linux/mirrors/rounds.h"

namespace es::mirrors {

struct PassSource {
  std::string data_path;
  // Called before the first round and before the commit. An error ends the pass.
  std::function<Result<Origin>()> origin;
  Writers& writers;
  TreeIndex& index;  // from the previous pass to this mirror, or new
  Duration settling_delay = kSettlingDelay;
  Duration comparison_time = {};  // these two as in ports::MirrorPass
  uint64_t comparison = 0;
};

struct SentPass {
  Instant copied_at;
  uint64_t sent_bytes = 0;
  std::string full_read_reason = {};
  // Set if a comparison has ended: what it has found, and this pass has repaired; empty: nothing.
  std::optional<std::string> difference = {};
};

// Blocks until the receiver has committed. After an error, the index is as the mirror is, if that is
// known. Errors: those of run_rounds() and RecordStream; kConflict
// with the receiver's reason.
Result<SentPass> send_pass(int socket, const PassSource& source,
                           const os::Cancellation& cancellation);

}  // namespace es::mirrors
