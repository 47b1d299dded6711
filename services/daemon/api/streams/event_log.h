#pragma once
// EventLog: the events of Docker's API. It sends new events to clients that watch, and keeps the
// latest ones for clients that request past events (`docker events --since`).

#include <deque>
#include <map>
#include <memory>

#include "services/daemon/api/backends.h"
#include "services/daemon/api/documents/event_document.h"

namespace es::daemon::api {

constexpr size_t kMaxPastEvents = 256;  // as in Docker; older events are dropped

class EventLog {
 public:
  // Starts to record events. The backends outlive the log.
  explicit EventLog(const Backends& backends);

  // Adds an event that a client has caused on this node. All other events come from the cluster.
  void add(DockerEvent event);

  // Sorted by time.
  const std::deque<DockerEvent>& past() const { return past_; }
  std::unique_ptr<Subscription> watch(std::function<void(const DockerEvent&)> on_event) {
    return watchers_.add(std::move(on_event));
  }

 private:
  void handle(const state::Event& change);
  void handle(const NodeStatusChanged& notification);
  void handle(const ContainerNotification& notification);
  void remember(DockerEvent event);
  void catch_up();

  // A new manager replays past changes from the Raft log. Clients that watch want only new ones.
  enum class ReplayState { kReplaying, kAwaitingBarrier, kLive };

  const Backends backends_;
  std::shared_ptr<ReplayState> replay_ = std::make_shared<ReplayState>(ReplayState::kReplaying);
  std::deque<DockerEvent> past_;
  Watchers<DockerEvent> watchers_;
  std::map<NodeId, NodeStatus> node_statuses_;  // as last reported to clients
  std::unique_ptr<Subscription> subscription_;
};

}  // namespace es::daemon::api
