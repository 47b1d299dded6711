#include "services/daemon/member/member_statistics.h"

namespace es::daemon {

void MemberStatistics::before_event(const node::LocalNode& node, const node::Event& event) {
  time_commits(node);  // the last step may have had no effects
  last_step_at_ = event.now;
  const auto* change = std::get_if<node::ContainerChanged>(&event.body);
  if (change == nullptr) return;
  const auto* exited = std::get_if<ports::ContainerExited>(&change->event);
  if (exited == nullptr || !exited->oom_killed) return;
  const auto local = node.agent().tasks().find(change->task);
  // A daemon that starts also finds the exits that its predecessor has counted.
  if (local != node.agent().tasks().end() && !is_terminal(local->second.status.state))
    ++failures_of(node, local->second.task.service_name).oom_kills;
}

void MemberStatistics::before_effect(const node::LocalNode& node, const node::Effect& effect) {
  time_commits(node);
  const auto* start = std::get_if<agent::StartContainer>(&effect);
  if (start == nullptr) return;
  const auto local = node.agent().tasks().find(start->config.task);
  if (local != node.agent().tasks().end() && local->second.status.restarts.failure_streak > 0)
    ++failures_of(node, local->second.task.service_name).restarts;
}

std::map<std::string, MemberStatistics::Failures> MemberStatistics::failures(
    const node::LocalNode& node) const {
  std::map<std::string, Failures> present;
  for (const auto& [id, local] : node.agent().tasks()) {
    const auto counted = failures_.find(local.task.service_name);
    present[local.task.service_name] = counted == failures_.end() ? Failures{} : counted->second;
  }
  return present;
}

void MemberStatistics::time_commits(const node::LocalNode& node) {
  const node::Replica* const replica = node.replica();
  if (replica == nullptr || !replica->leads()) return commits_.update(last_step_at_, {});
  const raft::Raft& raft = replica->raft();
  commits_.update(last_step_at_, {raft.term(), raft.log().last_index(), raft.commit_index()});
}

// Before the map grows, it drops the services that have left this node.
MemberStatistics::Failures& MemberStatistics::failures_of(const node::LocalNode& node,
                                                          const std::string& service) {
  if (!failures_.contains(service)) failures_ = failures(node);
  return failures_[service];
}

}  // namespace es::daemon
