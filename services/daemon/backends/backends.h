#pragma once
// The API's backends for this machine. CurrentMember and MembershipController are the other two.

#include <memory>
#include <string>
#include <vector>

#include "platform/linux/crypto/random.h"
#include "platform/linux/dataplane/address_probe.h"
#include "platform/linux/os/wall_clock.h"
#include "services/daemon/api/backends.h"
#include "services/daemon/host/node_readings.h"
#include "services/daemon/resources.h"

namespace es::daemon {

class LinuxSystem final : public api::SystemBackend {
 public:
  explicit LinuxSystem(loop::Loop& loop) : loop_(loop) {}

  WallTime now() const override { return os::wall_now(); }
  std::unique_ptr<api::Subscription> after(Duration delay, std::function<void()> callback) override;
  std::string random_bytes(size_t count) override { return crypto::random_bytes(count); }
  Result<RootCa> create_ca() override;
  void probe_address(const FloatingAddress& address, Done<void> done) override {
    probe_.start(address, std::move(done));
  }

 private:
  loop::Loop& loop_;
  dataplane::AddressProbe probe_{loop_};
};

class LocalHost final : public api::HostBackend {
 public:
  // `client_jobs`: those of services/daemon/container_api. It outlives this object.
  LocalHost(const Resources& resources, const loop::Jobs& client_jobs)
      : node_(resources), client_jobs_(client_jobs) {}

  ports::HostInfo board() const override { return node_.host.info(); }
  BoardReadings read_board() const override { return node_.host.read_board(); }
  wire::NodeReadings readings(bool with_tasks) const override {
    return read_node(node_, with_tasks);
  }
  api::DaemonInfo daemon_info() const override;
  NodeDescription description() const override { return node_.host.description(); }
  void add_metrics(api::MetricList& all) const override;
  Status begin_trial() override { return node_.upgrader.begin_trial(); }
  void offer_key_list(std::string text, Done<void> done) override {
    node_.upgrader.key_list().offer(std::move(text), std::move(done));
  }

 private:
  const Resources& node_;
  const loop::Jobs& client_jobs_;
};

class LocalTasks final : public api::TaskBackend {
 public:
  explicit LocalTasks(const Resources& resources) : node_(resources) {}

  std::vector<Task> local_tasks() const override;
  std::optional<Labels> named_volumes() const override;
  std::optional<TaskStatus> observed_status(TaskId task) const override;
  const Health* health_of(TaskId task) const override;
  std::vector<Network> local_networks() const override;
  void request_restart(TaskId task) override;
  bool waive_lease(const std::string& volume) override;

 private:
  const Resources& node_;
};

class LocalStorage final : public api::StorageBackend {
 public:
  explicit LocalStorage(const Resources& resources) : node_(resources) {}

  ports::Images& images() override { return node_.images; }
  std::unique_ptr<api::ImageLoad> load_image(api::ImageLoad::Events events) override;
  ports::ImageDistribution* image_distribution() override { return &node_.image_distribution; }
  ports::Volumes* volumes() override;

 private:
  void finish_loads();

  const Resources& node_;
  // Loads that are answered when the log has their images, so that a deploy through any manager
  // finds them; or at the deadline.
  std::vector<std::function<void()>> loaded_;
  Instant deadline_;
  loop::Timer timer_{node_.loop, [this] { finish_loads(); }};
};

}  // namespace es::daemon
