#pragma once
// Fakes of the API's backends, except that of the cluster (fake_cluster.h). Tests may change their
// public members.

#include <deque>
#include <map>
#include <string>
#include <vector>

#include "services/daemon/api/backends.h"

namespace es::daemon::api {

// Removes its number from the map when it is destroyed.
template <class Interface, class Map>
struct Registration : Interface {
  Map& map;
  uint64_t number;
  Registration(Map& in, uint64_t with) : map(in), number(with) {}
  ~Registration() override { map.erase(number); }
};

// Virtual time, and the callbacks of all fakes.
class FakeSystem final : public SystemBackend {
 public:
  void post(std::function<void()> callback) { due_.push_back(std::move(callback)); }
  // Runs the callbacks that were posted before this call.
  void deliver();
  void advance(Duration time) { elapsed_ = elapsed_ + time; }
  void fire_timers();
  Instant instant() const { return Instant{seconds(1000).ns} + elapsed_; }

  WallTime now() const override { return WallTime{1'763'613'664'000'000'000} + elapsed_; }
  std::unique_ptr<Subscription> after(Duration delay, std::function<void()> callback) override;
  std::string random_bytes(size_t count) override { return std::string(count, 'r'); }
  Result<RootCa> create_ca() override { return RootCa{"certificate", "key"}; }
  void probe_address(const FloatingAddress&, Done<void> done) override { done({}); }

 private:
  using Timers = std::map<uint64_t, std::pair<Instant, std::function<void()>>>;

  Duration elapsed_;
  std::deque<std::function<void()>> due_;
  Timers timers_;
  uint64_t last_timer_ = 0;
};

struct FakeHost final : HostBackend {
  NodeDescription described;
  bool memory_controller = true;

  ports::HostInfo board() const override;
  BoardReadings read_board() const override { return {}; }
  wire::NodeReadings readings(bool) const override { return {}; }
  DaemonInfo daemon_info() const override;
  NodeDescription description() const override { return described; }
  void add_metrics(MetricList&) const override {}
  Status begin_trial() override { return {}; }
  void offer_key_list(std::string, Done<void> done) override { done(Status()); }
};

struct FakeTasks final : TaskBackend {
  FakeTasks(const state::Tables& all, const NodeId& node) : tables(all), self(node) {}

  const state::Tables& tables;
  const NodeId& self;
  bool just_started = false;          // this node has not seen any of its tasks yet
  std::map<TaskId, TaskStatus> seen;  // states that the tables do not have yet

  std::vector<Task> local_tasks() const override;
  std::optional<Labels> named_volumes() const override { return Labels(); }
  std::optional<TaskStatus> observed_status(TaskId task) const override;
  const Health* health_of(TaskId) const override { return nullptr; }
  std::vector<Network> local_networks() const override { return {}; }
  void request_restart(TaskId) override {}
  bool waive_lease(const std::string&) override { return false; }
};

struct FakeMembership final : MembershipBackend {
  explicit FakeMembership(FakeSystem& fake) : system(fake) {}

  FakeSystem& system;
  LocalStatus local;
  NodeId after_init;
  NodeId after_join;
  std::vector<InitOptions> inits;
  std::vector<JoinOptions> joins;
  std::vector<bool> leaves;
  std::vector<bool> shutdowns;  // a shutdown ends with the third request

  LocalStatus status() const override { return local; }
  void init(InitOptions options, Done<NodeId> done) override;
  void join(JoinOptions options, Done<void> done) override;
  void leave(bool force, Done<void> done) override;
  void unlock(std::string, Done<void> done) override {
    done(Error{Errc::kConflict, "swarm is not locked"});
  }
  void unfence(Done<void> done) override { done(conflict("this board is not fenced")); }
  bool request_shutdown(bool is_requested) override {
    shutdowns.push_back(is_requested);
    return shutdowns.size() >= 3;
  }
};

class FakeImages : public ports::Images {
 public:
  std::vector<ports::Image> images;

  std::vector<ports::Image> list() const override { return images; }
  std::optional<ports::Image> find(const std::string& reference) const override;
  void mount(TaskId, const std::string&, ports::LayerForm,
             std::function<void(Result<std::string>)>) override {}
  void unmount(TaskId) override {}
  void tag(const std::string& reference, const std::string& name,
           std::function<void(Status)> done) override;
  void remove(const std::string& reference, bool force, std::function<void(Status)> done) override;
};

struct FakeStorage final : StorageBackend {
  explicit FakeStorage(FakeSystem& fake) : system(fake) {}

  FakeSystem& system;
  FakeImages fake_images;
  std::string loaded_bytes;
  std::function<void(bool)> pause_load;  // continues the last upload of an archive
  bool load_fails = false;

  ports::Images& images() override { return fake_images; }
  std::unique_ptr<ImageLoad> load_image(ImageLoad::Events events) override;
  ports::ImageDistribution* image_distribution() override { return nullptr; }
  ports::Volumes* volumes() override { return nullptr; }
};

// "busybox:latest" for amd64.
ports::Image busybox_image();

}  // namespace es::daemon::api
