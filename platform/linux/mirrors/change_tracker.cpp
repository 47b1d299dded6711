#include "platform/linux/mirrors/change_tracker.h"

#include <fcntl.h>
#include <linux/fiemap.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include <algorithm>

namespace es::mirrors {

namespace {

constexpr size_t kMappingsPerCall = 256;
constexpr size_t kMaxMappings = 1 << 18;  // of one file: 6 MiB

Status write_back_for_mappings(int file) {
  struct statfs disk{};
  if (fstatfs(file, &disk) != 0 || static_cast<uint32_t>(disk.f_type) != EXT4_SUPER_MAGIC)
    return unsupported("its file system is not ext4");
  int flags = 0;
  if (ioctl(file, FS_IOC_GETFLAGS, &flags) != 0 || (flags & (FS_JOURNAL_DATA_FL | FS_DAX_FL)) != 0)
    return unsupported("a file has the attribute j or x");
  if (sync_file_range(
          file, 0, 0,
          SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER) != 0)
    return os::os_error("cannot write a file back");
  return {};
}

Result<std::vector<Mapping>> read_mappings(int file, Extent range) {
  const uint64_t size = range.end;
  std::vector<uint64_t> buffer((sizeof(fiemap) + kMappingsPerCall * sizeof(fiemap_extent)) / 8);
  auto* const request = reinterpret_cast<fiemap*>(buffer.data());
  std::vector<Mapping> all;
  for (uint64_t at = range.begin; at < size;) {
    std::ranges::fill(buffer, 0);
    request->fm_start = at;
    request->fm_length = size - at;
    request->fm_extent_count = kMappingsPerCall;
    if (ioctl(file, FS_IOC_FIEMAP, request) != 0)
      return os::os_error("cannot find the blocks of a file");
    if (request->fm_mapped_extents == 0) break;
    const auto* const found = reinterpret_cast<const fiemap_extent*>(request + 1);
    for (size_t i = 0; i < request->fm_mapped_extents; ++i) {
      const fiemap_extent& one = found[i];
      const uint64_t begin = std::max<uint64_t>(one.fe_logical, at);
      at = std::max(begin, std::min<uint64_t>(one.fe_logical + one.fe_length, size));
      const bool has_place = (one.fe_flags & ~(FIEMAP_EXTENT_LAST | FIEMAP_EXTENT_MERGED)) == 0;
      if (begin < at && (one.fe_flags & FIEMAP_EXTENT_UNWRITTEN) == 0)
        all.push_back({{begin, at}, has_place ? one.fe_physical + (begin - one.fe_logical) : 0});
    }
    if (all.size() > kMaxMappings) return over_limit("a file has too many fragments");
  }
  return all;
}

// Walks along the mappings of a file.
struct MappingCursor {
  const std::vector<Mapping>& mappings;
  size_t next = 0;

