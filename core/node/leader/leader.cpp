#include "core/node/leader/leader.h"

#include <algorithm>
#include <iterator>

#include "core/node/leader/ca_rotation.h"
#include "core/node/leader/versions.h"
#include "core/orchestrator/node_names.h"

namespace es::node {

Leader::Leader(Step& step, Replica& replica, NodeLiveness liveness, uint16_t gossip_port)
    : replica_(replica),
      term_(replica.raft().term()),
      liveness_(std::move(liveness)),
      gossip_keys_(step.now, step.wall, *replica.tables().cluster()),
      reconciler_(step.prng.next()),
      decisions_(replica.tables(), liveness_, gossip_port),
      managers_(replica.raft().id(), liveness_) {
  nodes_changed();
  announcer_.send_hellos(step);
}

void Leader::register_node(Step& step, NodeId from, const wire::Register& registration) {
  registrar_.register_node(from, registration);
  const auto node = replica_.tables().node(from);
  if (!node) return;
  // Its first assignments would stop all tasks that the backup does not know.
  if (node->is_unconfirmed) {
    const WallTime restored_at = replica_.tables().cluster()->restored_at;
    return step.send(from, registration.address,
                     wire::ClusterRestored{restored_at, replica_.managers(), true});
  }
  if (node->manager) announcer_.repeat_state_hash();  // it may have missed the last check
  if (node->manager && !registration.address.empty())
    replica_.add_address({from, node->manager->raft_id, registration.address});
  sessions_.open(step, from, registration);
}

bool Leader::session_check(Step& step, NodeId from, NodeRole certificate,
                           const wire::SessionCheck& check) {
  if (!sessions_.session_check(step, from, check)) return false;
  certificates_.observe_role(from, certificate);
  if (liveness_.set_disk_error(from, check.has_disk_error))
    managers_.mark_dirty(*replica_.tables().cluster());
  return true;
}

void Leader::leaving(NodeId from, const Leaving& message) {
  if (registrar_.leaving(from, message)) reconciler_.mark_dirty();
  liveness_.record_leave(from);
}

void Leader::set_gossip_state(Step& step, NodeId node, GossipState state) {
  if (state == GossipState::kDead && liveness_.info_of(node).gossip != state)
    sessions_.probe(step, node);
  liveness_.set_gossip_state(node, state, step.now);
}

void Leader::applied(Step& step, const ReplicaOutput& output) {
  for (const state::Event& event : output.events) {
    reconciler_.on_event(event);
    sessions_.on_event(step, event);
    const auto* node = std::get_if<state::Altered<Node>>(&event);
    if (node != nullptr || std::holds_alternative<state::Altered<Cluster>>(event)) nodes_changed();
    if (node == nullptr) continue;
    const NodeId id = node->object().id;
    if (node->removed()) {
      liveness_.forget(id);
      registrar_.forget(id);
      certificates_.forget(id);
      decisions_.forget(id);
    } else {
      liveness_.admit(step.now, id);
    }
  }
  if (proposer_.applied(step, output)) reconciler_.resync();
}

void Leader::advance(Step& step) {
  update_liveness(step);
  announcer_.send_hellos(step);
  announcer_.send_state_hash(step);
  if (roles_.observe(step.now)) reconciler_.mark_dirty();
  reconciler_.observe_clock(step);
  reboots_.observe(step);
  proposer_.tick(step.now);
  if (proposer_.can_begin() && has_work(step.now)) begin_batch(step);
  if (proposer_.advance(step, certificates_.last_issued())) reconciler_.resync();
  if (roles_.change_members(step)) reconciler_.mark_dirty();
  // Spares the cluster an election at each restart, and keeps an untried program from leading.
  if (liveness_.is_self_on_trial()) roles_.hand_over(step, "this node restarts for an upgrade");
  sessions_.flush(step);
}

void Leader::nodes_changed() {
  const auto cluster = replica_.tables().cluster();
  managers_.mark_dirty(*cluster);
  succession_.mark_dirty(replica_.tables());
  upgrades_.mark_dirty(*cluster);
  const auto turn = replica_.tables().node(cluster->upgrade.node);
  const bool is_on_trial = turn && turn->description.upgrade.state == UpgradeState::kRunning;
  liveness_.set_on_trial(is_on_trial ? turn->id : NodeId());
}

void Leader::update_liveness(Step& step) {
  const auto cluster = replica_.tables().cluster();
  liveness_.set_heartbeat(cluster->spec.heartbeat);
  liveness_.set_startup_grace(reschedule_policy_of(cluster->spec.labels).startup_grace);
  if (liveness_.refresh(step.now)) {
    nodes_changed();
    reconciler_.mark_dirty();
    announcer_.reset_hello_backoff(step.now);
  }
  if (liveness_.take_absent_changed()) sessions_.absent_nodes_changed();
  if (liveness_.take_statuses_changed()) {
    sessions_.node_statuses_changed();
    step.out.node_statuses_changed = true;
  }
  decisions_.log_liveness(step, liveness_.take_unconfirmed());
}

bool Leader::has_work(Instant now) const {
  return reconciler_.has_work(now) || commands_.has_work() || now >= sessions_.next_deadline() ||
         registrar_.has_work(now) || certificates_.has_work() || managers_.has_work(now) ||
         succession_.has_work(now) || upgrades_.has_work(now) || now >= reboots_.next_deadline() ||
         now >= gossip_keys_.next_deadline();
}

void Leader::begin_batch(Step& step) {
  state::Draft draft(replica_.tables());
  Completions completions;
  // Reports come first, because tasks that ended free what commands of the same batch may need.
  const uint64_t liveness_changes = liveness_.states().changes();
  sessions_.process(step, draft, completions);
  if (liveness_.states().changes() != liveness_changes) reconciler_.mark_dirty();  // an inventory
  registrar_.process(step, draft, completions);
  certificates_.process(step, draft, completions);
  commands_.process(step, draft, completions);
  registrar_.remove_never_started(step, draft, liveness_.states());
  succession_.process(step.now, draft, liveness_.states());
  orchestrator::remove_name_suffixes(draft, liveness_.states());
  // After the commands: if one of them removes a node, that node still knows the keys.
  gossip_keys_.process(step, draft);
  advance_rotation(draft);
  const auto role_reasons = managers_.process(step.now, draft, completions);
  roles_.appoint_managers(draft);
  reboots_.process(step, draft);
  upgrades_.process(step.now, draft, liveness_.states(), liveness_.self(), completions);
  raise_feature_level(draft, replica_.feature_level());
  const auto restarts = reconciler_.run(step, draft, liveness_.states());

  Completions lines =
      decisions_.describe(draft, restarts, registrar_.never_started(), role_reasons);
  std::vector<state::Action> actions = draft.take_actions();
  reconciler_.hold_back_surplus_tasks(step, replica_.tables(), actions);
  if (!actions.empty()) std::ranges::move(lines, std::back_inserter(completions));
  proposer_.begin(std::move(actions), std::move(completions));
}

Instant Leader::next_deadline() const {
  const Instant next =
      std::min({liveness_.next_deadline(), announcer_.next_deadline(), proposer_.next_deadline()});
  if (!proposer_.can_begin()) return next;
  return std::min({next, reconciler_.next_deadline(), registrar_.next_deadline(),
                   sessions_.next_deadline(), gossip_keys_.next_deadline(),
                   managers_.next_deadline(), succession_.next_deadline(),
                   upgrades_.next_deadline(), reboots_.next_deadline()});
}

}  // namespace es::node
