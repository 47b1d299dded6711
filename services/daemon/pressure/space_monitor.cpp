#include "services/daemon/pressure/space_monitor.h"

#include <algorithm>

#include "core/base/amount.h"
#include "platform/linux/os/block_device.h"
#include "platform/linux/os/disk_space.h"
#include "platform/linux/os/wall_clock.h"

namespace es::daemon {

namespace {

// The polls are close enough for a disk that is written at this rate.
constexpr int64_t kFillBytesPerSecond = 50 << 20;
constexpr int64_t kFillInodesPerSecond = 10'000;
constexpr Duration kMinSpacePollInterval = milliseconds(250);
constexpr Duration kMaxSpacePollInterval = seconds(10);
// A layer that has not changed for this long is not what fills the disk.
constexpr Duration kIdleLayerDelay = minutes(10);

// Returns the member of DirectoryUsage that counts on this disk.
auto scarce_amount(const DiskSpace& disk) {
  return disk.lacks_inodes() ? &DirectoryUsage::inodes : &DirectoryUsage::bytes;
}

}  // namespace

SpaceMonitor::SpaceMonitor(loop::Loop& loop, const loop::Post& post, std::string directory,
                           std::string data_dir, LocalWork& work)
    : directory_(std::move(directory)),
      data_dir_(std::move(data_dir)),
      work_(work),
      timer_(loop, [this] { poll(); }),
      rescan_timer_(loop,
                    [this] {
                      scanned_at_.reset();
                      poll();
                    }),
      jobs_(post, 2) {}

uint64_t SpaceMonitor::device() const { return os::device_of(directory_); }

std::optional<wire::DiskReadings> SpaceMonitor::readings() const {
  const DiskSpace space = os::disk_space(directory_);
  if (space.total_bytes == 0) return std::nullopt;
  const bool is_layer =
      largest_layer_.*scarce_amount(space) > largest_volume_.*scarce_amount(space);
  const DirectoryUsage& holder = is_layer ? largest_layer_ : largest_volume_;
  return wire::DiskReadings{
      .total_bytes = space.total_bytes,
      .available_bytes = space.available_bytes,
      .holder = holder.name.empty() ? "" : (is_layer ? "task " : "volume ") + holder.name,
      .holder_bytes = holder.bytes,
      .writer = {},
      .total_inodes = space.total_inodes,
      .available_inodes = space.available_inodes,
      .holder_inodes = holder.inodes};
}

void SpaceMonitor::poll() {
  const DiskSpace disk = os::disk_space(directory_);
  if (directory_ == data_dir_ && !std::exchange(*is_removing_image_, true)) {
    work_.remove_image(
        disk.room() == Room::kEnough ? images::Reclaim::kSuperseded : images::Reclaim::kUnneeded,
        [this, monitor = std::weak_ptr(is_removing_image_)](const Status& removed) {
          if (monitor.expired()) return;
          *is_removing_image_ = false;
          if (removed.ok()) rescan_timer_.after({});
        });
  }
  const auto has_fallen = [&](int64_t DiskSpace::* left) {
    return !scanned_at_ || disk.*left < *scanned_at_.*left - *scanned_at_.*left / 8;
  };
  if (disk.room() == Room::kEnough) {
    scanned_at_.reset();
    largest_layer_ = largest_volume_ = {};
  } else if (layers_job_ == 0 && (has_fallen(&DiskSpace::available_bytes) ||
                                  has_fallen(&DiskSpace::available_inodes))) {
    scanned_at_ = disk;
    scan_layers();
    scan_volumes();
  }
  Duration next = kMaxSpacePollInterval;
  while (next > kMinSpacePollInterval &&
         disk.room(kFillBytesPerSecond * next.ms() / 1'000,
                   kFillInodesPerSecond * next.ms() / 1'000) == Room::kCritical)
    next = next / 2;
  if (next < kMaxSpacePollInterval && !work_.running().empty())
    timer_.after(std::max(next, kMinSpacePollInterval));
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

// A layer is only worth its task if it alone would take a full disk out of the critical range.
void SpaceMonitor::layers_scanned(Usage layers) {
  largest_layer_ = {};
  const DiskSpace disk = os::disk_space(directory_);
  std::ranges::sort(layers, std::greater(), scarce_amount(disk));
  for (const DirectoryUsage& layer : layers) {
    const std::optional<TaskId> task = TaskId::parse(layer.name);
    if (!task || !work_.find_running(*task)) continue;
    const DiskSpace freed = disk.lacks_inodes() ? DiskSpace{0, 0, disk.total_inodes, layer.inodes}
                                                : DiskSpace{disk.total_bytes, layer.bytes};
    if (!*is_removing_image_ && disk.room() == Room::kCritical && freed.room() != Room::kCritical &&
        os::wall_now() < layer.changed_at + kIdleLayerDelay) {
      rescan_timer_.after(kMaxSpacePollInterval);
      return work_.evict(
          *task, "the disk was almost full, and its writable layer held " +
                     (disk.lacks_inodes() ? std::to_string(layer.inodes) + " files"
                                          : human_size(static_cast<uint64_t>(layer.bytes))));
    }
    if (largest_layer_.name.empty())
      largest_layer_ = {work_.name_of(*task), layer.bytes, {}, layer.inodes};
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
        largest_volume_ =
            volumes.ok() && !volumes->empty()
                ? std::ranges::max(*volumes, {}, scarce_amount(os::disk_space(directory_)))
                : DirectoryUsage();
      });
}

}  // namespace es::daemon
