#pragma once
// WritePacer: passes a bulk write on to the disk while it is made. Otherwise, it would pile up in
// the page cache, and the final sync would fill the queue of an SD card for many seconds, in which
// no other program's fsync returns. Pacing makes nothing durable: the caller still syncs at the end.

#include <cstdint>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/os/file_handle.h"

namespace es::os {

// Both functions may block until the disk has caught up, so never use them on the event loop.
// Errors: kIo if the disk has refused an earlier write.
class WritePacer {
 public:
  // What a change costs the disk, in blocks of metadata per kMaxMetadataCost.
  enum class Change : uint8_t { kRemoval = 1, kFile = 4, kDirectory = 16 };

  // Call this after `bytes` were written to `file`. The file may be closed afterwards.
  Status wrote(int file, uint64_t bytes);
  // Call this for each entry that is created or removed. `directory`: any one on that file system,
  // not opened with O_PATH.
  Status changed(int directory, Change change);

  // Writes all of `bytes` at the file's position, and paces them.
  Status write(int file, std::string_view bytes);

 private:
  std::vector<FileHandle> dirty_;      // the files of the batch that is being collected
  std::vector<FileHandle> in_flight_;  // the files of the batch that the disk is writing
  uint64_t dirty_bytes_ = 0;
  uint64_t metadata_cost_ = 0;
};

}  // namespace es::os
