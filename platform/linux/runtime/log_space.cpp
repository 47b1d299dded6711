#include "platform/linux/runtime/log_space.h"

#include <sys/stat.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <utility>

#include "platform/linux/runtime/log_files.h"
#include "platform/linux/runtime/task_directory.h"

namespace es::runtime {

namespace {

// The logs of this many tasks take at most half of the file system
// (docs/internals/formats/shim.md).
constexpr uint64_t kLogBudgetTasks = 64;
constexpr uint64_t kMinSegmentBytes = 16 << 10;  // the shim refuses less
constexpr int64_t kMaxSegmentBytes = 1 << 30;    // and more
constexpr int64_t kMaxSegments = 16;
// With this much free space no logs are pruned, however large the file system is. Must be well
// above kMaxLogBytes, the log of the task that is about to start.
constexpr uint64_t kMinFreeBytes = 32 << 20;

bool has_free_space(const std::string& directory) {
  struct statvfs info{};
  if (statvfs(directory.c_str(), &info) != 0) return true;
  return info.f_bavail >= info.f_blocks / 4 ||
         uint64_t{info.f_bavail} * info.f_frsize >= kMinFreeBytes;
}

}  // namespace

uint32_t fitting_segment_bytes(const std::string& logs_directory, uint32_t segments,
                               uint32_t max_bytes) {
  struct statvfs info{};
  if (statvfs(logs_directory.c_str(), &info) != 0) return max_bytes;
  const uint64_t share = uint64_t{info.f_blocks} * info.f_frsize / 2 / kLogBudgetTasks / segments;
  return static_cast<uint32_t>(std::min<uint64_t>(max_bytes, std::max(share, kMinSegmentBytes)));
}

std::vector<std::string> log_arguments(const RuntimeOptions& options,
                                       const ports::ContainerConfig& config,
                                       const std::string& directory) {
  const bool is_on_disk = config.log_storage == LogStorage::kDisk;
  // With one file, each rotation would leave the log empty.
  const int64_t segments =
      is_on_disk ? std::clamp<int64_t>(config.log_files, 2, kMaxSegments) : kLogSegments;
  const int64_t bytes =
      std::clamp<int64_t>(config.log_bytes / segments, kMinSegmentBytes,
                          is_on_disk ? kMaxSegmentBytes : options.log_segment_bytes);
  std::vector<std::string> arguments = {
      "--segment-bytes=" + std::to_string(bytes),
      "--segments=" + std::to_string(config.log_bytes == 0 ? 0 : segments)};
  // A power cut may have brought back files that the shim had removed.
  const std::vector<uint64_t> starts = segment_starts(directory);
  const size_t kept = std::min(starts.size(), static_cast<size_t>(kMaxSegments));
  for (size_t i = starts.size() - kept; i < starts.size(); ++i)
    arguments.push_back("--old-segment=" + std::to_string(starts[i]));
  if (config.log_storage == LogStorage::kJournal) {  // Docker's fields
    const std::string id = config.task.to_string();
    const std::string tag = id.substr(0, 12);
    arguments.push_back("--journal=CONTAINER_ID=" + tag + "\nCONTAINER_ID_FULL=" + id +
                        "\nCONTAINER_NAME=" + config.name + "\nCONTAINER_TAG=" + tag +
                        "\nSYSLOG_IDENTIFIER=" + tag + "\n");
  }
  return arguments;
}

void prune_logs(const std::string& logs_directory, const std::function<bool(TaskId)>& is_running) {
  if (has_free_space(logs_directory)) return;
  std::vector<std::pair<time_t, std::string>> ended;  // by the time of the last new file
  for (const TaskId task : tasks_in(logs_directory)) {
    const std::string path = logs_directory + "/" + task.to_string();
    struct stat info{};
    if (!is_running(task) && stat(path.c_str(), &info) == 0)
      ended.emplace_back(info.st_mtime, path);
  }
  std::sort(ended.begin(), ended.end());
  for (const auto& [time, path] : ended) {
    if (!discard_log(path).ok() || has_free_space(logs_directory)) return;
  }
}

}  // namespace es::runtime
