#include "platform/linux/mirrors/write_monitor.h"

#include <fcntl.h>
#include <linux/perf_event.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <cstring>

#include "platform/linux/os/file.h"

namespace es::mirrors {

namespace {

constexpr uint64_t kSectorBytes = 512;
constexpr uint64_t kTrackedBlockBytes = 4'096;
// For 1,800 requests, which take a card seconds.
constexpr size_t kRingBytes = 128 << 10;
constexpr size_t kMaxEventBytes = 256;
// 2 MiB for each set, and enough for writes all over a card of 64 GB.
constexpr size_t kMaxBlockGroups = 4'096;

uint64_t number_at(const std::string& text, size_t position = 0) {
  return position >= text.size() ? 0 : std::strtoull(text.c_str() + position, nullptr, 10);
}

// Mounts a tracefs that nobody else sees, because many systems have none.
Result<std::string> read_tracepoint_format() {
  constexpr int kCloseOnExec = 1;  // FSOPEN_CLOEXEC and FSMOUNT_CLOEXEC
  constexpr int kCreate = 6;       // FSCONFIG_CMD_CREATE
  const os::FileHandle context(static_cast<int>(syscall(SYS_fsopen, "tracefs", kCloseOnExec)));
  syscall(SYS_fsconfig, context.get(), kCreate, nullptr, nullptr, 0);
  const os::FileHandle root(static_cast<int>(syscall(SYS_fsmount, context.get(), kCloseOnExec, 0)));
  const os::FileHandle file(
      openat(root.get(), "events/block/block_rq_complete/format", O_RDONLY | O_CLOEXEC));
  if (!file) return unsupported("the kernel offers no tracepoints of block devices");
  return os::read_rest(file.get(), "the tracepoint", os::kSmallFileBytes);
}

// Returns 0 unless the format has the field with this size.
size_t field_offset(const std::string& format, const std::string& name, uint64_t size) {
  const std::string prefix = " " + name + ";\toffset:";
  const size_t at = format.find(prefix);
  if (at == format.npos || number_at(format, format.find("size:", at) + 5) != size) return 0;
  return static_cast<size_t>(number_at(format, at + prefix.size()));
}

}  // namespace

Result<std::unique_ptr<WriteMonitor>> WriteMonitor::open(uint64_t device) {
  const std::string partition =
      "/sys/dev/block/" + std::to_string(major(device)) + ":" + std::to_string(minor(device));
  const auto text = [](const std::string& path) { return os::read_small_file(path).value_or(""); };
  const std::string disk = partition + (os::exists(partition + "/partition") ? "/.." : "");
  // Device mapper and RAID pass writes on without requests of their own.
  if (!os::exists(disk + "/mq") || os::exists(disk + "/dm"))
    return unsupported("its file system is not directly on a disk or partition");
  const std::string link = os::link_target(AT_FDCWD, partition);
  if (text("/proc/fs/ext4" + link.substr(link.rfind('/')) + "/options").find("data=journal") !=
      std::string::npos)
    return unsupported("its file system is mounted with data=journal");

  std::unique_ptr<WriteMonitor> monitor(new WriteMonitor());
  monitor->sectors_.begin = number_at(text(partition + "/start"));
  monitor->sectors_.end = monitor->sectors_.begin + number_at(text(partition + "/size"));
  ES_TRY(const std::string format, read_tracepoint_format());
  monitor->sector_offset_ = field_offset(format, "sector", 8);
  monitor->count_offset_ = field_offset(format, "nr_sector", 4);
  if (monitor->sector_offset_ == 0 || monitor->count_offset_ == 0 || monitor->sectors_.end == 0 ||
      std::max(monitor->sector_offset_, monitor->count_offset_) > kMaxEventBytes / 2)
    return unsupported("the kernel's tracepoint has an unknown format");
  const std::string numbers = text(disk + "/dev");  // the kernel's own dev_t has 20 bits of minor
  ES_CHECK(monitor->open_rings(
      number_at(format, format.find("ID: ") + 4),
      static_cast<uint32_t>(number_at(numbers) << 20 | number_at(numbers, numbers.find(':') + 1))));
  ES_TRY(monitor->stop_, os::socket_pair());
  // Without its thread, the rings would overflow, which drain() notices.
  const auto work = [self = monitor.get()](const loop::Job&) { return self->run(), Status(); };
  monitor->thread_.start(work, [](const Status&) {});
  return monitor;
}

Status WriteMonitor::open_rings(uint64_t id, uint32_t disk) {
  perf_event_attr settings{};
  settings.type = PERF_TYPE_TRACEPOINT;
  settings.size = sizeof settings;
  settings.config = id;
  settings.sample_period = 1;
  settings.sample_type = PERF_SAMPLE_READ | PERF_SAMPLE_RAW;
  settings.watermark = 1;
  settings.wakeup_watermark = kRingBytes / 8;
  // A discard hits only free blocks, and fstrim would fill the sets.
  const std::string filter = "dev == " + std::to_string(disk) +
                             " && nr_sector > 0 && !(rwbs ~ \"R*\") && !(rwbs ~ \"D*\")";
  mapped_bytes_ = kRingBytes + static_cast<size_t>(sysconf(_SC_PAGESIZE));
  for (long cpu = 0; cpu < sysconf(_SC_NPROCESSORS_CONF); ++cpu) {
    os::FileHandle event(static_cast<int>(
        syscall(SYS_perf_event_open, &settings, -1, cpu, -1, PERF_FLAG_FD_CLOEXEC)));
    if (!event && errno == ENODEV) continue;  // it is offline
    if (!event || ioctl(event.get(), PERF_EVENT_IOC_SET_FILTER, filter.c_str()) != 0)
      return os::os_error("cannot open the kernel's tracepoint");
    void* const memory =
        mmap(nullptr, mapped_bytes_, PROT_READ | PROT_WRITE, MAP_SHARED, event.get(), 0);
    if (memory == MAP_FAILED) return os::os_error("cannot map the kernel's tracepoint");
    rings_.push_back({std::move(event), memory});
  }
  return {};
}

WriteMonitor::~WriteMonitor() {
  shutdown(stop_.far.get(), SHUT_WR);
  thread_.wait_until_idle();
  for (const Ring& ring : rings_) munmap(ring.memory, mapped_bytes_);
}

void WriteMonitor::run() {
  std::vector<pollfd> files{{stop_.near.get(), POLLIN, 0}};
  for (const Ring& ring : rings_) files.push_back({ring.event.get(), POLLIN, 0});
  while (files[0].revents == 0 && (poll(files.data(), files.size(), -1) > 0 || errno == EINTR)) {
    const std::lock_guard lock(mutex_);
    for (Ring& ring : rings_) drain_ring(ring);
  }
}

uint64_t WriteMonitor::drain() {
  const bool has_all_processors = sysconf(_SC_NPROCESSORS_ONLN) == std::ssize(rings_);
  const std::lock_guard lock(mutex_);
  for (Ring& ring : rings_) drain_counted_events(ring);
  if (!has_all_processors) lose_track();
  return epoch_;
}

// A kernel may count an event, and write neither a sample nor a report of its loss. The next sample
// would show the gap, but there may be none.
void WriteMonitor::drain_counted_events(Ring& ring) {
  constexpr int kSampleDelayMs = 1;
  uint64_t counted = 0;
  if (read(ring.event.get(), &counted, sizeof counted) <= 0) lose_track();
  drain_ring(ring);
  if (ring.event_count >= counted) return;
  poll(nullptr, 0, kSampleDelayMs);  // another processor may be writing the sample
  drain_ring(ring);
  if (ring.event_count >= counted) return;
  ring.event_count = counted;
  lose_track();
}

// The kernel reports a loss only with the next event, so a ring that is nearly full counts as one.
void WriteMonitor::drain_ring(Ring& ring) {
  auto* const page = static_cast<perf_event_mmap_page*>(ring.memory);
  const char* const data = static_cast<const char*>(ring.memory) + mapped_bytes_ - kRingBytes;
  const uint64_t head = __atomic_load_n(&page->data_head, __ATOMIC_ACQUIRE);
  const uint64_t first = page->data_tail;
  for (uint64_t tail = first; tail != head;) {
    char event[kMaxEventBytes];
    const size_t at = static_cast<size_t>(tail % kRingBytes);
    const size_t before_wrap = std::min(sizeof event, kRingBytes - at);
    std::memcpy(event, data + at, before_wrap);
    std::memcpy(event + before_wrap, data, sizeof event - before_wrap);
    perf_event_header header{};
    std::memcpy(&header, event, sizeof header);
    if (header.type != PERF_RECORD_SAMPLE || header.size == 0 || header.size > head - tail) {
      lose_track();
      break;
    }
    uint64_t counted = 0;
    std::memcpy(&counted, event + sizeof header, sizeof counted);
    if (counted > ring.event_count + 1) lose_track();
    ring.event_count = std::max(ring.event_count, counted);
    const char* const raw = event + sizeof header + sizeof counted + sizeof(uint32_t);
    uint64_t sector = 0;
    uint32_t count = 0;
    std::memcpy(&sector, raw + sector_offset_, sizeof sector);
    std::memcpy(&count, raw + count_offset_, sizeof count);
    add(sector, count);
    tail += header.size;
  }
  __atomic_store_n(&page->data_tail, head, __ATOMIC_SEQ_CST);
  if (__atomic_load_n(&page->data_head, __ATOMIC_SEQ_CST) - first + 2 * kMaxEventBytes > kRingBytes)
    lose_track();
}

void WriteMonitor::add(uint64_t sector, uint32_t count) {
  const uint64_t begin = std::max(sector, sectors_.begin);
  const uint64_t end = std::min(sector + count, sectors_.end);
  if (begin >= end) return;
  const auto block_of = [&](uint64_t one) {
    return (one - sectors_.begin) * kSectorBytes / kTrackedBlockBytes;
  };
  for (uint64_t block = block_of(begin); block <= block_of(end - 1); ++block) {
    current_[block / kGroupBlocks].set(block % kGroupBlocks);
    if (current_.size() > kMaxBlockGroups) return lose_track();
  }
}

void WriteMonitor::forget_writes() {
  const std::lock_guard lock(mutex_);
  lose_track();
}

void WriteMonitor::lose_track() {
  ++epoch_;
  for (BlockSet* set : {&current_, &sealed_, &earlier_, &uncommitted_}) set->clear();
}

std::vector<Extent> WriteMonitor::written(Extent range) const {
  const uint64_t first = range.begin / kTrackedBlockBytes;
  const uint64_t end = (range.end + kTrackedBlockBytes - 1) / kTrackedBlockBytes;
  std::vector<Extent> parts;
  const std::lock_guard lock(mutex_);
  for (const BlockSet* set : {&earlier_, &sealed_, &current_}) {
    for (auto group = set->lower_bound(first / kGroupBlocks);
         group != set->end() && group->first * kGroupBlocks < end; ++group) {
      const uint64_t base = group->first * kGroupBlocks;
      for (uint64_t block = std::max(first, base); block < std::min(end, base + kGroupBlocks);
           ++block) {
        if (!group->second[block - base]) continue;
        const Extent part{std::max(block * kTrackedBlockBytes, range.begin),
                          std::min((block + 1) * kTrackedBlockBytes, range.end)};
        if (!parts.empty() && parts.back().end == part.begin)
          parts.back().end = part.end;
        else
          parts.push_back(part);
      }
    }
  }
  return parts;
}

void WriteMonitor::move_blocks(BlockSet& from, BlockSet& to) {
  const std::lock_guard lock(mutex_);
  for (const auto& [group, blocks] : from) to[group] |= blocks;
  from.clear();
  if (to.size() > kMaxBlockGroups) lose_track();
}

void WriteMonitor::begin_round(Duration delay) {
  if (os::steady_now() < sealed_at_ + delay) return;
  move_blocks(sealed_, earlier_);
  move_blocks(current_, sealed_);
  sealed_at_ = os::steady_now();
}

void WriteMonitor::end_round() { move_blocks(earlier_, uncommitted_); }

void WriteMonitor::end_pass(bool has_succeeded) {
  BlockSet forgotten;
  move_blocks(uncommitted_, has_succeeded ? forgotten : earlier_);
}

}  // namespace es::mirrors
