#include "platform/linux/volumes/disk_probe.h"

#include <fcntl.h>
#include <unistd.h>
#include <cerrno>
#include <tuple>
#include <utility>
#include "platform/linux/os/file.h"

namespace es::volumes {

DiskFault DiskProbe::poll(const std::string& path) {
  if (path.empty() && !is_read_only_ && stalled_since_ == kNever) return DiskFault::kNone;
  if (!path.empty()) path_ = path;
  const Instant now = os::steady_now();
  const os::BlockCounters before = std::exchange(
      counters_, os::read_block_counters(counters_file_).value_or(os::BlockCounters()));
  const bool is_blocked = jobs_.count() > 0;
  const bool has_progress = counters_.completed_writes != before.completed_writes ||
                            (!is_blocked && counters_.completed_reads != before.completed_reads);
  if (!is_blocked && counters_.requests_in_flight == 0)
    stalled_since_ = kNever;
  else if (has_progress || stalled_since_ == kNever)
    stalled_since_ = now;

  // An empty write changes nothing, but fails or blocks as any other would. The flags of the mount
  // do not show every file system that has stopped after an error.
  using Probed = std::pair<bool, std::string>;
  const auto probe = [path = path_](const loop::Job&) -> Result<Probed> {
    const os::FileHandle file(open(path.c_str(), O_WRONLY | O_CLOEXEC));
    const bool is_refused =
        (!file || write(file.get(), "", 0) < 0) && (errno == EROFS || errno == EIO);
    return Probed(is_refused, os::block_counters_file(path));
  };
  if (!is_blocked) {
    jobs_.start<Probed>(probe, [this](const Result<Probed>& probed) {
      if (probed.ok()) std::tie(is_read_only_, counters_file_) = *probed;
    });
  }
  if (is_read_only_) return DiskFault::kReadOnly;
  return stalled_since_ != kNever && now - stalled_since_ >= kHungDiskTimeout ? DiskFault::kHung
                                                                              : DiskFault::kNone;
}

}  // namespace es::volumes
