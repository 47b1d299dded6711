#include "core/dns/stale_connections.h"

#include <algorithm>
#include <utility>

namespace es::dns {

void StaleConnections::mark_node(Instant now, NodeId node, bool is_lost) {
  if (!is_lost) {
    if (lost_.erase(node) == 0 || lost_.empty()) return;
    // It may have the replacement of a task on another lost node, or an alternative to it.
    for (auto& [id, other] : lost_) other.is_unreplied_due = true;
    check_soon(now);
  } else if (lost_.try_emplace(node, LostNode{now + kLostNodeConnectionTimeout}).second) {
    check_at_ = std::min(check_at_, now);
  }
}

void StaleConnections::update(Instant now, const std::vector<wire::Endpoint>& earlier) {
  for (const wire::Endpoint& task : earlier) {
    const wire::Endpoint* const current = names_.task(task.id);
    if (current == nullptr || current->is_running)
      stopped_.erase(task.id);
    else if (task.is_running)
      stopped_.insert(task.id);
    // A service without another task is balanced to those of lost nodes. Such a client would go on
    // waiting now, and so would the next one that has the same source port.
    if (current != nullptr && current->is_running && !task.is_running && !lost_.empty()) {
      for (const wire::Endpoint* other : names_.tasks_of(task.service)) {
        const auto node = lost_.find(other->node);
        if (node != lost_.end() && other->may_get_traffic()) node->second.is_unreplied_due = true;
      }
    }
    for (const NetworkAddress& one : task.addresses) {
      if (!names_.has_task_at(one.address)) removed_.insert(one.address);
    }
  }
  if (!removed_.empty() || !lost_.empty()) check_soon(now);
}

void StaleConnections::check_soon(Instant now) {
  check_at_ = std::min(check_at_, now + kStaleConnectionsDelay);
}

Instant StaleConnections::deadline() const {
  Instant first = check_at_;
  for (const auto& [id, node] : lost_) first = std::min(first, node.timeout_at);
  return first;
}

StaleConnections::Addresses StaleConnections::take_due(Instant now) {
  check_at_ = kNever;
  Addresses due{{}, std::exchange(removed_, {})};
  // A new task may have got one meanwhile.
  std::erase_if(due.removed, [this](uint32_t address) { return names_.has_task_at(address); });
  std::erase_if(lost_, [this](const auto& node) { return names_.tasks_on(node.first).empty(); });
  for (auto& [id, node] : lost_) {
    const auto is_in_use = [this](const wire::Endpoint* task) {
      return task->is_fallback && std::ranges::count(names_.running_tasks(task->service), task) > 0;
    };
    // The node has lost only the control plane.
    if (now >= node.timeout_at && std::ranges::any_of(names_.tasks_on(id), is_in_use))
      node.timeout_at = now + kLostNodeConnectionTimeout;
    const bool has_timed_out = now >= node.timeout_at;
    if (has_timed_out) node.timeout_at = kNever;
    std::erase_if(node.replaced, [this](TaskId task) { return names_.task(task) == nullptr; });
    const bool is_unreplied_due = std::exchange(node.is_unreplied_due, false);
    for (const wire::Endpoint* task : names_.tasks_on(id)) {
      if (is_unreplied_due && (task->is_running || stopped_.contains(task->id))) {
        for (const NetworkAddress& one : task->addresses) due.unreplied.insert(one.address);
      }
      const bool is_newly_replaced = !node.replaced.contains(task->id) && is_replaced(*task);
      if (is_newly_replaced) node.replaced.insert(task->id);
      if (!is_newly_replaced && !has_timed_out) continue;
      for (const NetworkAddress& one : task->addresses) due.lost.insert(one.address);
    }
  }
  return due;
}

bool StaleConnections::is_replaced(const wire::Endpoint& task) const {
  if (task.slot == 0) return false;  // of a global service
  return std::ranges::any_of(names_.running_tasks(task.service), [&](const wire::Endpoint* other) {
    return other->slot == task.slot && other->is_running && !lost_.contains(other->node);
  });
}

}  // namespace es::dns
