#include "platform/linux/layers/layer_limits.h"

#include "platform/linux/os/disk_space.h"

namespace es::layers {

Status SpaceGuard::will_write(uint64_t bytes) {
  unchecked_bytes_ += bytes;
  if (unchecked_bytes_ < kCheckIntervalBytes) return {};
  unchecked_bytes_ = 0;
  for (;;) {
    Status room =
        os::check_room(os::disk_space(file_), limits_->min_free_bytes + kCheckIntervalBytes,
                       kCheckIntervalBytes / kEntryDiskBytes);
    if (room.ok() || !limits_->reclaim_space || !limits_->reclaim_space()) return room;
  }
}

}  // namespace es::layers
