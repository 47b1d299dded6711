#include "services/daemon/api/streams/event_log.h"

#include <algorithm>
#include <utility>

namespace es::daemon::api {

EventLog::EventLog(const Backends& backends) : backends_(backends) {
  subscription_ = backends.cluster.watch([this](const Notification& notification) {
    std::visit([this](const auto& one) { handle(one); }, notification);
  });
}

void EventLog::add(DockerEvent event) {
  watchers_.notify(event);
  remember(std::move(event));
}

void EventLog::remember(DockerEvent event) {
  const auto position = std::ranges::upper_bound(past_, event.at, {}, &DockerEvent::at);
  past_.insert(position, std::move(event));
  if (past_.size() > kMaxPastEvents) past_.pop_front();
}

void EventLog::handle(const state::Event& change) {
  const auto* node = std::get_if<state::Altered<Node>>(&change);
  if (node != nullptr && node->removed()) node_statuses_.erase(node->before->id);
  auto event = change_event(change);
  if (!event) return;
  // A node that was a manager before reads the same changes again.
  if (*replay_ == ReplayState::kLive)
    add(std::move(*event));
  else if (std::ranges::find(past_, *event) == past_.end())
    remember(std::move(*event));
}

// The barrier completes at the index of the leader's last change. Changes that this node applies
// before it are replayed ones.
void EventLog::catch_up() {
  if (*replay_ != ReplayState::kReplaying) return;
  *replay_ = ReplayState::kAwaitingBarrier;
  backends_.cluster.barrier([weak = std::weak_ptr(replay_)](const Result<void>& reached) {
    if (const auto replay = weak.lock(); replay && *replay == ReplayState::kAwaitingBarrier)
      *replay = reached.ok() ? ReplayState::kLive : ReplayState::kReplaying;
  });
}

// A new leader does not know the state of a node until it receives a message from it. Until then,
// the last reported state is kept.
void EventLog::handle(const NodeStatusChanged&) {
  const state::Tables* tables = backends_.cluster.tables();
  if (tables == nullptr) {
    node_statuses_.clear();
    *replay_ = ReplayState::kReplaying;
    return;
  }
  catch_up();
  const auto leader = backends_.membership.status().leader;
  for (const auto& [id, node] : tables->rows<Node>()) {
    NodeStatus& reported = node_statuses_[id];
    NodeStatus current = reported;
    if (const NodeState state = backends_.cluster.liveness(id); state != NodeState::kUnknown)
      current.state = state;
    if (leader) current.is_leader = *leader == id;
    if (current != reported)
      add(node_status_event(*node, std::exchange(reported, current), current,
                            backends_.system.now()));
  }
}

// The node forgets a task before it removes the container. In that case, take the attributes from
// the container's last event, if it is still in the log.
void EventLog::handle(const ContainerNotification& notification) {
  DockerEvent event = container_event(notification, backends_.system.now());
  const auto has_same_id = [&](const DockerEvent& one) { return one.id == event.id; };
  if (const auto last = std::find_if(past_.rbegin(), past_.rend(), has_same_id);
      notification.task == nullptr && last != past_.rend()) {
    event.attributes = last->attributes;
    event.attributes.erase("exitCode");
  }
  add(std::move(event));
}

}  // namespace es::daemon::api
