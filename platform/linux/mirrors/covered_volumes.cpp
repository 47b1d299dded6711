#include "platform/linux/mirrors/covered_volumes.h"

#include <algorithm>

#include "core/model/host_path.h"
#include "platform/linux/os/file.h"

namespace es::mirrors {

bool is_covered(const std::string& volume, const std::string& data_path,
                const std::vector<os::MountEntry>& host,
                const std::vector<os::MountEntry>& container) {
  const auto without_root = [](const std::string& path) { return path == "/" ? "" : path; };
  // Each mount above the path is a place where a task may have found the volume. The last one is visible.
  struct Place {
    uint64_t device = 0;
    std::string path;
  };
  std::vector<Place> places;
  for (const os::MountEntry& mount : host) {
    if (const std::string point = without_root(mount.mount_point); is_within(data_path, point))
      places.push_back({mount.device, without_root(mount.root) + data_path.substr(point.size())});
  }
  const auto has = [&](const Place& place) {
    return std::ranges::any_of(container, [&](const os::MountEntry& one) {
      return one.device == place.device && is_within(one.root, place.path);
    });
  };
  if (places.empty() || has(places.back())) return false;
  // The host no longer lists a disk that was unmounted lazily, so the name counts, too.
  return std::ranges::any_of(places, has) ||
         std::ranges::any_of(container, [&](const os::MountEntry& one) {
           return one.device != places.back().device &&
                  (one.root + "/").contains("/" + volume + "/_data/");
         });
}

Status check_not_covered(const loop::Job& job, const std::weak_ptr<volumes::Freezer>& freezer,
                         const std::string& volume, const std::string& data_path) {
  using Processes = std::vector<int>;
  ES_TRY(const Processes processes, job.call<Processes>([freezer, volume](const auto& done) {
    const auto alive = freezer.lock();
    done(alive ? alive->processes_with(volume) : Processes());
  }));
  if (processes.empty()) return {};
  const std::string path = os::resolved_path(data_path);
  const std::vector<os::MountEntry> host = os::parse_mountinfo(os::read_mountinfo());
  for (const int process : processes) {
    if (is_covered(volume, path, host,
                   os::parse_mountinfo(os::read_mountinfo(std::to_string(process)))))
      return unavailable("a mount hides the directory of " + volume +
                         " that its tasks use; undo that mount, or restart the tasks");
  }
  return {};
}

}  // namespace es::mirrors
