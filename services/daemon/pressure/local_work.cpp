#include "services/daemon/pressure/local_work.h"
#include "core/model/config_archive.h"

namespace es::daemon {

std::vector<const agent::LocalTask*> LocalWork::running() const {
  std::vector<const agent::LocalTask*> all;
  for (const auto& [id, local] : ports_.tasks()) {
    if (agent::owns_process(local.container)) all.push_back(&local);
  }
  return all;
}

const agent::LocalTask* LocalWork::find_running(TaskId task) const {
  const auto found = ports_.tasks().find(task);
  const bool runs = found != ports_.tasks().end() && agent::owns_process(found->second.container);
  return runs ? &found->second : nullptr;
}

std::string LocalWork::name_of(TaskId id) const {
  const auto found = ports_.tasks().find(id);
  if (found == ports_.tasks().end()) return id.to_string();
  const Task& task = found->second.task;
  return task.service_name + (task.slot == 0 ? "" : "." + std::to_string(task.slot));
}

void LocalWork::evict(TaskId task, const std::string& reason, bool is_for_memory) {
  record(wire::IncidentKind::kEviction, task, reason);
  ports_.evict(task, reason, is_for_memory);
}

void LocalWork::record(wire::IncidentKind kind, TaskId task, const std::string& text) {
  Entry entry{{kind, name_of(task), text}, ports_.loop.now()};
  std::erase_if(entries_, [&](const Entry& old) {
    return old.incident.kind == kind && old.incident.task == entry.incident.task;
  });
  entries_.push_front(std::move(entry));
  if (entries_.size() > wire::kMaxIncidents) entries_.pop_back();
}

std::vector<wire::Incident> LocalWork::incidents() const {
  std::vector<wire::Incident> all;
  for (const Entry& entry : entries_) {
    const Duration age = ports_.loop.now() - entry.at;
    if (age < kIncidentTtl) all.emplace_back(entry.incident).age_ns = age.ns;
  }
  return all;
}

void LocalWork::remove_image(images::Reclaim limit, const Done<void>& done) {
  if (!ports_.images.may_collect(limit)) return done(not_found("no image may go now"));
  std::set<std::string> spared;
  for (const auto& [id, local] : ports_.tasks()) {
    if (local.task.desired_state > TaskState::kComplete) continue;
    for (std::string& one : images_of(local.task.spec->container)) spared.insert(std::move(one));
  }
  ports_.images.evict_oldest(limit, done, {spared.begin(), spared.end()});
}

}  // namespace es::daemon
