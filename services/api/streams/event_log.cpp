#include "services/api/streams/event_log.h"

#include <algorithm>
#include <utility>

namespace es::api {

EventLog::EventLog(ClusterControl& control) : control_(control) {
  news_ = control.watch(
      [this](const News& news) { std::visit([this](const auto& one) { take(one); }, news); });
}

void EventLog::add(DockerEvent event) {
  watchers_.tell(event);
  remember(std::move(event));
}

void EventLog::remember(DockerEvent event) {
  const auto place = std::ranges::upper_bound(past_, event.at, {}, &DockerEvent::at);
  past_.insert(place, std::move(event));
  if (past_.size() > kMaxPastEvents) past_.pop_front();
}

void EventLog::take(const state::Event& change) {
  const auto* node = std::get_if<state::Altered<Node>>(&change);
  if (node != nullptr && node->removed()) standings_.erase(node->before->id);
  auto event = change_event(change);
  if (!event) return;
  // A node that was a manager before reads the same changes again.
  if (*reading_ == Reading::kPresent)
    add(std::move(*event));
  else if (std::ranges::find(past_, *event) == past_.end())
    remember(std::move(*event));
}

// The leader answers with the index of its last change. What this node applies before it reaches
// that index is the past.
void EventLog::catch_up() {
  if (*reading_ != Reading::kPast) return;
  *reading_ = Reading::kAsked;
  control_.barrier([weak = std::weak_ptr(reading_)](const Result<void>& reached) {
    if (const auto reading = weak.lock(); reading && *reading == Reading::kAsked)
      *reading = reached.ok() ? Reading::kPresent : Reading::kPast;
  });
}

// A new leader does not know the state of a node until it hears from it. Until then, the last
// reported state is kept.
void EventLog::take(const BeliefsChanged&) {
  const state::Tables* tables = control_.tables();
  if (tables == nullptr) {
    standings_.clear();
    *reading_ = Reading::kPast;
    return;
  }
  catch_up();
  const auto leader = control_.status().leader;
  for (const auto& [id, node] : tables->rows<Node>()) {
    NodeStanding& told = standings_[id];
    NodeStanding present = told;
    if (const NodeState state = control_.liveness(id); state != NodeState::kUnknown)
      present.state = state;
    if (leader) present.leads = *leader == id;
    if (present != told)
      add(standing_event(*node, std::exchange(told, present), present, control_.now()));
  }
}

// The node forgets a task before it removes the container. In that case, take the attributes from
// the container's last event, if it is still in the log.
void EventLog::take(const ContainerNews& news) {
  DockerEvent event = container_event(news, control_.now());
  const auto is_it = [&](const DockerEvent& one) { return one.id == event.id; };
  if (const auto last = std::find_if(past_.rbegin(), past_.rend(), is_it);
      news.task == nullptr && last != past_.rend()) {
    event.attributes = last->attributes;
    event.attributes.erase("exitCode");
  }
  add(std::move(event));
}

}  // namespace es::api
