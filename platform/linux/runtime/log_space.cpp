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

constexpr uint64_t kLoggingTasks = 64;
constexpr uint64_t kMinSegmentBytes = 16 << 10;
constexpr uint64_t kFreeBytesEnough = 32 << 20;

bool has_room(const std::string& directory) {
  struct statvfs facts{};
  if (statvfs(directory.c_str(), &facts) != 0) return true;
  return facts.f_bavail >= facts.f_blocks / 4 ||
         uint64_t{facts.f_bavail} * facts.f_frsize >= kFreeBytesEnough;
}

}  // namespace

uint32_t fitting_segment_bytes(const std::string& logs_directory, uint32_t segments,
                               uint32_t most_bytes) {
  struct statvfs facts{};
  if (statvfs(logs_directory.c_str(), &facts) != 0) return most_bytes;
  const uint64_t share = uint64_t{facts.f_blocks} * facts.f_frsize / 2 / kLoggingTasks / segments;
  return static_cast<uint32_t>(std::min<uint64_t>(most_bytes, std::max(share, kMinSegmentBytes)));
}

uint32_t wanted_segment_bytes(const RuntimeOptions& options, int64_t log_bytes) {
  const int64_t share = std::max<int64_t>(log_bytes / options.log_segments, kMinSegmentBytes);
  return static_cast<uint32_t>(std::min<int64_t>(share, options.log_segment_bytes));
}

void make_room_for_logs(const std::string& logs_directory,
                        const std::function<bool(TaskId)>& is_running) {
  if (has_room(logs_directory)) return;
  std::vector<std::pair<time_t, std::string>> ended;  // by the time of the last new file
  for (const TaskId task : tasks_in(logs_directory)) {
    const std::string path = logs_directory + "/" + task.to_string();
    struct stat facts{};
    if (!is_running(task) && stat(path.c_str(), &facts) == 0)
      ended.emplace_back(facts.st_mtime, path);
  }
  std::sort(ended.begin(), ended.end());
  for (const auto& [time, path] : ended) {
    if (!os::remove_tree(path).ok() || has_room(logs_directory)) return;
  }
}

}  // namespace es::runtime
