#include "services/daemon/member/current_member.h"

#include <algorithm>
#include <utility>

#include "core/identity/join_token.h"
#include "core/membership/lifecycle.h"
#include "platform/linux/crypto/sha256.h"

namespace es::daemon {

namespace {

class Logs final : public api::LogStream {
 public:
  explicit Logs(std::shared_ptr<LogReceiver> receiver) : receiver_(std::move(receiver)) {}
  ~Logs() override { receiver_->close(); }
  void pause(bool paused) override { receiver_->pause(paused); }

 private:
  const std::shared_ptr<LogReceiver> receiver_;
};

}  // namespace

bool CurrentMember::has_leader() const {
  if (member_ == nullptr) return false;
  const node::LocalNode& node = member_->node();
  return node.leader() && liveness(*node.leader()) != NodeState::kDown && !node.service_error() &&
         !node.fence_reason();
}

const state::Tables* CurrentMember::tables() const {
  return member_ == nullptr ? nullptr : member_->node().tables();
}

NodeState CurrentMember::liveness(NodeId node) const {
  return member_ == nullptr ? NodeState::kUnknown : member_->node().liveness(node);
}

std::string CurrentMember::liveness_message(NodeId node) const {
  return member_ == nullptr ? std::string() : member_->node().liveness_message(node);
}

bool CurrentMember::is_reachable(NodeId manager) const {
  return member_ != nullptr && member_->node().is_reachable(manager, loop_.now());
}

std::string CurrentMember::join_token(NodeRole role) const {
  const auto cluster = cluster_row();
  if (!cluster) return {};
  identity::JoinToken token;
  token.role = role;
  const auto digest = crypto::sha256(cluster->root_ca.certificate);
  token.ca_digest = std::string(crypto::view(digest));
  token.secret =
      role == NodeRole::kManager ? cluster->join_secrets.manager : cluster->join_secrets.worker;
  for (const wire::ManagerAddress& manager : member_->node().replica()->managers()) {
    token.managers.push_back(manager.address);
  }
  // If the token is full, these replace the last managers: a board may reach no other address.
  const std::vector<SocketAddress> others = member_->other_addresses();
  token.managers.resize(
      std::min(token.managers.size(), identity::kMaxTokenAddresses - others.size()));
  token.managers.insert(token.managers.end(), others.begin(), others.end());
  return token.to_string();
}

api::TrustInfo CurrentMember::trust() const {
  if (member_ == nullptr) return {};
  const crypto::Certificate& ca = member_->identity().issuer();
  return {ca.to_pem(), std::string(ca.subject()), std::string(ca.public_key())};
}

void CurrentMember::begin_path_check() {
  if (member_) member_->driver().handle(node::PathCheckRequested{});
}

std::optional<PathCheck> CurrentMember::path_check() const {
  if (member_ == nullptr) return PathCheck();
  const PathCheck* const checked = member_->node().paths().checked();
  return checked == nullptr ? std::nullopt : std::optional(*checked);
}

void CurrentMember::barrier(Done<void> done) {
  if (member_ == nullptr) return done(membership::not_in_swarm());
  member_->driver().barrier(std::move(done));
}

Duration CurrentMember::time_without_leader() const {
  return member_ == nullptr ? Duration() : member_->time_without_leader();
}

void CurrentMember::submit(orchestrator::Command command, Done<orchestrator::CommandResult> done) {
  if (member_ == nullptr) return done(membership::not_in_swarm());
  member_->driver().submit(std::move(command), std::move(done));
}

std::unique_ptr<api::Subscription> CurrentMember::watch(
    std::function<void(const api::Notification&)> on_notification) {
  return watchers_.add(std::move(on_notification));
}

std::unique_ptr<api::LogStream> CurrentMember::fetch_logs(
    NodeId node, const wire::LogRequest& request, std::function<void(wire::LogBatch)> on_batch) {
  if (member_ == nullptr) {
    on_batch({{}, true, membership::not_in_swarm().message});
    return nullptr;
  }
  return std::make_unique<Logs>(member_->fetch_logs(node, request, std::move(on_batch)));
}

void CurrentMember::open_stream(NodeId node, const wire::StreamTarget& target,
                                StreamRelay::OnAnswer on_answer) {
  if (member_)
    member_->open_stream(node, target, std::move(on_answer));
  else
    on_answer(membership::not_in_swarm());
}

void CurrentMember::collect_readings(bool with_tasks, Duration timeout,
                                     Done<wire::ReadingsByNode> done) {
  if (tables() == nullptr) return done(wire::ReadingsByNode());
  member_->readings().collect(member_->other_live_nodes(), with_tasks, timeout, std::move(done));
}

std::optional<NodeId> MemberLink::leader() const {
  return current_.get() == nullptr ? std::nullopt : current_.get()->node().leader();
}

bool MemberLink::is_down(NodeId node) const {
  return current_.get() == nullptr || current_.liveness(node) == NodeState::kDown;
}

Status MemberLink::send(NodeId to, const driver::Envelope& envelope, const SocketAddress& address) {
  Member* const member = current_.get();
  if (member == nullptr) return unavailable("this node is not in a cluster");
  if (to != member->node().membership().node)
    return member->driver().send_out_of_band(to, envelope, address);
  loopback_(to, envelope);
  return {};
}

}  // namespace es::daemon
