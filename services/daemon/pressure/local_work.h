#pragma once
// LocalWork: what the monitors of memory and disks know about this node's tasks, and how they end
// one. It also keeps what has happened, for `status`.

#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "core/agent/local_task.h"
#include "core/agent/node_volumes.h"
#include "core/wire/readings.h"
#include "platform/linux/loop/loop.h"
#include "services/shared/images/local_images.h"

namespace es::daemon {

// How long `status` shows an incident. A task that leaks is ended again, and so stays visible.
constexpr Duration kIncidentTtl = hours(1);

class LocalWork {
 public:
  using Tasks = std::map<TaskId, agent::LocalTask>;
  struct Ports {
    loop::Loop& loop;
    std::function<const Tasks&()> tasks;
    std::function<const agent::NodeVolumes&()> volumes;
    // The arguments are those of node::EvictionRequested.
    std::function<void(TaskId, std::string reason, bool is_for_memory)> evict;
    images::LocalImages& images;
  };

  explicit LocalWork(Ports ports) : ports_(std::move(ports)) {}

  // Returns the tasks whose container has processes. Do not keep the pointers.
  std::vector<const agent::LocalTask*> running() const;
  // Returns null unless the task is among them.
  const agent::LocalTask* find_running(TaskId task) const;
  const agent::NodeVolumes& volumes() const { return ports_.volumes(); }
  // Returns "web.1", or "web" for a task of a global service.
  std::string name_of(TaskId task) const;

  // `reason` is a sentence about "it", the task.
  void evict(TaskId task, const std::string& reason, bool is_for_memory = false);
  // Removes an image that no task here will start with. Errors: kNotFound if none may go; kIo.
  void remove_image(images::Reclaim limit, const Done<void>& done);
  // Replaces an earlier incident of the same kind and task name.
  void record(wire::IncidentKind kind, TaskId task, const std::string& text);
  // Returns the newest incidents, at most wire::kMaxIncidents.
  std::vector<wire::Incident> incidents() const;

 private:
  struct Entry {
    wire::Incident incident;
    Instant at;
  };

  Ports ports_;
  std::deque<Entry> entries_;  // the newest first
};

}  // namespace es::daemon
