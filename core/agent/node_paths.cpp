#include "core/agent/node_paths.h"

#include <algorithm>
#include <utility>

namespace es::agent {

void NodePaths::set_requested(std::vector<std::string> paths, std::vector<std::string> bound) {
  if (std::exchange(requested_, std::move(paths)) != requested_) rescan();
  if (std::exchange(bound_, std::move(bound)) != bound_) rescan();
}

bool NodePaths::set_scan(Instant now, HostPaths found) {
  if (std::ranges::count(found, HostPathKind::kMissing, &HostPath::kind) > 0)
    due_ = earlier(due_, now + kMissingPathInterval);
  return std::exchange(found_, std::move(found)) != found_;
}

Instant NodePaths::advance(Instant now, const std::map<TaskId, LocalTask>& tasks,
                           std::vector<Effect>& effects) {
  const auto has_new_source = [this](const auto& one) {
    return std::ranges::any_of(one.second.bind_sources, [this](const BindSource& source) {
      return !watched_.contains(source.path);
    });
  };
  if (now < due_ && std::ranges::none_of(tasks, has_new_source)) return due_;
  watched_ = {requested_.begin(), requested_.end()};
  watched_.insert(bound_.begin(), bound_.end());
  for (const auto& [id, local] : tasks) {
    for (const BindSource& source : local.bind_sources) watched_.insert(source.path);
  }
  effects.emplace_back(ScanPaths{{watched_.begin(), watched_.end()}});
  return due_ = kNever;
}

bool NodePaths::had_data(const LocalTask& local, const BindSource& source) const {
  const bool has_run = !local.status.container.container_id.empty();
  return std::ranges::count(bound_, source.path) > 0 ||
         (has_run && source.is_written && local.task.slot != 0 &&
          !has_shared_binds(*local.task.spec));
}

const BindSource* NodePaths::lost_source(const LocalTask& local) const {
  for (const BindSource& source : local.bind_sources) {
    const HostPath* const found = find_path(found_, source.path);
    if (found == nullptr || found->kind != HostPathKind::kMissing) continue;
    if (is_created_again(*local.task.spec, found)) continue;
    if (had_data(local, source) || (found->lacks_disk && source.is_written)) return &source;
  }
  return nullptr;
}

bool NodePaths::ties(const LocalTask& local) const {
  return !has_shared_binds(*local.task.spec) &&
         std::ranges::any_of(local.bind_sources, [this](const BindSource& source) {
           const HostPath* const found = find_path(found_, source.path);
           return source.is_written &&
                  (found != nullptr ? *found : HostPath{source.path, HostPathKind::kFile})
                      .holds_data();
         });
}

bool NodePaths::may_create(const LocalTask& local, const BindSource& source) const {
  const HostPath* const found = find_path(found_, source.path);
  if (found != nullptr && found->volatile_kind > HostPathKind::kDirectory) return false;
  return !had_data(local, source) && (found == nullptr || !found->lacks_disk) &&
         (source.is_written || local.status.container.container_id.empty());
}

}  // namespace es::agent
