#include "core/node/session/agent_session.h"

#include "core/node/storage/agent_records.h"
#include "core/wire/codec.h"

namespace es::node {

AgentSession::InfoResult AgentSession::receive(Step& step, NodeId from,
                                               const wire::SessionInfo& info) {
  const bool is_for_clone = info.incarnation != 0 && info.incarnation != membership_.incarnation();
  if (info.role > NodeRole::kManager || is_for_clone) return InfoResult::kIgnored;
  const bool is_new = info.session != link_.session();
  if (!(is_new ? open(step, from, info) : link_.follows(from))) return InfoResult::kIgnored;
  if (node_statuses_ != info.node_statuses || key_list_ != info.key_list)
    step.out.node_statuses_changed = true;
  key_list_ = info.key_list;
  node_statuses_ = info.node_statuses;
  info_hash_ = info.hash;
  return is_new ? InfoResult::kOpened : InfoResult::kUpdated;
}

bool AgentSession::open(Step& step, NodeId from, const wire::SessionInfo& info) {
  wire::ManagerAddress leader{from, 0, {}};
  for (const wire::ManagerAddress& manager : info.managers) {
    if (manager.node == from) leader = manager;
  }
  const uint64_t last_term = link_.term();
  if (!link_.opened(step.now, info.session, leader)) return false;
  const Logger log = step.log("session");
  const uint64_t term = link_.term();
  // A manager learns this from Raft.
  if (term != last_term && membership_.record().role == NodeRole::kWorker)
    log.info("new leader", {{"node", from}, {"address", leader.address}, {"term", term}});
  log.info("session with the leader established", {{"node", from}, {"term", term}});
  if (term < last_term) {
    log.warn("the leader's term went back: the managers were restored from older disk copies",
             {{"from", last_term}, {"to", term}});
  }
  agent_.session_opened(info.session);
  step.send(leader, agent_.assignments_ack());
  ack_pending_ = false;
  acknowledged_assignments_ = 0;
  return true;
}

void AgentSession::receive(Step& step, NodeId from, const wire::Assignments& assignments) {
  if (!link_.follows(from)) return;
  if (!agent_.assign(step.wall, assignments))
    return reopen(step, "assignments were lost, or there are too many");
  if (assignments.session != link_.session()) return;
  const bool has_tasks =
      assignments.complete || !assignments.put.empty() || !assignments.removed.empty();
  if (!has_tasks) late_ack_bytes_ += wire::encoded_size(assignments);
  ack_pending_ = ack_pending_ || has_tasks || late_ack_bytes_ > wire::kMaxDelayedAckBytes;
  if (!ack_pending_) acknowledged_assignments_ = assignments.sequence;
}

void AgentSession::receive(Step& step, NodeId from, const wire::SessionState& state) {
  if (!link_.follows(from) || !is_open()) return;  // it is already being opened again
  link_.reply_received();
  if (state.check_delay.ns > 0) link_.align_check(step.now + state.check_delay);
  if (state.check_requested) link_.check_now(step.now);
  // After a broken connection, the leader sends nothing until it has an acknowledgement.
  ack_pending_ = ack_pending_ || late_ack_bytes_ > 0;
  if (agent_.is_in_sync(state)) return;
  reopen(step, state.session == link_.session() ? "a message was lost"
                                                : "the manager no longer has this session");
}

void AgentSession::follow_hint(Step& step, uint64_t term, const wire::ManagerAddress& leader) {
  if (link_.hinted(step.now, term, leader)) register_if_due(step);
}

void AgentSession::register_if_due(Step& step) {
  if (const auto manager = link_.next_to_ask(step.now)) send_register(step, *manager);
}

void AgentSession::send_register(Step& step, const wire::ManagerAddress& to) const {
  wire::Register registration{options_.description, membership_.record().address,
                              membership_.incarnation(), membership_.start_count(),
                              options_.bounds.feature_level};
  registration.is_shutting_down = agent_.is_shutting_down();
  registration.lost_raft_id = membership_.record().lost_raft_id;
  step.send(to, std::move(registration));
}

// `leader`: of the session; empty if none was open.
void AgentSession::closed(Step& step, NodeId leader, std::string_view reason) {
  agent_.session_closed();
  if (leader.empty()) return;
  step.log("session").info("session with the leader lost", {{"node", leader}, {"reason", reason}});
}

void AgentSession::reopen(Step& step, std::string_view reason) {
  closed(step, link_.session_leader(), reason);
  link_.reopen(step.now);
}

void AgentSession::correct_registration(Step& step, std::string_view reason) {
  const bool was_open = is_open();
  reopen(step, reason);
  if (was_open) return;
  for (const wire::ManagerAddress& manager : membership_.record().managers)
    send_register(step, manager);
}

void AgentSession::start_over(Step& step, std::string_view reason) {
  closed(step, link_.session_leader(), reason);
  link_ = LeaderLink(membership_.record().managers);
}

void AgentSession::peer_lost(Step& step, NodeId node, std::string_view reason) {
  if (link_.lost(step.now, node)) closed(step, node, reason);
}

void AgentSession::peer_reported_dead(Instant now, NodeId node) {
  if (link_.session_leader() == node)
    link_.probe(now);
  else
    link_.lost(now, node);
}

// The message that this agent is ready may be lost. A session check says the same.
void AgentSession::bulk_lost(Instant now, NodeId node) {
  if (link_.follows(node) && agent_.waits_for_assignments()) link_.check_now(now);
}

void AgentSession::abandon(Instant now) {
  for (const wire::ManagerAddress& manager : link_.managers()) link_.lost(now, manager.node);
}

// New tasks cause disk writes. While too much waits for the disk, the leader gets no
// acknowledgement, and sends no more than its window. A failed disk does not stop tasks from
// running, because only one record per task is kept for it.
void AgentSession::acknowledge_assignments(Step& step) {
  if (!ack_pending_ || (writes_.is_full() && !writes_.is_suspended())) return;
  ack_pending_ = false;
  late_ack_bytes_ = 0;
  const wire::AssignmentsAck ack = agent_.assignments_ack();
  acknowledged_assignments_ = ack.sequence;
  step.send(*link_.leader(), ack);
}

bool AgentSession::advance(Step& step) {
  if (!is_open()) return false;
  // Do not wait for a failed disk: the leader would never learn that a task has ended.
  const auto is_unsaved = [&](TaskId task) {
    return !disk_.error() && writes_.holds_record(task_record_name(task));
  };
  while (auto report = agent_.take_report(step.now, is_unsaved))
    step.send(*link_.leader(), std::move(*report));
  acknowledge_assignments(step);
  const NodeId leader = link_.session_leader();
  if (link_.close_if_timed_out(step.now)) closed(step, leader, "the leader did not reply in time");
  if (!link_.check_due(step.now)) return false;
  wire::SessionCheck check = agent_.session_check();
  check.assignment_sequence = acknowledged_assignments_;
  check.info_hash = info_hash_;
  check.has_disk_error = disk_.error().has_value();
  late_ack_bytes_ = 0;
  step.send(*link_.leader(), check);
  return true;
}

Instant AgentSession::next_deadline() const {
  return earlier(link_.next_deadline(), is_open() ? agent_.report_due() : kNever);
}

}  // namespace es::node
