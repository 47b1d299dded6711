#include "platform/linux/os/write_pacer.h"

#include <fcntl.h>
#include <unistd.h>

#include <utility>

#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"

namespace es::os {

namespace {

// An ordinary card writes a batch in 0.1 s. Another program's fsync waits behind up to three.
constexpr uint64_t kBatchBytes = 1 << 20;
constexpr size_t kMaxBatchFiles = 32;
// Only syncfs(2) writes inodes and directories to their places. This bounds each call to about 250
// scattered blocks, which take a card half a second.
constexpr uint64_t kMaxMetadataCost = 4'096;

#ifdef ES_CLIENT
// The disk of a laptop needs no pacing.
Status write_back(const std::vector<FileHandle>&, bool) { return {}; }
Status write_back_metadata(int) { return {}; }
#else
// `waits`: for what an earlier call has started; otherwise, it starts the writes.
Status write_back(const std::vector<FileHandle>& files, bool waits) {
  const unsigned flags = waits ? SYNC_FILE_RANGE_WAIT_BEFORE : SYNC_FILE_RANGE_WRITE;
  for (const FileHandle& file : files) {
    if (sync_file_range(file.get(), 0, 0, flags) != 0 && (errno == EIO || errno == ENOSPC))
      return os_error("cannot write");
  }
  return {};
}

Status write_back_metadata(int directory) {
  return syncfs(directory) == 0 ? Status() : os_error("cannot write");
}
#endif

}  // namespace

Status WritePacer::wrote(int file, uint64_t bytes) {
  dirty_.emplace_back(fcntl(file, F_DUPFD_CLOEXEC, 0));
  dirty_bytes_ += bytes;
  if (dirty_bytes_ < kBatchBytes && dirty_.size() < kMaxBatchFiles) return {};
  dirty_bytes_ = 0;
  ES_CHECK(write_back(std::exchange(in_flight_, std::exchange(dirty_, {})), true));
  return write_back(in_flight_, false);
}

Status WritePacer::changed(int directory, Change change) {
  metadata_cost_ += static_cast<uint64_t>(change);
  if (metadata_cost_ < kMaxMetadataCost) return {};
  metadata_cost_ = 0;
  return write_back_metadata(directory);
}

Status WritePacer::write(int file, std::string_view bytes) {
  while (!bytes.empty()) {
    const std::string_view part = bytes.substr(0, kBatchBytes);
    if (!write_all(file, part)) return os_error("cannot write");
    ES_CHECK(wrote(file, part.size()));
    bytes.remove_prefix(part.size());
  }
  return {};
}

}  // namespace es::os
