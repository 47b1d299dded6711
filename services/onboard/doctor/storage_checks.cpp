#include <fcntl.h>
#include <linux/magic.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>

#include "core/base/text.h"
#include "platform/linux/board/health_conditions.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "services/client/console/human.h"
#include "services/onboard/doctor/checks.h"

namespace es::client {

namespace {

// With fewer free bytes or inodes, even a small image may not fit.
constexpr uint64_t kMinFreeBytes = 100'000'000;
constexpr uint64_t kMinFreeInodes = 1'000;

// Each change of the cluster waits for two syncs. Must stay well above the 2 to 20 ms that a good
// card needs for one.
constexpr int64_t kSlowSyncMs = 100;
constexpr size_t kSyncSamples = 9;  // odd, so that the median is one of them
// Ends the sampling early on a very slow disk. Must exceed kSyncSamples times kSlowSyncMs.
constexpr std::chrono::seconds kSyncSamplingTimeout(3);

// The data directory, or the directory in which the daemon would create it.
std::string existing_directory(std::string path) {
  while (!path.empty() && !os::exists(path)) path.resize(path.rfind('/'));
  return path.empty() ? "/" : path;
}

std::string file_system_error(const std::string& directory, const struct statfs& disk,
                              uint64_t free_bytes) {
  constexpr uint32_t kExfatMagic = 0x2011bab0;
  const auto type = static_cast<uint32_t>(disk.f_type);
  if ((disk.f_flags & ST_RDONLY) != 0)
    return directory + " is read-only; look for errors of the card in `dmesg`, and run fsck";
  if (type == TMPFS_MAGIC || type == RAMFS_MAGIC)
    return directory +
           " is in memory, so this node loses its cluster membership at each boot; "
           "set data-dir to a directory on a disk";
  if (type == MSDOS_SUPER_MAGIC || type == kExfatMagic || type == OVERLAYFS_SUPER_MAGIC ||
      type == NFS_SUPER_MAGIC)
    return "the file system of " + directory + " cannot hold containers; use ext4";
  if (free_bytes >= kMinFreeBytes && (disk.f_files == 0 || disk.f_ffree >= kMinFreeInodes))
    return {};
  return directory + " has room for only " +
         (free_bytes < kMinFreeBytes ? human_size(free_bytes)
                                     : std::to_string(disk.f_ffree) + " more files") +
         "; run `edgeswarm image prune --all`, or use a larger card";
}

// Returns the median time to overwrite one block and sync it, as a commit does.
Result<int64_t> median_sync_latency_us(const std::string& directory) {
  using Clock = std::chrono::steady_clock;
  const os::FileHandle file(open(directory.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600));
  const std::string block(4'096, 'x');
  std::vector<int64_t> times_us;
  for (const auto first = Clock::now();
       times_us.size() < kSyncSamples && Clock::now() < first + kSyncSamplingTimeout;) {
    const auto began = Clock::now();
    if (!file || pwrite(file.get(), block.data(), block.size(), 0) < 0 ||
        fdatasync(file.get()) != 0)
      return os::os_error("cannot write to " + directory);
    const int64_t took_us = (Clock::now() - began) / std::chrono::microseconds(1);
    times_us.insert(std::ranges::upper_bound(times_us, took_us), took_us);
  }
  return times_us[times_us.size() / 2];
}

void check_sync(Report& report, const std::string& directory) {
  if (!report.require_root("sync latency")) return;
  const auto took_us = median_sync_latency_us(directory);
  if (!took_us.ok())
    return report.add_result("sync latency", took_us.error().message + "; check the disk", {});
  const int64_t took_ms = (*took_us + 999) / 1'000;
  const std::string takes = "a write to the disk takes " + std::to_string(took_ms) + " ms";
  report.add_result("sync latency",
                    took_ms > kSlowSyncMs
                        ? takes + ", which delays each change; use a card of class A1 or A2"
                        : "",
                    takes);
}

// The default is a fifth of the memory, which a card needs many seconds to write.
void check_dirty_limit(Report& report) {
  constexpr uint64_t kMaxDirtyBytes = 64 << 20;
  const auto limit =
      leading_number<uint64_t>(os::read_small_file("/proc/sys/vm/dirty_bytes").value_or(""));
  if (limit != 0 && limit <= kMaxDirtyBytes)
    return report.add_result("writeback", {},
                             "at most " + human_size(limit) + " wait to be written");
  const std::string fault =
      "one task that writes much can delay every fsync for many seconds; put vm.dirty_bytes = "
      "16777216 and vm.dirty_background_bytes = 4194304 into a file in /etc/sysctl.d";
  if (report.board.card.kind.empty())
    return report.add_note("writeback", "on a slow disk, " + fault);
  report.add_result("writeback", fault, {});
}

}  // namespace

void check_storage(Report& report) {
  const std::string directory = existing_directory(report.settings.data_dir);
  struct statfs disk{};
  if (statfs(directory.c_str(), &disk) != 0)
    return report.add_result("disk", os::os_error("cannot examine " + directory).message, {});
  const uint64_t free_bytes = disk.f_bavail * static_cast<uint64_t>(disk.f_bsize);
  report.add_result("disk", file_system_error(directory, disk, free_bytes),
                    directory + " has " + human_size(free_bytes) + " free");
  if (const Card& card = report.board.card; !card.kind.empty()) {
    report.add_result(
        "card", board::card_condition(report.board),
        card.kind + " " + card.name +
            (card.wear_percent == 0
                 ? " does not report its wear"
                 : " has used up to " + std::to_string(card.wear_percent) + " % of its life"));
  }
  check_dirty_limit(report);
  if ((disk.f_flags & ST_RDONLY) == 0) check_sync(report, directory);
}

}  // namespace es::client