  // Returns the mapping at `position`, or null in a hole. Lowers `end` to where that changes.
  const Mapping* seek(uint64_t position, uint64_t& end) {
    while (next < mappings.size() && mappings[next].range.end <= position) ++next;
    if (next == mappings.size()) return nullptr;
    const Extent range = mappings[next].range;
    end = std::min(end, range.begin > position ? range.begin : range.end);
    return range.begin > position ? nullptr : &mappings[next];
  }
};

std::vector<Extent> whole_blocks(std::vector<Extent> ranges, uint64_t size) {
  std::ranges::sort(ranges, {}, &Extent::begin);
  std::vector<Extent> merged;
  for (const Extent& one : ranges) {
    const Extent range{one.begin / kBlockBytes * kBlockBytes,
                       std::min((one.end + kBlockBytes - 1) / kBlockBytes * kBlockBytes, size)};
    if (!merged.empty() && range.begin <= merged.back().end)
      merged.back().end = std::max(merged.back().end, range.end);
    else if (range.begin < range.end)
      merged.push_back(range);
  }
  return merged;
}

}  // namespace

std::shared_ptr<ChangeTracker> make_change_tracker() { return std::make_shared<ChangeTracker>(); }

bool is_in_place(int file, Extent range, const std::vector<Mapping>& mappings) {
  const std::vector<Mapping> now = read_mappings(file, range).value_or({});
  const auto first = std::ranges::partition_point(
      mappings, [&](const Mapping& one) { return one.range.end <= range.begin; });
  MappingCursor before{mappings, static_cast<size_t>(first - mappings.begin())};
  MappingCursor after{now};
  for (uint64_t at = range.begin, end = 0; at < range.end; at = end) {
    end = range.end;
    const Mapping* const old = before.seek(at, end);
    const Mapping* const present = after.seek(at, end);
    if (old == nullptr || present == nullptr || old->place_of(at) != present->place_of(at))
      return false;
  }
  return true;
}

Status ChangeTracker::open_monitor(int file) {
  struct stat info{};
  if (fstat(file, &info) != 0) return os::os_error("cannot find the disk of a file");
  if (!monitor_ && opened_.ok()) {
    auto monitor = WriteMonitor::open(device_ = info.st_dev);
    if (!monitor.ok()) return opened_ = monitor.error();
    monitor_ = *std::move(monitor);
    round_epoch_ = monitor_->drain();
  }
  return info.st_dev == device_ ? opened_ : unsupported("it is on several disks");
}

// The monitor must run before the file is written back, and is drained after that. Its epoch counts
// only if it has also held while the sets were read.
std::optional<ChangeTracker::Changes> ChangeTracker::examine(int file, uint64_t size,
                                                             const Entry& entry,
                                                             const Layout& layout) {
  if (size < kMinTrackedFileBytes) return std::nullopt;
  // A new monitor would take all that is still in memory for a change, and have it read twice more.
  if (!monitor_) static_cast<void>(write_back_for_mappings(file).ok());
  const Status monitored = open_monitor(file);
  const Status written = write_back_for_mappings(file);
  Result<std::vector<Mapping>> mappings =
      written.ok() ? read_mappings(file, {0, size}) : written.error();
  if (!mappings.ok()) {
    full_read_reason_ = mappings.error().message;
    return std::nullopt;
  }
  Changes changes{*std::move(mappings), {}, monitored.ok() ? monitor_->drain() : 0};
  if (changes.epoch != 0 && changes.epoch == entry.epoch) {
    changes.ranges = changed_ranges(entry, layout, changes.mappings, size);
    changes.is_tracked = monitor_->drain() == changes.epoch;
  }
  if (changes.is_tracked) return changes;
  changes.ranges = {{0, size}};
  if (!monitored.ok())
    full_read_reason_ = monitored.error().message;
  else if (entry.size >= kMinTrackedFileBytes)
    full_read_reason_ = entry.epoch == 0
                            ? "the daemon has restarted, or the disk or the mirror has changed"
                            : "the disk had more writes than could be followed";
  return changes;
}

std::vector<Extent> ChangeTracker::changed_ranges(const Entry& entry, const Layout& layout,
                                                  const std::vector<Mapping>& now,
                                                  uint64_t size) const {
  std::vector<Extent> ranges = layout.unsettled;
  if (const uint64_t end = std::min(size, entry.size); size != entry.size)
    ranges.push_back({end, end + 1});
  MappingCursor before{layout.mappings};
  MappingCursor after{now};
  for (uint64_t at = 0, end = 0; at < size; at = end) {
    end = size;
    const Mapping* const old = before.seek(at, end);
    const Mapping* const present = after.seek(at, end);
    if (old == nullptr && present == nullptr) continue;
    const uint64_t place = present != nullptr ? present->place_of(at) : 0;
    if (place == 0 || old == nullptr || old->place_of(at) != place) {
      ranges.push_back({at, end});
      continue;
    }
    for (const Extent& part : monitor_->written({place, place + (end - at)}))
      ranges.push_back({at + (part.begin - place), at + (part.end - place)});
  }
  return whole_blocks(std::move(ranges), size);
}

// A write with O_DIRECT sets the ctime when it begins, and may end much later. One into a hole or
// into reserved space shows only in new mappings, which are cheap to get while the epoch holds.
bool ChangeTracker::was_written(const Entry& entry, const Layout& layout) const {
  if (entry.epoch == 0) return false;
  uint64_t mapped_bytes = 0;
  for (const Mapping& one : layout.mappings) mapped_bytes += one.range.end - one.range.begin;
  return (mapped_bytes < entry.size && entry.epoch == round_epoch_) ||
         !changed_ranges(entry, layout, layout.mappings, entry.size).empty();
}

void ChangeTracker::begin_round(Duration settling_delay) {
  if (!monitor_) return;
  round_epoch_ = monitor_->drain();
  monitor_->begin_round(settling_delay);
}

void ChangeTracker::end_round() {
  if (monitor_) monitor_->end_round();
}

bool ChangeTracker::has_lost_track() { return monitor_ && monitor_->drain() != round_epoch_; }

void ChangeTracker::forget_writes() {
  if (monitor_) monitor_->forget_writes();
}

std::string ChangeTracker::end_pass(bool has_succeeded) {
  if (monitor_) monitor_->end_pass(has_succeeded);
  opened_ = {};
  return std::exchange(full_read_reason_, {});
}

}  // namespace es::mirrors
