#pragma once
// EventLog: the events of Docker's API. It tells new events to clients that watch, and keeps the
// latest ones for clients that request past events (`docker events --since`).

#include <deque>
#include <map>
#include <memory>

#include "services/api/cluster_control.h"
#include "services/api/documents/event_document.h"

namespace es::api {

constexpr size_t kMaxPastEvents = 256;  // as in Docker

class EventLog {
 public:
  // Starts to record events. `control` outlives the log.
  explicit EventLog(ClusterControl& control);

  // Adds an event that a client has caused on this node. All other events come from `control`.
  void add(DockerEvent event);

  // Sorted by time.
  const std::deque<DockerEvent>& past() const { return past_; }
  std::unique_ptr<Subscription> watch(std::function<void(const DockerEvent&)> on_event) {
    return watchers_.add(std::move(on_event));
  }

 private:
  void take(const state::Event& change);
  void take(const BeliefsChanged& news);
  void take(const ContainerNews& news);
  void remember(DockerEvent event);
  void catch_up();

  // A new manager reads the changes of the past from the Raft log. Clients that watch want only new
  // ones.
  enum class Reading { kPast, kAsked, kPresent };

  ClusterControl& control_;
  std::shared_ptr<Reading> reading_ = std::make_shared<Reading>(Reading::kPast);
  std::deque<DockerEvent> past_;
  Watchers<DockerEvent> watchers_;
  std::map<NodeId, NodeStanding> standings_;  // as last reported to clients
  std::unique_ptr<Subscription> news_;
};

}  // namespace es::api
