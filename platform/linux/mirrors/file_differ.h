#pragma once
// Finds the changes that turn the copy of one regular file into the file as it is now. It blocks.

#include "platform/linux/mirrors/record.h"
#include "platform/linux/mirrors/tree_index.h"
#include "platform/linux/os/cancellation.h"

namespace es::mirrors {

struct RoundResult {
  bool has_changes = false;
  bool is_whole = true;  // no file vanished or shrank while it was read
  Duration paused = {};  // to leave the disk to the tasks
};

// What the files of one round share.
struct DiffRound {
  TreeIndex& index;
  const RecordSink& sink;  // empty: the round only fills the index
  const os::Cancellation& cancellation;
  bool is_last = false;
  Instant deadline = kNever;
  RoundResult result = {};
  uint64_t read_bytes = 0;
  std::string buffer = {};

  Status emit(Record record);
  Status check_time() const;
};

struct DiffedFile {
  const std::string& path;
  int descriptor = -1;
  uint64_t size = 0;
  bool is_at_rest = false;  // by its times, it is as in the copy
  bool is_trusted = false;  // any change from now on gives it another ctime than its entry has
};

// Emits the changes, and puts the blocks into the index. The caller must put `entry` there afterwards,
// also after an error. Errors: kIo; kLimit; kTimeout; kPrecondition if cancelled; those of the sink.
Status update_content(DiffRound& round, const DiffedFile& file, Entry& entry);

}  // namespace es::mirrors
