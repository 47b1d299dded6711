#pragma once
// CurrentMember: holds the Member while this node is in a cluster, and gives the API its view of
// that cluster. It outlives all memberships, so others may keep a reference to it.

#include <memory>
#include <string>

#include "services/daemon/api/backends.h"
#include "services/daemon/member/member.h"

namespace es::daemon {

class CurrentMember final : public api::ClusterBackend {
 public:
  explicit CurrentMember(loop::Loop& loop) : loop_(loop) {}

  // Null unless this node is a member. Do not keep the pointer.
  Member* get() const { return member_.get(); }
  // The old member's waiting requests fail, and their callbacks already see the new one.
  void set(std::unique_ptr<Member> member) { member_ = std::move(member); }
  void notify(const api::Notification& notification) const { watchers_.notify(notification); }

  // True if this node is in service, and knows a leader that is not down.
  bool has_leader() const;

  const state::Tables* tables() const override;
  NodeState liveness(NodeId node) const override;
  std::string liveness_message(NodeId node) const override;
  bool is_reachable(NodeId manager) const override;
  std::string join_token(NodeRole role) const override;
  api::TrustInfo trust() const override;
  void begin_path_check() override;
  std::optional<PathCheck> path_check() const override;
  void barrier(Done<void> done) override;
  Duration time_without_leader() const override;
  void submit(orchestrator::Command command, Done<orchestrator::CommandResult> done) override;
  std::unique_ptr<api::Subscription> watch(
      std::function<void(const api::Notification&)> on_notification) override;
  std::unique_ptr<api::LogStream> fetch_logs(NodeId node, const wire::LogRequest& request,
                                             std::function<void(wire::LogBatch)> on_batch) override;
  void collect_readings(bool with_tasks, Duration timeout,
                        Done<wire::ReadingsByNode> done) override;
  void set_clocks(const wire::SetClock& request) override { member_->set_clocks(request); }
  void open_stream(NodeId node, const wire::StreamTarget& target,
                   StreamRelay::OnAnswer on_answer) override;

  // Serves the streams of every member to this node's tasks. Set it before the loop runs.
  StreamRelay::Connect connect_stream;
  // Receives the history of problems from other managers. Set it before the loop runs.
  std::function<void(NodeId from, const wire::HistorySync&)> on_history;

 private:
  loop::Loop& loop_;
  api::Watchers<api::Notification> watchers_;
  std::unique_ptr<Member> member_;
};

// Connects image distribution to the current member.
class MemberLink final : public distribution::ClusterLink {
 public:
  // Must deliver a message of this node to itself in a later turn of the loop.
  using Loopback = std::function<void(NodeId self, const driver::Envelope&)>;

  // `current` outlives this object.
  MemberLink(const CurrentMember& current, Loopback loopback)
      : current_(current), loopback_(std::move(loopback)) {}

  std::optional<NodeId> leader() const override;
  const state::Tables* tables() const override { return current_.tables(); }
  bool is_down(NodeId node) const override;
  Status send(NodeId to, const driver::Envelope& envelope, const SocketAddress& address) override;

 private:
  const CurrentMember& current_;
  Loopback loopback_;
};

}  // namespace es::daemon
