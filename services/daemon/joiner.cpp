#include "services/daemon/joiner.h"

#include <utility>

#include "core/driver/envelope.h"

namespace es::daemon {

Joiner::Joiner(loop::Loop& loop, identity::JoinToken token, std::vector<SocketAddress> managers,
               wire::JoinRequest request, Done done)
    : loop_(loop),
      token_(std::move(token)),
      authority_(*crypto::digest_from(token_.ca_digest)),
      key_(crypto::PrivateKey::generate()),
      request_(std::move(request)),
      done_(std::move(done)),
      to_ask_(std::move(managers)),
      next_(loop, [this] { ask_next(); }) {
  to_ask_.insert(to_ask_.end(), token_.managers.begin(), token_.managers.end());
  request_.secret = token_.secret;
  request_.signing_request = key_.make_request();
  next_.after(milliseconds(0));
}

void Joiner::ask_next() {
  call_.reset();
  while (!to_ask_.empty() && asked_.contains(to_ask_.front())) to_ask_.erase(to_ask_.begin());
  if (to_ask_.empty()) {
    if (!searched_)
      search();
    else if (!finder_)
      give_up();
    return;
  }
  const SocketAddress manager = to_ask_.front();
  to_ask_.erase(to_ask_.begin());
  asked_.insert(manager);
  call_ = std::make_unique<transport::NewcomerCall>(
      loop_, manager, authority_, driver::encode(driver::Envelope{node::Message{request_}}),
      kCallPatience,
      [this, manager](Result<std::string> answer) { answered(manager, std::move(answer)); });
}

// No known address has answered. Managers may still be on this LAN.
void Joiner::search() {
  searched_ = true;
  finder_ = std::make_unique<transport::DiscoveryFinder>(
      loop_, authority_,
      [this](std::vector<SocketAddress> found) {
        to_ask_.insert(to_ask_.end(), found.begin(), found.end());
        if (!call_) next_.after(milliseconds(0));
      },
      [this] {
        finder_.reset();
        if (!call_) next_.after(milliseconds(0));
      });
  if (const Status started = finder_->start(loop_.now() + transport::kSearchTime); !started.ok()) {
    tried_.push_back("LAN: " + started.error().message);
    finder_.reset();
    next_.after(milliseconds(0));
  }
}

void Joiner::failed(const SocketAddress& manager, const std::string& reason) {
  tried_.push_back(manager.to_string() + ": " + reason);
  next_.after(milliseconds(0));
}

void Joiner::answered(const SocketAddress& manager, Result<std::string> answer) {
  if (!answer.ok()) {
    tried_.push_back(answer.error().message);  // the message names the manager
    next_.after(milliseconds(0));
    return;
  }

  auto envelope = driver::decode_as(identity::MessageKind::kJoinReply, *answer);
  const auto* message = envelope.ok() ? std::get_if<node::Message>(&envelope->content) : nullptr;
  const auto* reply = message == nullptr ? nullptr : std::get_if<wire::JoinReply>(&message->body);
  if (reply == nullptr) {
    failed(manager, "unexpected reply");
  } else if (!reply->error.empty() && reply->ask_another) {
    failed(manager, reply->error);
  } else if (!reply->error.empty()) {
    finish(Error{Errc::kUnauthorized, reply->error});
  } else {
    welcome(*reply);
  }
}

void Joiner::welcome(const wire::JoinReply& reply) {
  std::vector<std::string> authorities = reply.other_authorities;
  authorities.insert(authorities.begin(), reply.ca_certificate);
  if (std::ranges::count(authorities, authority_, crypto::sha256) == 0)
    return finish(
        Error{Errc::kUnauthorized, "the manager's certificate authority does not match the token"});
  auto identity = crypto::NodeIdentity::parse(reply.certificate, key_.copy(), authorities);
  const wire::Membership& membership = reply.membership;
  if (!identity.ok())
    finish(std::move(identity).error());
  else if (identity->self() != PeerIdentity{membership.cluster, membership.node, membership.role})
    finish(corrupt("the manager's reply and its certificate are for different nodes"));
  else
    finish(Joined{membership, std::move(*identity), reply.unlock_key});
}

void Joiner::give_up() {
  std::string message = "cannot reach a manager of the cluster";
  for (const std::string& one : tried_) message += "; " + one;
  if (tried_.empty()) message += "; no manager was found on the LAN";
  message +=
      ". Check that a manager is running and on this network; run `edgeswarm join-token` on it to "
      "get a token with its "
      "current addresses";
  finish(Error{Errc::kTimeout, std::move(message)});
}

void Joiner::finish(Result<Joined> outcome) {
  if (done_) std::exchange(done_, nullptr)(std::move(outcome));
}

}  // namespace es::daemon
