#include "services/daemon/backends/backends.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/model/container_name.h"
#include "platform/linux/board/health_conditions.h"
#include "platform/linux/cgroup/host.h"
#include "platform/linux/crypto/ca.h"
#include "platform/linux/os/process.h"
#include "services/shared/version/version.h"

namespace es::daemon {

namespace {

class OneShotTimer final : public api::Subscription {
 public:
  OneShotTimer(loop::Loop& loop, Duration delay, std::function<void()> callback)
      : timer_(loop, std::move(callback)) {
    timer_.after(delay);
  }

 private:
  loop::Timer timer_;
};

class Load final : public api::ImageLoad {
 public:
  explicit Load(std::unique_ptr<images::ImageUpload> upload) : upload_(std::move(upload)) {}
  void feed(std::string_view chunk) override { upload_->feed(chunk); }
  void finish() override { upload_->finish(); }

 private:
  std::unique_ptr<images::ImageUpload> upload_;
};

void add_node_warnings(const NodeDescription& node, std::vector<std::string>& warnings) {
  for (const std::string& port : node.refused_ports)
    warnings.push_back("another program on node " + node.hostname + " uses port " + port +
                       ", so it is not published there");
  for (const auto check : board::kHealthConditions) {
    if (const std::string message = check(node.board); !message.empty())
      warnings.push_back("node " + node.hostname + ": " + message);
  }
}

}  // namespace

std::unique_ptr<api::Subscription> LinuxSystem::after(Duration delay,
                                                      std::function<void()> callback) {
  return std::make_unique<OneShotTimer>(loop_, delay, std::move(callback));
}

Result<RootCa> LinuxSystem::create_ca() {
  const auto ca = crypto::Ca::create(os::wall_now());
  return RootCa{ca.certificate().der(), std::string(ca.key().to_pem().view())};
}

api::DaemonInfo LocalHost::daemon_info() const {
  api::DaemonInfo info;
  info.version = version::kVersion;
  info.git_commit = version::kGitCommit;
  info.build_time = version::kCommitTime;
  info.program = os::program_path();
  info.data_directory = node_.settings.data_dir;
  info.cgroup_version = cgroup::detect().layout == cgroup::Layout::kV2 ? "2" : "1";
  info.warnings = node_.host.warnings();
  info.written_bytes = node_.data.written_bytes();
  const store::Wear wear = node_.data.counters().wear;
  info.store = {{"Alignment", node_.settings.store_alignment_bytes},
                {"WrittenBytes", wear.written_bytes},
                {"Blocks4K", wear.blocks_4k},
                {"Pages16K", wear.pages_16k},
                {"Flushes", wear.flushes},
                {"Checkpoints", wear.checkpoints},
                {"Repairs", wear.repairs}};
  const runtime::ContainerRuntime* const runtime = node_.containers.runtime();
  if (runtime == nullptr) return info;
  info.runtime = runtime->oci_runtime_name();
  if (!node_.host.runtime_version().empty()) info.runtime += " " + node_.host.runtime_version();
  std::ranges::copy(runtime->network().warnings(), std::back_inserter(info.warnings));
  NodeDescription own = description();
  own.refused_ports = runtime->network().refused_ports();
  add_node_warnings(own, info.warnings);
  if (const state::Tables* known = node_.member.tables()) {
    for (const auto& [id, node] : known->rows<Node>()) {
      if (id != node_.member.get()->node().membership().node)
        add_node_warnings(node->description, info.warnings);
    }
  }
  return info;
}

std::vector<Network> LocalTasks::local_networks() const {
  std::vector<Network> networks;
  const runtime::ContainerRuntime* const runtime = node_.containers.runtime();
  if (runtime == nullptr) return networks;
  for (const auto& [id, range] : runtime->network().name_server().names().networks()) {
    Network& network = networks.emplace_back();
    network.id = id;
    network.subnet = range.subnet;
    network.ipv6_prefix = range.ipv6_prefix;
    network.spec.name = range.name;
    network.spec.ingress = range.is_ingress;
    network.spec.encrypted = range.is_encrypted && !range.is_encrypted_by_default;
    if (range.is_encrypted_by_default) network.spec.default_encryption = DefaultEncryption::kOn;
    network.spec.internal = range.is_internal;
    network.spec.mtu = range.mtu;
  }
  return networks;
}

std::optional<Labels> LocalTasks::named_volumes() const {
  if (!node_.member.get()) return Labels();
  const auto& assignments = node_.member.get()->node().agent().volumes().assignments();
  return assignments ? std::optional(assignments->named) : std::nullopt;
}

std::vector<Task> LocalTasks::local_tasks() const {
  std::vector<Task> tasks;
  const runtime::ContainerRuntime* const runtime = node_.containers.runtime();
  const auto ingress_ports = [&](ServiceId id) -> std::vector<PublishedPort> {
    if (runtime == nullptr) return {};
    const wire::ServiceEntry* const service = runtime->network().name_server().names().service(id);
    return service != nullptr ? service->ports : std::vector<PublishedPort>();
  };
  if (const Member* member = node_.member.get()) {
    for (const auto& [id, local] : member->node().agent().tasks()) {
      tasks.push_back(local.task);
      tasks.back().status = local.status;
      // A container of Compose shows the published ports as its own, and has no ingress network.
      // Traefik takes the port from there, and any network, although it reaches nothing in that one.
      const bool is_compose = !container_name_pattern(*local.task.spec).empty();
      const std::vector<PublishedPort> published = ingress_ports(local.task.service_id);
      if (is_compose) std::ranges::copy(published, std::back_inserter(tasks.back().host_ports));
      tasks.back().addresses =
          listed_addresses(local.task.addresses, !is_compose && !published.empty());
    }
  }
  return tasks;
}

void LocalTasks::request_restart(TaskId task) {
  if (Member* const member = node_.member.get())
    member->driver().handle(node::RestartRequested{task});
}

bool LocalTasks::waive_lease(const std::string& volume) {
  Member* const member = node_.member.get();
  if (member == nullptr || !member->node().fencing().needs_lease(volume)) return false;
  member->driver().handle(node::LeaseWaived{volume});
  return true;
}

const Health* LocalTasks::health_of(TaskId task) const {
  const Member* member = node_.member.get();
  return member == nullptr ? nullptr : member->node().agent().health_checks().find(task);
}

std::optional<TaskStatus> LocalTasks::observed_status(TaskId task) const {
  const Member* member = node_.member.get();
  const agent::LocalTask* local = member == nullptr ? nullptr : member->find_task(task);
  if (local == nullptr || local->is_restored) return std::nullopt;
  return local->status;
}

std::unique_ptr<api::ImageLoad> LocalStorage::load_image(api::ImageLoad::Events events) {
  static constexpr Duration kReportTimeout = seconds(3);
  auto on_loaded = [this, done = std::move(events.done)](Result<std::vector<std::string>> names) {
    if (loaded_.empty()) deadline_ = node_.loop.now() + kReportTimeout;
    loaded_.emplace_back([done, names = std::move(names)] { done(names); });
    finish_loads();
  };
  return std::make_unique<Load>(node_.images.load({std::move(events.flow), std::move(on_loaded)},
                                                  std::move(events.allowed_names)));
}

void LocalStorage::finish_loads() {
  const Member* const member = node_.member.get();
  if (member != nullptr && member->node().agent().is_reporting_images() &&
      node_.loop.now() < deadline_)
    return timer_.after(milliseconds(5));
  for (const auto& done : std::exchange(loaded_, {})) done();
}

ports::Volumes* LocalStorage::volumes() {
  runtime::ContainerRuntime* const runtime = node_.containers.runtime();
  return runtime == nullptr ? nullptr : &runtime->volumes();
}

}  // namespace es::daemon
