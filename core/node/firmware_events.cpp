// How a node handles each event.

#include "core/identity/node_words.h"
#include "core/node/local_node.h"
#include "core/node/versions.h"

namespace es::node {

void LocalNode::on(Step& step, const PeerMessage& event) {
  if (kept_out_) return;
  const identity::Sender sender = sender_of(event.from, step.now);
  if (!may_say(event.from, kind_of(event.message.body), step.now))
    return turn_away(step, sender, event.from.node);
  if (event.from.node == step.self) return hear_namesake(step, event.message);
  if (!keeps_to_the_leader(step, event.from.node, event.message)) {
    ++refused_messages_;
    return;
  }
  if (is_another_board(event.from.node, event.message)) {
    ++refused_messages_;
    return repeat_verdict(step, event.from.node, event.message.incarnation);
  }
  // Do not count a manager that is accepted only because no known manager has spoken for a long
  // time: its first message would end that.
  if (sender_of(event.from, manager_heard_) >= identity::Sender::kManager)
    manager_heard_ = step.now;
  if (const auto* registration = std::get_if<wire::Register>(&event.message.body)) {
    if (!is_sound(step, event.from.node, *registration)) return;
  }
  if (const auto* report = std::get_if<wire::StatusReport>(&event.message.body)) {
    return receive(step, event.from, event.address, {tidied(*report), event.message.incarnation});
  }
  receive(step, event.from, event.address, event.message);
}

// Checks what a node says about itself. Refusals are logged now and then.
bool LocalNode::is_sound(Step& step, NodeId node, const wire::Register& registration) {
  Status sound = identity::check_description(registration.description);
  if (sound.ok() && !registration.address.ip.empty())
    sound = identity::check_address(registration.address);
  if (sound.ok()) return true;
  ++refused_messages_;
  if (step.now >= next_word_logged_) {
    next_word_logged_ = step.now + kRefusalLogPause;
    step.log("refused node " + node.to_string() + ": " + sound.error().message);
  }
  return false;
}

wire::StatusReport LocalNode::tidied(wire::StatusReport report) {
  std::erase_if(report.observations, [](wire::TaskObservation& seen) {
    return !identity::tidy_observation(seen.status);
  });
  return report;
}

void LocalNode::on(Step& step, const PeerRefused& event) {
  if (kept_out_) return;
  turn_away(step, sender_of(event.from, step.now), event.from.node);
}

void LocalNode::on(Step& step, const StrangerMessage& event) {
  const auto* request = std::get_if<wire::JoinRequest>(&event.message.body);
  if (request == nullptr) {
    ++refused_messages_;
    return;
  }
  const std::optional<Error> why_not =
      kept_out_ ? Error{Errc::kUnavailable, *kept_out_} : trouble();
  if (!replica_ || why_not) {
    wire::JoinReply refusal;
    refusal.request = request->request;
    refusal.error = why_not ? why_not->message
                            : "this node is not a manager; use the address of a manager to join";
    refusal.ask_another = true;
    step.out.add(AnswerStranger{event.connection, {std::move(refusal)}});
    return;
  }
  wire::JoinRequest forwarded = *request;
  forwarded.remote_ip = event.remote_ip;
  desk_.join(step, event.connection, std::move(forwarded));
}

void LocalNode::on(Step& step, const PeerLost& event) {
  if (kept_out_) return;
  door_.lost(event.node);
  if (replica_) replica_->peer_lost(event.node);
  if (link_.lost(step.now, event.node)) agent_.session_closed();
}

void LocalNode::on(Step& step, const BulkLost& event) {
  if (kept_out_) return;
  if (replica_) replica_->bulk_lost(event.node);
  if (leader_) leader_->bulk_lost(step, event.node);
  // The message that this agent is ready may be lost. A session check says the same.
  if (link_.leader() && link_.leader()->node == event.node && agent_.waits_for_assignments())
    link_.check_now(step.now);
}

void LocalNode::on(Step&, const AssignmentsUnsent& event) {
  if (leader_) leader_->assignments_unsent(event.node);
}

void LocalNode::on(Step& step, const CommandUnsent& event) {
  desk_.command_unsent(step.now, event.request);
}

void LocalNode::on(Step& step, const GossipDatagram& event) {
  if (!kept_out_) gossip_.receive(step.now, event.from, event.bytes);
}

void LocalNode::on(Step& step, const GossipSync& event) {
  if (!kept_out_) gossip_.receive_sync(step.now, event.bytes);
}

void LocalNode::on(Step& step, const TaskPrepared& event) {
  agent_.prepared(step.wall, event.task, event.outcome);
}

void LocalNode::on(Step& step, const ContainerProbed& event) {
  agent_.probed(step.now, step.wall, event.task, event.probe);
}

void LocalNode::on(Step& step, const ContainerChanged& event) {
  agent_.container_event(step.wall, event.task, event.event);
}

void LocalNode::on(Step& step, const ClientCommand& event) {
  const auto refuse = [&](const Error& error) {
    step.out.add(AnswerCommand{event.request, error});
  };
  if (kept_out_) return refuse({Errc::kUnavailable, *kept_out_});
  if (const auto why_not = trouble()) return refuse(*why_not);
  if (!replica_) return refuse(unavailable("this node is not a manager"));
  const auto objection =
      version_objection(replica_->tables(), replica_->feature_level(), event.command);
  if (objection) return refuse(*objection);
  desk_.command(step, event.request, event.command);
}

void LocalNode::on(Step& step, const ClientRead& event) {
  if (kept_out_)
    step.out.add(AnswerRead{event.request, Error{Errc::kUnavailable, *kept_out_}});
  else if (outdated_ || disk_trouble_)
    step.out.add(AnswerRead{event.request, *trouble()});
  else if (replica_)
    desk_.read(step, event.request);
  else
    step.out.add(AnswerRead{event.request, unavailable("this node is not a manager")});
}

void LocalNode::on(Step& step, const CertificateSigned& event) {
  if (leader_) leader_->certificate_signed(step, event);
}

void LocalNode::on(Step& step, const SigningRequestMade& event) {
  if (!link_.leader()) return;
  certificate_asked_ = true;
  step.send(*link_.leader(), wire::CertificateRequest{event.signing_request});
}

void LocalNode::on(Step& step, const CertificateInstalled& event) {
  certificate_installed(step, event.status);
}

void LocalNode::on(Step& step, const CertificateRenewalDue&) {
  if (kept_out_) return;
  certificate_retry_ = step.now;
}

void LocalNode::on(Step& step, const DescriptionChanged& event) {
  if (options_.description == event.description) return;
  options_.description = event.description;
  agent_.describe(event.description);
  agent_.session_closed();
  link_.reopen(step.now);
}

void LocalNode::on(Step& step, const LeaveRequested&) {
  // A node that is kept out has no leader
  if (link_.leader()) step.send(*link_.leader(), Leaving{});
  end_membership(step, "it left the cluster");
}

// settle() does everything else that depends on time.
void LocalNode::on(Step& step, const Tick&) {
  if (step.now < certificate_retry_) return;
  certificate_retry_ = step.now + kCertificateRetry;
  step.out.add(MakeSigningRequest{});
}

}  // namespace es::node
