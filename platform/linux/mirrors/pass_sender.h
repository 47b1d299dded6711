#pragma once
// The sending side of a pass (docs/internals/formats/volume-pass.md). It does not trust the
// receiver.

#include <functional>

#include "core/model/volume_mirror.h"
#include "platform/linux/mirrors/damage.h"
#include "platform/linux/mirrors/mirror_directory.h"
#include "platform/linux/mirrors/rounds.h"

namespace es::mirrors {

struct PassSource {
  std::string data_path;
  // Called before the first round and before the commit. An error ends the pass.
  std::function<Result<Origin>()> origin;

  TreeIndex& index;  // from the previous pass to this mirror, or new
  Duration settling_delay = kSettlingDelay;
  Duration comparison_time = {};  // these two as in ports::MirrorPass
  uint64_t comparison = 0;
  VolumeMirrorId mirror = {};
  std::string directory = {};  // of the volume, for its stamp; empty: it has none
  std::shared_ptr<const BootDirectories> at_boot = {};
  bool sends_index = false;  // for an export
  bool is_move = false;      // the copy takes the place of the volume, so no file may be assumed
};

struct SentPass {
  Instant copied_at;
  uint64_t sent_bytes = 0;  // for all volumes
  std::string full_read_reason = {};
  // Set if a comparison has ended: what it has found; empty: nothing.
  std::optional<std::string> difference = {};
  bool is_of_owner = false;  // as in PassFindings
};

// Blocks until the receiver has committed the data of one instant for all sources. After an error,
// each index is as its mirror is, if that is known. Errors: those of run_rounds() and RecordStream;
// kConflict with the receiver's reason.
Result<std::vector<SentPass>> send_pass(int socket, const std::vector<PassSource>& sources,
                                        Writers& writers, const os::Cancellation& cancellation);

}  // namespace es::mirrors
