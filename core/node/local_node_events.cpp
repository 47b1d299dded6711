// How a node handles each event.

#include "core/identity/node_validation.h"
#include "core/node/leader/versions.h"
#include "core/node/local_node.h"

namespace es::node {

void LocalNode::on(Step& step, const PeerMessage& event) {
  if (fence_reason_) return;
  const identity::Sender sender = sender_of(event.from, step.now);
  if (!authorize(event.from, kind_of(event.message.body), step.now))
    return refuse_message(step, sender, event.from.node);
  if (event.from.node == step.self) return receive_from_clone(step, event.message);
  if (!check_leader_incarnation(step, event.from.node, event.message)) {
    ++refused_messages_;
    return;
  }
  if (is_from_clone(event.from.node, event.message)) {
    ++refused_messages_;
    return resend_fence(step, event.from.node, event.message.incarnation);
  }
  // Do not count a manager that is accepted only because no known manager has sent anything for a
  // long time: its first message would end that.
  if (sender_of(event.from, last_manager_contact_) >= identity::Sender::kManager)
    last_manager_contact_ = step.now;
  if (const auto* registration = std::get_if<wire::Register>(&event.message.body)) {
    if (!validate_registration(step, event.from.node, *registration)) return;
  }
  if (const auto* report = std::get_if<wire::StatusReport>(&event.message.body)) {
    return receive(step, event.from, event.address,
                   {sanitized(*report), event.message.incarnation});
  }
  receive(step, event.from, event.address, event.message);
}

// Validates a node's description and address. Logs a refusal at most once per kRefusalLogInterval.
bool LocalNode::validate_registration(Step& step, NodeId node, const wire::Register& registration) {
  Status valid = identity::check_description(registration.description);
  if (valid.ok() && !registration.address.ip.empty())
    valid = identity::check_address(registration.address);
  if (valid.ok()) return true;
  ++refused_messages_;
  if (step.now >= next_refusal_log_) {
    next_refusal_log_ = step.now + kRefusalLogInterval;
    step.legacy_log("refused node " + node.to_string() + ": " + valid.error().message);
  }
  return false;
}

wire::StatusReport LocalNode::sanitized(wire::StatusReport report) {
  std::erase_if(report.observations, [](wire::TaskObservation& seen) {
    return !identity::sanitize_observation(seen.status);
  });
  return report;
}

void LocalNode::on(Step& step, const PeerRefused& event) {
  if (fence_reason_) return;
  refuse_message(step, sender_of(event.from, step.now), event.from.node);
}

void LocalNode::on(Step& step, const UnauthenticatedMessage& event) {
  const auto* request = std::get_if<wire::JoinRequest>(&event.message.body);
  if (request == nullptr) {
    ++refused_messages_;
    return;
  }
  const std::optional<Error> error =
      fence_reason_ ? Error{Errc::kUnavailable, *fence_reason_} : service_error();
  if (!replica_ || error) {
    wire::JoinReply refusal;
    refusal.request = request->request;
    refusal.error =
        error ? error->message : "this node is not a manager; use the address of a manager to join";
    refusal.ask_another = true;
    step.out.add(ReplyToJoiner{event.connection, {std::move(refusal)}});
    return;
  }
  wire::JoinRequest forwarded = *request;
  forwarded.remote_ip = event.remote_ip;
  forwarder_.join(step, event.connection, std::move(forwarded));
}

void LocalNode::on(Step& step, const PeerLost& event) {
  if (fence_reason_) return;
  clone_detector_.peer_lost(event.node);
  if (replica_) replica_->peer_lost(event.node);
  if (link_.lost(step.now, event.node)) agent_.session_closed();
}

void LocalNode::on(Step& step, const BulkLost& event) {
  if (fence_reason_) return;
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
  forwarder_.command_unsent(step.now, event.request);
}

void LocalNode::on(Step& step, const GossipDatagram& event) {
  if (!fence_reason_) gossip_.receive(step.now, event.from, event.bytes);
}

void LocalNode::on(Step& step, const GossipSync& event) {
  if (!fence_reason_) gossip_.receive_sync(step.now, event.bytes);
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
    step.out.add(CompleteCommand{event.request, error});
  };
  if (fence_reason_) return refuse({Errc::kUnavailable, *fence_reason_});
  if (const auto failure = service_error()) return refuse(*failure);
  if (!replica_) return refuse(unavailable("this node is not a manager"));
  const auto error = version_error(replica_->tables(), replica_->feature_level(), event.command);
  if (error) return refuse(*error);
  forwarder_.command(step, event.request, event.command);
}

void LocalNode::on(Step& step, const ClientRead& event) {
  if (fence_reason_)
    step.out.add(CompleteRead{event.request, Error{Errc::kUnavailable, *fence_reason_}});
  else if (outdated_ || disk_error_)
    step.out.add(CompleteRead{event.request, *service_error()});
  else if (replica_)
    forwarder_.read(step, event.request);
  else
    step.out.add(CompleteRead{event.request, unavailable("this node is not a manager")});
}

void LocalNode::on(Step& step, const CertificateSigned& event) {
  if (leader_) leader_->certificate_signed(step, event);
}

void LocalNode::on(Step& step, const SigningRequestMade& event) {
  if (!link_.leader()) return;
  certificate_requested_ = true;
  step.send(*link_.leader(), wire::CertificateRequest{event.signing_request});
}

void LocalNode::on(Step& step, const CertificateInstalled& event) {
  certificate_installed(step, event.status);
}

void LocalNode::on(Step& step, const CertificateRenewalDue&) {
  if (fence_reason_) return;
  certificate_retry_ = step.now;
}

void LocalNode::on(Step& step, const DescriptionChanged& event) {
  if (options_.description == event.description) return;
  options_.description = event.description;
  agent_.set_description(event.description);
  agent_.session_closed();
  link_.reopen(step.now);
}

void LocalNode::on(Step& step, const LeaveRequested&) {
  // A fenced node has no leader
  if (link_.leader()) step.send(*link_.leader(), Leaving{});
  end_membership(step, "it left the cluster");
}

// run_to_completion() does everything else that depends on time.
void LocalNode::on(Step& step, const Tick&) {
  if (step.now < certificate_retry_) return;
  certificate_retry_ = step.now + kCertificateRetryInterval;
  step.out.add(MakeSigningRequest{});
}

}  // namespace es::node
