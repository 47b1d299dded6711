#include "services/daemon/membership/joiner.h"

#include <utility>

#include "core/driver/envelope.h"
#include "services/daemon/membership/network_address.h"

namespace es::daemon {

Joiner::Joiner(loop::Loop& loop, const identity::JoinToken& token,
               std::vector<SocketAddress> managers, wire::JoinRequest request,
               Done<JoinResult> done)
    : loop_(loop),
      ca_digest_(*crypto::digest_from(token.ca_digest)),
      key_(crypto::PrivateKey::generate()),
      request_(std::move(request)),
      done_(std::move(done)),
      candidates_(std::move(managers)),
      next_timer_(loop, [this] { try_next_manager(); }) {
  candidates_.insert(candidates_.end(), token.managers.begin(), token.managers.end());
  request_.secret = token.secret;
  request_.signing_request = key_.make_csr();
  next_timer_.after(milliseconds(0));
}

void Joiner::try_next_manager() {
  call_.reset();
  while (!candidates_.empty() && contacted_.contains(candidates_.front()))
    candidates_.erase(candidates_.begin());
  if (candidates_.empty()) {
    if (!has_started_discovery_)
      start_discovery();
    else if (!finder_)
      fail_unreachable();
    return;
  }
  const SocketAddress manager = candidates_.front();
  candidates_.erase(candidates_.begin());
  contacted_.insert(manager);
  call_ = std::make_unique<transport::JoinCall>(
      loop_, manager, ca_digest_, driver::encode(driver::Envelope{node::Message{request_}}),
      kJoinRequestTimeout,
      [this, manager](Result<std::string> bytes) { on_reply(manager, std::move(bytes)); });
}

// No known address has replied. Managers may still be on this LAN.
void Joiner::start_discovery() {
  has_started_discovery_ = true;
  finder_ = std::make_unique<transport::DiscoveryFinder>(
      loop_, ca_digest_,
      [this](std::vector<SocketAddress> found) {
        prefer_on_link(found);
        candidates_.insert(candidates_.end(), found.begin(), found.end());
        if (!call_) next_timer_.after(milliseconds(0));
      },
      [this] {
        finder_.reset();
        if (!call_) next_timer_.after(milliseconds(0));
      });
  if (const Status started = finder_->start(loop_.now() + transport::kDiscoveryTimeout);
      !started.ok()) {
    finder_.reset();
    on_failure("LAN: " + started.error().message);
  }
}

void Joiner::on_failure(const std::string& failure) {
  failures_.push_back(failure);
  next_timer_.after(milliseconds(0));
}

void Joiner::on_reply(const SocketAddress& manager, Result<std::string> bytes) {
  if (!bytes.ok()) return on_failure(bytes.error().message);  // the message names the manager

  auto envelope = driver::decode_as(identity::MessageKind::kJoinReply, *bytes);
  const auto* message = envelope.ok() ? std::get_if<node::Message>(&envelope->content) : nullptr;
  const auto* reply = message == nullptr ? nullptr : std::get_if<wire::JoinReply>(&message->body);
  if (reply == nullptr) return on_failure(manager.to_string() + ": unexpected reply");
  if (reply->error.empty()) return finish(check_reply(*reply));
  if (reply->ask_another) return on_failure(manager.to_string() + ": " + reply->error);
  finish(Error{Errc::kUnauthorized, reply->error});
}

Result<JoinResult> Joiner::check_reply(const wire::JoinReply& reply) const {
  std::vector<std::string> ca_certificates = reply.other_ca_certificates;
  ca_certificates.insert(ca_certificates.begin(), reply.ca_certificate);
  if (std::ranges::count(ca_certificates, ca_digest_, crypto::sha256) == 0)
    return Error{Errc::kUnauthorized,
                 "the manager's certificate authority does not match the token"};
  ES_TRY(auto own, crypto::NodeIdentity::parse(reply.certificate, key_.copy(), ca_certificates));
  const wire::Membership& membership = reply.membership;
  if (own.self() != PeerIdentity{membership.cluster, membership.node, membership.role})
    return corrupt("the manager's reply and its certificate are for different nodes");
  return JoinResult{membership, std::move(own), reply.unlock_key};
}

void Joiner::fail_unreachable() {
  std::string message = "cannot reach a manager of the cluster";
  for (const std::string& one : failures_) message += "; " + one;
  if (failures_.empty()) message += "; no manager was found on the LAN";
  message +=
      ". Check that a manager is running and on this network; run `edgeswarm join-token` on it to "
      "get a token with its current addresses";
  finish(Error{Errc::kTimeout, std::move(message)});
}

void Joiner::finish(Result<JoinResult> outcome) {
  if (done_) std::exchange(done_, nullptr)(std::move(outcome));
}

}  // namespace es::daemon
