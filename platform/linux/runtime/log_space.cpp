#include "platform/linux/runtime/log_space.h"

#include <sys/stat.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "platform/linux/os/remove_tree.h"
#include "platform/linux/runtime/task_directory.h"

namespace es::runtime {

namespace {

// The logs of this many tasks take at most half of the file system (docs/formats/shim.md).
constexpr uint64_t kLogBudgetTasks = 64;
constexpr uint64_t kMinSegmentBytes = 16 << 10;  // the shim refuses less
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

uint32_t requested_segment_bytes(const RuntimeOptions& options, int64_t log_bytes) {
  const int64_t share = std::max<int64_t>(log_bytes / options.log_segments, kMinSegmentBytes);
  return static_cast<uint32_t>(std::min<int64_t>(share, options.log_segment_bytes));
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
    if (!os::remove_tree(path).ok() || has_free_space(logs_directory)) return;
  }
}

}  // namespace es::runtime
