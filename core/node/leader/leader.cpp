#include "core/node/leader/leader.h"

#include <algorithm>
#include <utility>

#include "core/base/planted_bug.h"
#include "core/node/leader/ca_rotation.h"
#include "core/node/leader/versions.h"
#include "core/orchestrator/commands/size.h"
#include "core/state/bounds.h"

namespace es::node {

Leader::Leader(Step& step, Replica& replica, NodeLiveness liveness, uint16_t gossip_port)
    : replica_(replica),
      term_(replica.raft().term()),
      loop_(step.prng.next()),
      dispatcher_(term_),
      liveness_(std::move(liveness)),
      gossip_port_(gossip_port),
      gossip_keys_(step.now, step.wall, *replica.tables().cluster()) {
  send_hellos(step);
}

void Leader::command(Step& step, NodeId from, CommandRequest request) {
  const auto bytes = orchestrator::checked_size(request.command);
  if (!bytes.ok()) return step.send(from, {}, refusal_of(request.request, bytes.error()));
  if (commands_.size() == kMaxQueuedCommands || command_bytes_ + *bytes > kMaxQueuedCommandBytes) {
    return step.send(from, {}, refusal_of(request.request, leader_is_busy()));
  }
  command_bytes_ += *bytes;
  commands_.push_back({from, std::move(request), *bytes});
}

bool Leader::report(Step& step, NodeId from, const wire::StatusReport& report) {
  if (!dispatcher_.is_current(from, report.session)) return false;
  liveness_.record_contact(step.now, from);
  // An acknowledgement also covers all earlier reports.
  if (!dispatcher_.received_report(from, report.sequence)) {
    step.send(from, {}, dispatcher_.state(step.now, from, {report.session, report.sequence}));
    return true;
  }
  Report received{report.session, report.sequence, {}};
  for (const wire::TaskObservation& seen : report.observations) {
    // Deleted in the meantime, or not a task of this node.
    const auto task = replica_.tables().task(seen.task);
    if (!task || task->node_id != from) continue;
    TaskStatus& status = received.seen[seen.task];
    status = seen.status;
    for (std::string* text : {&status.message, &status.err, &status.container.container_id}) {
      if (text->size() > kMaxObservedTextBytes) text->resize(kMaxObservedTextBytes);
    }
  }
  queue_report(from, std::move(received));
  return true;
}

bool Leader::assignments_acknowledged(Step& step, NodeId from, const wire::AssignmentsAck& ack) {
  if (!dispatcher_.is_current(from, ack.session)) return false;
  liveness_.record_contact(step.now, from);
  dispatcher_.acknowledged(step.now, from, ack.sequence);
  return true;
}

void Leader::bulk_lost(Step& step, NodeId node) {
  if (dispatcher_.on_connection_lost(node))
    step.send(node, {}, dispatcher_.state(step.now, node, {}));
}

bool Leader::session_check(Step& step, NodeId from, NodeRole certificate,
                           const wire::SessionCheck& check) {
  // A reply for another session makes the agent open a new one.
  const bool current = dispatcher_.is_current(from, check.session);
  if (current) {
    liveness_.record_contact(step.now, from);
    dispatcher_.acknowledged(step.now, from, check.assignment_sequence);
  }
  step.send(from, {}, current ? dispatcher_.state(step.now, from, check) : wire::SessionState{});
  // If the certificate does not match the role, an earlier session info may be lost: send it again.
  const auto node = replica_.tables().node(from);
  const NodeRole role = node && node->manager ? NodeRole::kManager : NodeRole::kWorker;
  if (current && node && node->certificate_role != role)
    step.send(from, {}, session_info(from, check.session));
  // The tables contain a certificate for the other role that never arrived, and the node should
  // keep its role.
  if (current && node && node->certificate_role != certificate && node->spec.role == certificate)
    seen_roles_[from] = certificate;
  return current;
}

void Leader::leaving(NodeId from, const Leaving& message) {
  const auto node = replica_.tables().node(from);
  if (node && node->spec.role == NodeRole::kManager) departures_.insert(from);
  if (node && message.never_started) {
    never_started_.insert(from);
    dirty_ = true;
  }
  liveness_.record_leave(from);
}

void Leader::update_liveness(Step& step) {
  liveness_.set_heartbeat(replica_.tables().cluster()->spec.heartbeat);
  if (liveness_.refresh(step.now)) {
    dirty_ = true;
    hello_backoff_ = kMinHelloBackoff;
    next_hello_ = earlier(next_hello_, step.now + hello_backoff_);
  }
  if (liveness_.take_statuses_changed()) {
    statuses_dirty_ = true;
    step.out.node_statuses_changed = true;
  }
  for (const NodeId id : liveness_.take_unconfirmed()) {
    const auto node = replica_.tables().node(id);
    if (node)
      step.legacy_log("node " + node->description.hostname + " (" + id.to_string() +
                      "): " + reason_text(wire::NodeStatusReason::kGossipSilent, gossip_port_));
  }
}

// The tables do not have those fields of the nodes' descriptions that are new in this feature
// level.
void Leader::force_reregistration(Step& step) {
  for (const auto& [node, session] : dispatcher_.sessions()) {
    dispatcher_.close(node);
    step.send(node, {}, wire::SessionState{});
  }
}

void Leader::applied(Step& step, const ReplicaOutput& output) {
  // There may be room now for tasks that were held back
  if (task_limit_logged_ && !output.events.empty()) loop_.resync();
  for (const state::Event& event : output.events) {
    dirty_ = true;
    loop_.on_event(event);
    scheduler_.on_event(event);
    dispatcher_.on_event(event);
    const auto* node = std::get_if<state::Altered<Node>>(&event);
    // Sessions are told of managers, keys and removed nodes.
    infos_dirty_ = infos_dirty_ || std::holds_alternative<state::Altered<Cluster>>(event) ||
                   (node != nullptr && ((node->before && state::is_manager(*node->before)) ||
                                        (node->after && state::is_manager(*node->after))));
    const auto* cluster = std::get_if<state::Altered<Cluster>>(&event);
    if (cluster != nullptr && cluster->before && cluster->after &&
        cluster->before->feature_level < cluster->after->feature_level)
      force_reregistration(step);
    if (node != nullptr && !node->removed()) liveness_.admit(step.now, node->after->id);
    if (node != nullptr && node->removed()) {
      liveness_.forget(node->before->id);
      incarnations_.erase(node->before->id);
      sent_infos_.erase(node->before->id);
      held_registrations_.erase(node->before->id);
      never_started_.erase(node->before->id);
      for (RateLimiter<NodeId>* one : {&certificate_limiter_, &registration_limiter_,
                                       &session_limiter_, &status_message_limiter_})
        one->forget(node->before->id);
      dispatcher_.close(node->before->id);
      step.send(node->before->id, node->before->address, Removed{});
    }
  }
  for (const AppliedEntry& entry : output.applied) {
    if (!batch_ || entry.id.origin != step.self ||
        !batch_->applied(entry.id.sequence, entry.refused))
      continue;
    if (entry.refused) {
      step.legacy_log("a change was refused: " + entry.refused->message);
      on_part_refused(step.now);
    }
  }
  for (const raft::ReadResult& read : output.reads) {
    if (!confirmation_ || read.context != *confirmation_) continue;
    confirmation_.reset();
    if (read.confirmed) batch_->confirm();
  }
  finish_parts(step);
}

// A batch starts only if the log has room for it, so that accepted work can also be written.
bool Leader::can_begin_batch() const {
  return !batch_ && delayed_until_ == kNever && replica_.has_room();
}

void Leader::on_part_refused(Instant now) {
  dirty_ = true;
  loop_.resync();
  scheduler_.resync();
  delayed_until_ = now + kRefusalDelay;
}

bool Leader::has_work(Instant now) const {
  return dirty_ || now >= held_until_ || !commands_.empty() || !reports_.empty() ||
         !registrations_.empty() || !signed_.empty() || !departures_.empty() || !unknown_.empty() ||
         !seen_roles_.empty() || now >= loop_deadline_ || now >= gossip_keys_.next_deadline();
}

void Leader::advance(Step& step) {
  update_liveness(step);
  send_hellos(step);
  send_state_hash(step);
  track_peer_activity(step.now);
  // A committed change of Raft's members changes no table, but appoint_managers() and the next
  // change wait for it.
  if (std::exchange(members_changing_, replica_.raft().change_pending()) && !members_changing_)
    dirty_ = true;
  if (step.now >= delayed_until_) delayed_until_ = kNever;
  if (can_begin_batch() && has_work(step.now)) begin_batch(step);
  if (batch_) {
    propose_parts(step);
    confirm_batch(step);
    finish_parts(step);
  }
  change_members(step);
  members_changing_ = replica_.raft().change_pending();
  dispatch(step);
  send_session_infos(step);
}

void Leader::begin_batch(Step& step) {
  state::Draft draft(replica_.tables());
  process_reports(step, draft);
  process_registrations(step, draft);
  process_departures(draft);
  process_tickets(step, draft);
  process_seen_roles(draft);
  process_commands(step, draft);
  remove_never_started(step, draft);
  process_gossip_keys(step, draft);
  advance_rotation(draft);
  appoint_managers(draft);
  raise_feature_level(draft, replica_.feature_level());
  if (dirty_ || step.now >= loop_deadline_ || !draft.empty()) {
    loop_deadline_ = loop_.run(draft, liveness_.states(), step.now, step.wall);
    scheduler_.run(draft, liveness_.states(), step.now, step.wall, loop_.successors());
    allocator_.run(draft, step.prng, step.wall);
    dirty_ = false;
  }
  std::vector<state::Action> actions = draft.take_actions();
  hold_back_surplus_tasks(step, actions);
  if (!actions.empty() || !pending_replies_.empty()) batch_.emplace(std::move(actions));
}

// If the tables are full, new tasks wait until others are removed. The control loop creates them
// then.
void Leader::hold_back_surplus_tasks(Step& step, std::vector<state::Action>& actions) {
  const auto& rows = replica_.tables().rows<Task>();
  if (rows.size() + actions.size() <= state::kMaxRows) {
    task_limit_logged_ = false;
    return;
  }
  size_t room = state::kMaxRows - std::min(state::kMaxRows, rows.size());
  const size_t held_back = std::erase_if(actions, [&](const state::Action& action) {
    const auto* whole = std::get_if<Task>(&action);
    const bool is_new = std::holds_alternative<state::TaskOfService>(action) ||
                        (whole != nullptr && whole->meta.version.index == 0);
    if (!is_new) return false;
    if (room == 0) return true;
    --room;
    return false;
  });
  if (held_back > 0 && !std::exchange(task_limit_logged_, true)) {
    step.legacy_log("the cluster has reached its limit of tasks (" + std::to_string(rows.size()) +
                    ", with history); " + std::to_string(held_back) +
                    " more wait until others are removed");
  }
}

// If there is no room, or leadership is being transferred, which may fail, the next step tries
// again.
void Leader::propose_parts(Step& step) {
  while (state::Change* change = batch_->next()) {
    // A sequence number never repeats, even if this node led before, because its upper half is the
    // term.
    change->id = {step.self, (term_ << 32) | ++last_change_};
    // The change that announces a certificate must not be older than the certificate
    change->stamped_at = std::max(step.wall, last_issued_);
    const auto proposed = replica_.propose(*change);
    if (proposed.ok()) {
      batch_->proposed();
      continue;
    }
    if (proposed.error().code != Errc::kInvalid || !batch_->drop_next(proposed.error())) return;
    step.legacy_log("dropped a change: " + proposed.error().message);
    on_part_refused(step.now);
  }
}

// Results that needed no write are true if this node still leads. A quorum is asked once for all of
// them (thesis §6.4).
void Leader::confirm_batch(Step& step) {
  if (confirmation_ || !batch_->is_empty() || batch_->is_finished()) return;
  if (ES_PLANTED(no_op_answered_without_quorum)) return batch_->confirm();
  const uint64_t context = step.prng.next();
  if (replica_.raft().read(context).ok()) confirmation_ = context;
}

void Leader::dispatch(Step& step) {
  for (dispatcher::Outgoing& out : dispatcher_.flush(step.now, replica_.tables())) {
    const auto node = replica_.tables().node(out.to);
    step.send(out.to, node ? node->address : SocketAddress{}, std::move(out.assignments));
  }
}

Instant Leader::next_deadline() const {
  Instant next = earlier(earlier(liveness_.next_deadline(), next_hello_), delayed_until_);
  if (state_hash_sent_index_ != replica_.tables().index()) next = earlier(next, next_state_hash_);
  return can_begin_batch() ? earlier(earlier(loop_deadline_, held_until_),
                                     earlier(gossip_keys_.next_deadline(), next))
                           : next;
}

}  // namespace es::node
