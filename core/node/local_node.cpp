#include "core/node/local_node.h"

#include <type_traits>
#include <utility>

#include "core/node/manager/quiescence.h"
#include "core/node/storage/agent_records.h"

namespace es::node {

void LocalNode::step(const Event& event, Effects& out) {
  Step step{event.now, event.wall, membership().node, prng_, out, {}, membership_.incarnation()};
  Instant agent_deadline = kNever;
  if (!left_) {
    if (membership().is_fenced) fence_self(step);  // at the first step after a restart
    route(step, event.body);
    agent_deadline = run_to_completion(step);
    router_.route(step);
  }
  out.wake_at = left_ ? announce_leave(step) : next_deadline(agent_deadline);
}

// Runs until this node has no more messages to itself. Returns the agent's deadline.
Instant LocalNode::run_to_completion(Step& step) {
  Instant agent_deadline = kNever;
  if (fence_reason()) {
    pump_agent(step);
    disk_.advance(step);
    return kNever;
  }
  const PeerIdentity self{membership().cluster, membership().node, membership().role};
  const agent::FloatingView floating = election_.view();
  agent_.set_floating(floating);
  do {
    while (!step.to_self.empty() && !left_) {
      const Message message = std::move(step.to_self.front());
      step.to_self.pop_front();
      receive(step, self, membership().address, message);
    }
    if (left_) return kNever;
    if (fence_reason()) return run_to_completion(step);
    gossip_.tick(step.now);
    gossip_.watch(step.now, followed_leader(replica(), session_.link()));
    discovery_.pump_gossip(step);
    disk_.detect_hang(step);
    for (const NodeId removed : manager_.advance(step, session_.link())) {
      arbiter_.detector().forget(removed);
      router_.forget(removed);
    }
    arbiter_.advance(step);
    fencing_.advance(step);
    agent_deadline = agent_.tick(step.now, step.wall);
    restore_.directories().advance();
    pump_agent(step);
  } while (!step.to_self.empty());
  election_.configure(step, membership().cluster, membership().floating_address);
  if (election_.is_configured()) election_.advance(step, holder_priority(), followed_service());
  // The agent starts a task only in the step after the one that has assigned the address.
  if (election_.view().held_ip != floating.held_ip && !followed_service().id.empty())
    agent_deadline = step.now + milliseconds(1);
  disk_.advance(step);
  return agent_deadline;
}

// If only some paths have failed, the fault may be at their other end. That counts only if clients of
// published ports need such a path.
HolderPriority LocalNode::holder_priority() const {
  if (agent_.is_shutting_down()) return HolderPriority::kLeaving;
  const bool has_peer = std::ranges::any_of(gossip_.members(), [this](const auto& one) {
    return one.first != membership().node && one.second.record.live();
  });
  const NodeDescription& own = description();
  const bool paths_work = !own.paths.is_lan_dead &&
                          (own.paths.failed.empty() ||
                           (own.paths.reaches_other_node && paths_.reaches_published_tasks()));
  const bool has_mesh = own.task_networks && own.overlay_networks && own.refused_ports.empty();
  return has_peer && paths_work && has_mesh ? HolderPriority::kHealthy : HolderPriority::kDegraded;
}

// A task counts until its container has ended. If the address left earlier, the task's last datagrams would
// come from this board's own address.
FollowedService LocalNode::followed_service() const {
  FollowedService found;
  for (const auto& [id, local] : agent_.tasks()) {
    if (!local.task.is_followed || is_terminal(local.status.state)) continue;
    if ((agent::owns_process(local.container) && is_serving(local.status)) ||
        agent::claims_address(local))
      return {local.task.service_id, true};
    found.id = local.task.service_id;
  }
  return found;
}

void LocalNode::pump_agent(Step& step) {
  ports::Batch batch;
  for (agent::Effect& effect : agent_.take_effects()) {
    if (take_agent_record(effect, batch)) continue;
    const auto* update = std::get_if<agent::UpdateNetwork>(&effect);
    if (update != nullptr && !fence_reason()) {
      discovery_.add_unconfirmed_peers(step, *update);
      paths_.update(step, *update);
      if (update->scope != wire::NetworkStateScope::kDnsOnly) election_.network_state_applied();
    }
    std::visit(
        [&]<class Kind>([[maybe_unused]] Kind& one) {
          if constexpr (std::is_same_v<Kind, LogRecord>)
            step.out.add(Log{std::move(one)});
          else if constexpr (!requires { one.record; })  // those are in `batch`
            step.out.add(std::move(one));
        },
        effect);
  }
  if (!batch.empty()) writes_.add(std::move(batch));
  if (fence_reason()) return;
  if (paths_.advance(step)) describe(step, options_.description);
  if (session_.advance(step)) discovery_.session_checked(step);
  session_.register_if_due(step);
  router_.advance(step);
  discovery_.advance(step);
  restore_.advance(step);
  membership_.advance(step.now);
}

void LocalNode::describe(Step& step, NodeDescription description) {
  description.paths = paths_.report();
  if (options_.description == description) return;
  // A roll-out would wait for good if the leader missed the new report.
  const bool is_awaited = options_.description.upgrade != description.upgrade ||
                          options_.description.boot != description.boot;
  options_.description = std::move(description);
  agent_.set_description(options_.description);
  const char* const reason = "the description of this node changed";
  if (is_awaited) return session_.correct_registration(step, reason);
  session_.reopen(step, reason);
}

Instant LocalNode::next_deadline(Instant agent_deadline) const {
  const Instant next = earlier(agent_deadline, disk_.next_deadline());
  if (fence_reason()) return next;
  return std::min({next, disk_.hang_deadline(), membership_.next_deadline(),
                   gossip_.next_deadline(), session_.next_deadline(), manager_.next_deadline(),
                   renewer_.next_deadline(), discovery_.next_deadline(), arbiter_.next_deadline(),
                   router_.next_deadline(), paths_.next_deadline(), election_.next_deadline(),
                   restore_.next_deadline(), fencing_.next_deadline()});
}

// A fenced board runs no tasks, casts no votes, sends no more messages or gossip, and waits for its
// operator. It deletes nothing, because it may be the original.
void LocalNode::fence_self(Step& step) {
  if (fence_reason()) return;
  membership_.fence(step);
  election_.configure(step, {}, {});
  agent_.suspend();
  manager_.fenced(step);
  renewer_.cancel();
  step.to_self.clear();
  session_.abandon(step.now);
  step.out.add(CloseTransport{});
}

void LocalNode::end_membership(Step& step, std::string reason) {
  if (left_) return;
  agent_.stop_all(step.wall);
  pump_agent(step);
  if (!fence_reason()) gossip_.leave(step.now);  // the other board with this identity stays
  election_.configure(step, {}, {});
  manager_.close(step, reason);
  left_ = true;
  step.out.add(ForgetCluster{std::move(reason)});
}

// Sends a few rounds of gossip, a tenth of a second apart, so that the other nodes need not wait
// for their timeouts. Returns when the next round is due.
Instant LocalNode::announce_leave(Step& step) {
  if (gossip_.self().state != gossip::MemberState::kLeft) return kNever;
  gossip_.tick(step.now);
  discovery_.pump_gossip(step);
  return gossip_.next_deadline();
}

bool LocalNode::is_shut_down() const {
  if (fence_reason()) return agent_.is_shut_down();
  // When a whole site shuts down, the node of a mirror may be off already.
  const bool awaits_pass =
      std::ranges::any_of(agent_.volumes().passes().awaited_nodes(), [this](NodeId node) {
        const auto member = gossip_.members().find(node);
        return member == gossip_.members().end() || member->second.record.live();
      });
  return agent_.is_shut_down() && !awaits_pass && !manager_.is_handing_over() &&
         !election_.carries_traffic();
}

std::optional<NodeId> LocalNode::leader() const {
  const auto known = replica() ? replica()->leader() : session_.link().leader();
  return known ? std::optional(known->node) : std::nullopt;
}

// Uses the leader's last status while the session is open, otherwise this node's gossip.
NodeState LocalNode::liveness(NodeId node) const {
  if (node == membership().node) return NodeState::kReady;
  if (const auto status = status_from_leader(node)) return status->state;
  const auto member = gossip_.members().find(node);
  if (leads() || member == gossip_.members().end()) return NodeState::kUnknown;
  return member->second.record.live() ? NodeState::kReady : NodeState::kDown;
}

bool LocalNode::is_reachable(NodeId manager, Instant now) const {
  if (!leads()) return liveness(manager) == NodeState::kReady;
  const auto raft_id = replica()->raft_id_of(manager);
  return raft_id && manager_.leader()->is_active(now, *raft_id);
}

std::string LocalNode::liveness_message(NodeId node) const {
  const auto status = status_from_leader(node);
  return status ? reason_text(status->reason, options_.gossip_port) : std::string();
}

std::optional<wire::NodeStatus> LocalNode::status_from_leader(NodeId node) const {
  if (!leads() && !session_.is_open()) return std::nullopt;
  const auto& statuses = leads() ? manager_.leader()->node_statuses() : session_.node_statuses();
  const auto found = std::find_if(statuses.begin(), statuses.end(),
                                  [&](const auto& one) { return one.node == node; });
  return found == statuses.end() ? std::nullopt : std::optional(*found);
}

}  // namespace es::node
