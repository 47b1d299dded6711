#pragma once
// Control: implements the interface that the API uses to control the daemon.

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "services/api/cluster_control.h"

namespace es::daemon {

class Daemon;

class Control final : public api::ClusterControl {
 public:
  // `daemon` outlives this object.
  explicit Control(Daemon& daemon) : daemon_(daemon) {}

  api::LocalStatus status() const override;
  ports::HostInfo board() const override;
  BoardReadings read_board() const override;
  api::DaemonInfo daemon_info() const override;
  NodeDescription description() const override;
  std::vector<Task> local_tasks() const override;
  const Health* health_of(TaskId task) const override;
  std::optional<TaskStatus> observed_status(TaskId task) const override;
  std::vector<Network> local_networks() const override;
  WallTime now() const override;
  std::unique_ptr<api::Subscription> after(Duration delay, std::function<void()> callback) override;
  std::string random_bytes(size_t count) override;
  std::vector<api::Metric> metrics() const override;

  const state::Tables* tables() const override;
  NodeState liveness(NodeId node) const override;
  std::string liveness_message(NodeId node) const override;
  bool is_reachable(NodeId manager) const override;
  std::string join_token(NodeRole role) const override;
  api::TrustInfo trust() const override;

  void barrier(Done<void> done) override;
  void submit(orchestrator::Command command, Done<orchestrator::CommandResult> done) override;
  std::unique_ptr<api::Subscription> watch(
      std::function<void(const api::Notification&)> on_notification) override;
  std::unique_ptr<api::LogStream> fetch_logs(NodeId node, const wire::LogRequest& request,
                                             std::function<void(wire::LogBatch)> on_batch) override;

  void init(api::InitOptions options, Done<NodeId> done) override;
  void join(api::JoinOptions options, Done<void> done) override;
  void leave(bool force, Done<void> done) override;
  Status unlock(std::string_view key) override;
  Result<RootCa> create_ca() override;

  ports::Images& images() override;
  ports::ImageDistribution* image_distribution() override;
  container_api::Context* container_context() override;
  ports::Volumes* volumes() override;
  std::unique_ptr<api::ImageLoad> load_image(api::ImageLoad::Events events) override;

 private:
  Daemon& daemon_;
};

}  // namespace es::daemon
