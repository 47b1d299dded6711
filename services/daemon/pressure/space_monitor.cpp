#include "services/daemon/pressure/space_monitor.h"

#include <sys/stat.h>
#include <sys/statvfs.h>

#include <algorithm>

#include "core/base/amount.h"
#include "platform/linux/os/wall_clock.h"

namespace es::daemon {

namespace {

// The polls are close enough for a disk that is written at this rate.
constexpr int64_t kFillBytesPerSecond = 50 << 20;
constexpr Duration kMinSpacePollInterval = milliseconds(250);
constexpr Duration kMaxSpacePollInterval = seconds(10);
// A layer that has not changed for this long is not what fills the disk.
constexpr Duration kIdleLayerDelay = minutes(10);

// A task is ended below this, which is half of what `status` calls low.
int64_t critical_bytes(const wire::DiskReadings& disk) { return disk.low_bytes() / 2; }

}  // namespace

SpaceMonitor::SpaceMonitor(loop::Loop& loop, const loop::Post& post, std::string directory,
                           std::string data_dir, LocalWork& work)
    : directory_(std::move(directory)),
      data_dir_(std::move(data_dir)),
      work_(work),
      timer_(loop, [this] { poll(); }),
      rescan_timer_(loop,
                    [this] {
                      scanned_at_bytes_ = INT64_MAX;
                      poll();
                    }),
      jobs_(post, 2) {}

SpaceMonitor::~SpaceMonitor() {
  for (const uint64_t job : {layers_job_, volumes_job_}) jobs_.cancel(job);
}

uint64_t SpaceMonitor::device() const {
  struct stat info{};
  return stat(directory_.c_str(), &info) == 0 ? info.st_dev : 0;
}

std::optional<wire::DiskReadings> SpaceMonitor::readings() const {
  struct statvfs info{};
  if (statvfs(directory_.c_str(), &info) != 0 || info.f_blocks == 0) return std::nullopt;
  wire::DiskReadings disk;
  disk.total_bytes = static_cast<int64_t>(uint64_t{info.f_blocks} * info.f_frsize);
  disk.available_bytes = static_cast<int64_t>(uint64_t{info.f_bavail} * info.f_frsize);
  const bool is_layer = largest_layer_.bytes > largest_volume_.bytes;
  disk.holder_bytes = std::max(largest_layer_.bytes, largest_volume_.bytes);
  if (disk.holder_bytes > 0)
    disk.holder = is_layer ? "task " + largest_layer_.name : "volume " + largest_volume_.name;
  return disk;
}

void SpaceMonitor::poll() {
  const std::optional<wire::DiskReadings> disk = readings();
  if (!disk) return;
  const int64_t available_bytes = disk->available_bytes;
  if (!disk->is_low()) {
    scanned_at_bytes_ = INT64_MAX;
    largest_layer_ = largest_volume_ = {};
  } else if (available_bytes < scanned_at_bytes_ - scanned_at_bytes_ / 8 && layers_job_ == 0) {
    scanned_at_bytes_ = available_bytes;
    scan_layers();
    scan_volumes();
  }
  const int64_t headroom_bytes = std::max<int64_t>(available_bytes - critical_bytes(*disk), 0);
  const Duration until_critical = milliseconds(headroom_bytes / (kFillBytesPerSecond / 1'000));
  if (until_critical < kMaxSpacePollInterval && !work_.running().empty())
    timer_.after(std::max(until_critical, kMinSpacePollInterval));
}

void SpaceMonitor::scan_layers() {
  layers_job_ = jobs_.start<Usage>(
      [parent = data_dir_ + "/images/mounts", device = device()](const loop::Job& job) {
        return usage_by_directory(parent, "upper", device, job.cancellation());
      },
      [this](const Result<Usage>& layers) {
        layers_job_ = 0;
        layers_scanned(layers.ok() ? *layers : Usage());
      });
}

// A layer is only worth its task if the free space is no longer critical without it.
void SpaceMonitor::layers_scanned(const Usage& layers) {
  largest_layer_ = {};
  const std::optional<wire::DiskReadings> disk = readings();
  for (const DirectoryUsage& layer : layers) {
    const std::optional<TaskId> task = TaskId::parse(layer.name);
    if (!disk || !task || !work_.find_running(*task)) continue;
    if (disk->available_bytes < critical_bytes(*disk) && layer.bytes >= critical_bytes(*disk) &&
        os::wall_now() < layer.changed_at + kIdleLayerDelay) {
      rescan_timer_.after(kMaxSpacePollInterval);
      return work_.evict(*task, "the disk was almost full, and its writable layer held " +
                                    human_size(static_cast<uint64_t>(layer.bytes)));
    }
    if (largest_layer_.bytes == 0) largest_layer_ = {work_.name_of(*task), layer.bytes, {}};
  }
}

void SpaceMonitor::scan_volumes() {
  if (volumes_job_ != 0) return;
  volumes_job_ = jobs_.start<Usage>(
      [parent = data_dir_ + "/volumes", device = device()](const loop::Job& job) {
        return usage_by_directory(parent, "_data", device, job.cancellation());
      },
      [this](const Result<Usage>& volumes) {
        volumes_job_ = 0;
        largest_volume_ = volumes.ok() && !volumes->empty() ? volumes->front() : DirectoryUsage();
      });
}

}  // namespace es::daemon
