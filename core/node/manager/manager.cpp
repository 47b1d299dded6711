#include "core/node/manager/manager.h"

#include <algorithm>
#include <utility>

#include "core/node/leader/versions.h"
#include "core/node/manager/quiescence.h"

namespace es::node {

namespace {

GossipState gossip_state_of(const gossip::MemberRecord& member) {
  if (member.live()) return GossipState::kAlive;
  return member.state == gossip::MemberState::kLeft ? GossipState::kLeft : GossipState::kDead;
}

// Returns why the leader of `term` no longer leads.
const char* step_down_reason(const raft::Raft& raft, raft::Term term) {
  if (raft.term() != term) return "a later term has begun";
  return raft::is_voter(raft.config(), raft.id()) ? "too few managers replied for a quorum"
                                                  : "it is no longer a voter";
}

}  // namespace

Status Manager::start(const ports::Loaded& loaded) {
  if (membership_.record().role != NodeRole::kManager) return {};
  return writes_.has_deferred_reset() ? start_replica(writes_.deferred_log())
                                      : start_replica(loaded);
}

Status Manager::start_replica(const ports::Loaded& loaded) {
  ES_TRY(replica_,
         Replica::start(membership_.record().raft_id, prng_.next(), loaded, options_.bounds));
  if (membership_.fence_reason()) replica_->halt();
  for (const wire::ManagerAddress& manager : membership_.record().managers) add_address(manager);
  return {};
}

void Manager::add_address(const wire::ManagerAddress& manager) {
  if (replica_) replica_->add_address(manager);
}

void Manager::set_role(Step& step, NodeRole role, uint64_t raft_id) {
  membership_.set_role(role, raft_id);
  outdated_ = false;
  if (role == NodeRole::kWorker) {
    close(step, "it was demoted");
    step.out.node_statuses_changed = true;
    return step.log("manager").info("this node is now a worker", {{"reason", "it was demoted"}});
  }
  step_down(step, "it has a new Raft ID");
  const Status started = start_replica({});
  ES_ASSERT(started.ok());  // an empty log is always valid
  if (disk_.has_failed()) replica_->halt();
  step.log("manager").info("this node is now a manager",
                           {{"reason", "it was promoted"}, {"raft_id", raft_id}});
}

void Manager::step_down(Step& step, std::string_view reason) {
  if (!leader_) return;
  step.log("manager").info("this node stepped down as leader",
                           {{"term", leader_->term()}, {"reason", reason}});
  leader_.reset();
}

void Manager::close(Step& step, std::string_view reason) {
  step_down(step, reason);
  replica_.reset();
  forwarder_.refuse_all(step, unavailable("this node is no longer a manager"));
}

void Manager::halt(Step& step, std::string_view reason, const Error& refusal, const char* advice) {
  step_down(step, reason);
  if (replica_) replica_->halt();
  release_early_requests(step);
  forwarder_.refuse_all(step, refusal, advice);
}

void Manager::disk_failed(Step& step) {
  if (replica_) {
    step.log("manager").error("this manager is out of service", {{"reason", "its disk fails"}});
    replica_->unquiesce(step);
  }
  halt(step, "its disk fails", {Errc::kIo, *disk_.error()},
       "The change may have been made: check when the disk works again");
}

void Manager::fenced(Step& step) {
  halt(step, "it is fenced", unavailable(*membership_.fence_reason()), kCheckOutcomeAdvice);
}

// The other managers continue, and so do the tasks of this node. Nothing is written after the last
// entry that this version understands, so an updated daemon continues from there.
void Manager::halt_outdated(Step& step) {
  outdated_ = true;
  step.log("manager").error(kOutdated);
  halt(step, "its version is too old", *service_error(),
       "The change may have been made: ask another manager");
}

std::optional<Error> Manager::service_error() const {
  if (outdated_) return precondition(kOutdated);
  const auto disk = disk_.error();
  return disk ? std::optional(Error{Errc::kIo, *disk}) : std::nullopt;
}

// While the disk hangs, new commands are refused at once, and waiting ones when their time is over.
void Manager::submit(Step& step, const ClientCommand& command) {
  const auto& fence = membership_.fence_reason();
  std::optional<Error> error = fence ? unavailable(*fence) : service_error();
  if (!error && !replica_) error = unavailable("this node is not a manager");
  if (!error) error = version_error(replica_->tables(), replica_->feature_level(), command.command);
  if (error) return step.out.add(CompleteCommand{command.request, *error});
  forwarder_.command(step, command.request, command.command);
}

// Reads continue while the disk hangs, because they may need no write.
void Manager::submit(Step& step, const ClientRead& read) {
  if (const auto& fence = membership_.fence_reason())
    step.out.add(CompleteRead{read.request, unavailable(*fence)});
  else if (outdated_ || disk_.has_failed())
    step.out.add(CompleteRead{read.request, *service_error()});
  else if (replica_)
    forwarder_.read(step, read.request);
  else
    step.out.add(CompleteRead{read.request, unavailable("this node is not a manager")});
}

void Manager::submit(Step& step, const UnauthenticatedMessage& event, wire::JoinRequest request) {
  const auto& fence = membership_.fence_reason();
  std::optional<Error> error = fence ? unavailable(*fence) : service_error();
  if (!error && !replica_)
    error = unavailable("this node is not a manager; use the address of a manager to join");
  if (error)
    return step.out.add(ReplyToJoiner{event.connection, {ask_another(request, error->message)}});
  request.remote_ip = event.remote_ip;
  forwarder_.join(step, event.connection, std::move(request));
}

// While too much waits for the disk, drops messages that cause more writes, as a network might. The
// leader sends them again. Votes and heartbeats are accepted, because a slow disk is no reason for
// an election.
void Manager::receive(Step& step, NodeId from, const SocketAddress& address,
                      const raft::Message& message) {
  if (!replica_) return;
  if (replica_->is_halted()) return refuse_quiescence(step, from, address, message);
  const bool grows = std::holds_alternative<raft::Append>(message.body) ||
                     std::holds_alternative<raft::SnapshotChunk>(message.body);
  if (grows && writes_.is_full()) return writes_.held_back();
  replica_->receive(from, address, message);
}

void Manager::pass_to_leader(Step& step, NodeId from, LeaderRequest request) {
  const bool leads = replica_ && replica_->leads();
  if (!leader_ && leads && early_requests_.size() < kMaxEarlyRequests) {
    early_requests_.emplace_back(from, std::move(request));
  } else if (auto* join = std::get_if<wire::JoinRequest>(&request)) {
    if (leader_) return leader_->join(step, from, std::move(*join));
    step.send(from, {},
              ask_another(*join, "the managers are electing a leader; try again in a moment"));
  } else {
    CommandRequest& command = std::get<CommandRequest>(request);
    if (leader_) return leader_->command(step, from, std::move(command));
    if (leads) return step.send(from, {}, refusal_of(command.request, leader_is_busy()));
    CommandReply reply;
    reply.request = command.request;
    reply.not_leader = true;
    step.send(from, {}, std::move(reply));
  }
}

// Handles early requests again: either the leader is ready now, or this node no longer leads.
void Manager::release_early_requests(Step& step) {
  if (early_requests_.empty() || (!leader_ && replica_ && replica_->leads())) return;
  for (auto& [from, request] : std::exchange(early_requests_, {}))
    pass_to_leader(step, from, std::move(request));
}

NotLeader Manager::leader_hint() const {
  if (!replica_) return {};
  const auto known = replica_->leader();
  const bool is_other = known && known->node != membership_.record().node;
  return {replica_->raft().term(), is_other ? *known : wire::ManagerAddress{}};
}

// Raft is not told of a death, or a rumour could depose the leader. A suspicion has ended its
// quiescence, and its own timeout is shorter than that of gossip.
void Manager::member_changed(Step& step, const gossip::MemberRecord& member) {
  if (leader_) leader_->set_gossip_state(step, member.node, gossip_state_of(member));
}

void Manager::link_changed(Instant now, bool has_link) {
  if (link_.is_up == has_link) return;
  link_ = {has_link, now};
  if (leader_) leader_->set_link(link_);
}

void Manager::set_shutting_down(Instant now, bool is_shutting_down) {
  is_shutting_down_ = is_shutting_down;
  hand_over_deadline_ = is_shutting_down ? now + kHandOverTimeout : kNever;
}

bool Manager::is_handing_over() const {
  return hand_over_deadline_ != kNever && leader_ && replica_->raft().config().voters.size() > 1;
}

std::vector<NodeId> Manager::advance(Step& step, const LeaderLink& link) {
  if (step.now >= hand_over_deadline_) hand_over_deadline_ = kNever;
  std::vector<NodeId> removed;
  if (replica_ && replica_->is_outdated() && !outdated_) halt_outdated(step);
  if (!is_running()) return removed;
  update_quiescence(*replica_, leader(), link, gossip_,
                    !forwarder_.is_empty() || disk_.hangs() || is_shutting_down_);
  replica_->tick(step.now);
  raft::Index diverged = 0;
  do {
    const ReplicaOutput output = replica_->pump(step, writes_);
    diverged = std::max(diverged, output.diverged);
    if (output.restored) membership_.forget_removed(gossip_, tables());
    if (output.soft_state_changed) step.out.node_statuses_changed = true;
    update_leader(step);
    release_early_requests(step);
    if (leader_) leader_->applied(step, output);
    for (const state::Event& event : output.events) {
      const auto* node = std::get_if<state::Altered<es::Node>>(&event);
      if (node == nullptr || !node->removed()) continue;
      gossip_.forget(node->before->id);
      removed.push_back(node->before->id);
      step.out.add(Disconnect{node->before->id});
    }
    step.out.changes.insert(step.out.changes.end(), output.events.begin(), output.events.end());
    if (replica_->is_outdated()) {
      halt_outdated(step);
      return removed;
    }
    forwarder_.read_results(step.now, output.reads);
    // While too much waits for the disk, the leader starts nothing. The next completed write wakes
    // it.
    if (leader_ && disk_.is_overloaded())
      leader_->hand_over(step, "another manager has a faster disk",
                         replica_->raft().log().durable_index() + 1);
    else if (leader_ && disk_.hangs())
      leader_->hand_over(step, "the disk of this node is not responding");
    if (leader_ && is_shutting_down_) leader_->hand_over(step, "this node shuts down");
    if (leader_ && !replica_->is_backed_up()) leader_->advance(step);
    forwarder_.advance(step, *replica_, service_error());
  } while (replica_->raft().has_output());
  if (leader_state_hash_) diverged = std::max(diverged, compare_state_hashes());
  if (diverged != 0) resync_from_leader(step, diverged);
  return removed;
}

Instant Manager::next_deadline() const {
  if (!replica_) return kNever;
  const Instant next =
      std::min({replica_->next_deadline(), forwarder_.next_deadline(), hand_over_deadline_});
  return leader_ && !replica_->is_backed_up() ? earlier(next, leader_->next_deadline()) : next;
}

// A leader starts its work when this node has applied all entries of earlier terms. The first entry
// of its own term proves this (Raft §8).
void Manager::update_leader(Step& step) {
  const raft::Raft& raft = replica_->raft();
  const bool leads = replica_->leads();
  if (raft.leader() != 0) first_leader_at_ = earlier(first_leader_at_, step.now);
  if (leader_ && (!leads || leader_->term() != raft.term())) {
    step_down(step, replica_->is_outdated() ? "its version is too old"
                                            : step_down_reason(raft, leader_->term()));
  }
  if (leader_ || !leads || raft.log().term(replica_->applied_index()) != raft.term()) return;
  NodeLiveness liveness(step.self);
  liveness.set_link(link_);
  liveness.set_startup(first_leader_at_, step.now);
  for (const auto& [id, node] : replica_->tables().rows<es::Node>()) liveness.admit(step.now, id);
  for (const auto& [id, member] : gossip_.members()) {
    liveness.set_gossip_state(id, gossip_state_of(member.record), member.since);
    liveness.set_extra_timeout(id, member.extra_timeout);
  }
  step.log("manager").info("this node now leads the cluster",
                           {{"term", raft.term()}, {"reason", "it won the election"}});
  leader_ = std::make_unique<Leader>(step, *replica_, std::move(liveness), options_.gossip_port);
}

void Manager::receive(const StateHashCheck& check) {
  if (is_running() && !replica_->leads() && check.term == replica_->raft().term())
    leader_state_hash_ = check;
}

// Returns the index at which the tables are known to differ from the leader's; 0: none.
raft::Index Manager::compare_state_hashes() {
  const StateHashCheck check = *std::exchange(leader_state_hash_, std::nullopt);
  if (replica_->leads() || check.term != replica_->raft().term()) return 0;
  const auto comparison = replica_->state_hashes().compare(check.index, check.state_hash);
  if (comparison == StateHashLog::Comparison::kNotYet) leader_state_hash_ = check;
  return comparison == StateHashLog::Comparison::kDiffers ? check.index : 0;
}

// Tables that differ from the leader's (state_hash_log.h explains how this happens) are useless,
// because all new entries build on the leader's. The manager drops everything that it got from
// Raft, and heals like one whose disk lost its log: until it has the leader's whole log, it does
// not lead, and votes only for managers that have at least as much as it had.
void Manager::resync_from_leader(Step& step, raft::Index index) {
  step.log("manager").error(
      "this manager's state differs from the leader's at the same log index: the cluster was "
      "split in two, for example because a copied SD card voted while the network was cut. This "
      "manager discards its state and copies the leader's; changes made on this side of the split "
      "are lost",
      {{"index", index}});
  replica_->unquiesce(step);
  const ports::Loaded fresh = replica_->without_log();
  writes_.forget_raft();
  ports::Batch batch;
  batch.reset_log = true;
  batch.hard_state = fresh.hard_state;
  for (const auto& [name, value] : fresh.records) batch.records[name] = value;
  writes_.add(std::move(batch));
  forwarder_.refuse_all(
      step, unavailable("this manager is copying the leader's state; try again in a moment"));
  const Status restarted = start(fresh);
  ES_ASSERT(restarted.ok());  // an empty log is always valid
}

}  // namespace es::node
