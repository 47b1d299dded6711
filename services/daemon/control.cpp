#include "services/daemon/control.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "platform/linux/board/health_conditions.h"
#include "platform/linux/cgroup/host.h"
#include "platform/linux/crypto/ca.h"
#include "platform/linux/crypto/random.h"
#include "platform/linux/os/process.h"
#include "platform/linux/os/wall_clock.h"
#include "services/daemon/daemon.h"
#include "services/version/version.h"

namespace es::daemon {

namespace {

const Error kNoSwarm{Errc::kUnavailable, "This node is not part of a swarm"};  // Docker's message

class OneShotTimer final : public api::Subscription {
 public:
  OneShotTimer(loop::Loop& loop, Duration delay, std::function<void()> callback)
      // The callback may destroy this object, so it runs from a copy.
      : timer_(loop, [callback = std::move(callback)] {
          const auto call = callback;
          call();
        }) {
    timer_.after(delay);
  }

 private:
  loop::Timer timer_;
};

class Logs final : public api::LogStream {
 public:
  Logs(Daemon& daemon, uint64_t stream) : daemon_(daemon), stream_(stream) {}
  ~Logs() override {
    if (Member* member = daemon_.member()) member->logs().close(stream_);
  }
  void pause(bool paused) override {
    if (Member* member = daemon_.member()) member->logs().pause(stream_, paused);
  }

 private:
  Daemon& daemon_;
  uint64_t stream_;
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

api::LocalStatus Control::status() const {
  api::LocalStatus status;
  status.error = daemon_.membership_error();
  const Member* member = daemon_.member();
  if (member == nullptr) {
    if (daemon_.is_locked())
      status.state = api::SwarmState::kLocked;
    else if (daemon_.is_joining())
      status.state = api::SwarmState::kPending;
    else if (!status.error.empty())
      status.state = api::SwarmState::kError;
    if (status.error.empty()) status.error = daemon_.enrollment_status();
    return status;
  }
  status.state = api::SwarmState::kActive;
  // A single manager becomes the leader shortly after its start.
  const bool lacks_leader = member->node().tables() != nullptr && !member->node().leader();
  if (lacks_leader && member->node().managers().size() > 1) status.error = node::kNoLeader;
  if (const auto error = member->node().service_error()) status.error = error->message;
  if (const auto& why = member->node().fence_reason()) status.error = *why;
  status.node = member->node().membership().node;
  status.address = member->node().membership().address;
  status.is_manager = member->node().tables() != nullptr;
  status.leader = member->node().leader();
  for (const wire::ManagerAddress& manager : member->node().managers()) {
    status.managers.push_back({manager.node, manager.address});
  }
  return status;
}

ports::HostInfo Control::board() const { return daemon_.board(); }

BoardReadings Control::read_board() const { return daemon_.read_board(); }

api::DaemonInfo Control::daemon_info() const {
  api::DaemonInfo info;
  info.version = version::kVersion;
  info.git_commit = version::kGitCommit;
  info.build_time = version::kCommitTime;
  info.program = os::program_path();
  info.data_directory = daemon_.options().data_dir;
  info.cgroup_version = cgroup::detect().layout == cgroup::Layout::kV2 ? "2" : "1";
  info.runtime = daemon_.runtime_name();
  info.warnings = daemon_.warnings();
  const store::Wear wear = daemon_.store_counters().wear;
  info.store = {{"Alignment", daemon_.options().store_alignment_bytes},
                {"WrittenBytes", wear.written_bytes},
                {"Blocks4K", wear.blocks_4k},
                {"Pages16K", wear.pages_16k},
                {"Flushes", wear.flushes},
                {"Checkpoints", wear.checkpoints},
                {"Repairs", wear.repairs}};
  const dataplane::TaskNetwork* const network = daemon_.network();
  if (network == nullptr) return info;
  std::ranges::copy(network->warnings(), std::back_inserter(info.warnings));
  NodeDescription own = daemon_.description();
  own.refused_ports = network->refused_ports();
  add_node_warnings(own, info.warnings);
  if (const state::Tables* known = tables()) {
    for (const auto& [id, node] : known->rows<Node>()) {
      if (id != daemon_.member()->node().membership().node)
        add_node_warnings(node->description, info.warnings);
    }
  }
  return info;
}

std::vector<Network> Control::local_networks() const {
  std::vector<Network> networks;
  if (daemon_.network() == nullptr) return networks;
  for (const auto& [id, range] : daemon_.network()->name_server().names().networks()) {
    Network& network = networks.emplace_back();
    network.id = id;
    network.subnet = range.subnet;
    network.ipv6_prefix = range.ipv6_prefix;
    network.spec.name = range.name;
    network.spec.ingress = range.is_ingress;
    network.spec.encrypted = range.is_encrypted;
    network.spec.internal = range.is_internal;
    network.spec.mtu = range.mtu;
  }
  return networks;
}

NodeDescription Control::description() const { return daemon_.description(); }

std::vector<Task> Control::local_tasks() const {
  std::vector<Task> tasks;
  if (const Member* member = daemon_.member()) {
    for (const auto& [id, local] : member->node().agent().tasks()) {
      tasks.push_back(local.task);
      tasks.back().status = local.status;
    }
  }
  return tasks;
}

const Health* Control::health_of(TaskId task) const {
  const Member* member = daemon_.member();
  return member == nullptr ? nullptr : member->node().agent().health_checks().find(task);
}

std::optional<TaskStatus> Control::observed_status(TaskId task) const {
  const Member* member = daemon_.member();
  if (member == nullptr) return std::nullopt;
  const auto& tasks = member->node().agent().tasks();
  const auto local = tasks.find(task);
  if (local == tasks.end() || local->second.is_restored) return std::nullopt;
  return local->second.status;
}

WallTime Control::now() const { return os::wall_now(); }

std::unique_ptr<api::Subscription> Control::after(Duration delay, std::function<void()> callback) {
  return std::make_unique<OneShotTimer>(daemon_.loop(), delay, std::move(callback));
}

std::string Control::random_bytes(size_t count) { return crypto::random_bytes(count); }

const state::Tables* Control::tables() const {
  const Member* member = daemon_.member();
  return member == nullptr ? nullptr : member->node().tables();
}

NodeState Control::liveness(NodeId node) const {
  const Member* member = daemon_.member();
  return member == nullptr ? NodeState::kUnknown : member->node().liveness(node);
}

std::string Control::liveness_message(NodeId node) const {
  const Member* member = daemon_.member();
  return member == nullptr ? std::string() : member->node().liveness_message(node);
}

bool Control::is_reachable(NodeId manager) const {
  const Member* member = daemon_.member();
  return member != nullptr && member->node().is_reachable(manager, daemon_.loop().now());
}

std::string Control::join_token(NodeRole role) const {
  const state::Tables* known = tables();
  const auto cluster = known == nullptr ? nullptr : known->cluster();
  if (!cluster) return {};
  identity::JoinToken token;
  token.role = role;
  const auto digest = crypto::sha256(cluster->root_ca.certificate);
  token.ca_digest = std::string(crypto::view(digest));
  token.secret =
      role == NodeRole::kManager ? cluster->join_secrets.manager : cluster->join_secrets.worker;
  for (const wire::ManagerAddress& manager : daemon_.member()->node().replica()->managers()) {
    token.managers.push_back(manager.address);
  }
  return token.to_string();
}

api::TrustInfo Control::trust() const {
  api::TrustInfo trust;
  const Member* member = daemon_.member();
  if (member == nullptr) return trust;
  const crypto::Certificate& ca = member->identity().issuer();
  trust.root_pem = ca.to_pem();
  trust.issuer_subject = ca.subject();
  trust.issuer_public_key = ca.public_key();
  return trust;
}

void Control::barrier(Done<void> done) {
  if (Member* member = daemon_.member())
    member->driver().barrier(std::move(done));
  else
    done(kNoSwarm);
}

void Control::submit(orchestrator::Command command, Done<orchestrator::CommandResult> done) {
  if (Member* member = daemon_.member())
    member->driver().submit(std::move(command), std::move(done));
  else
    done(kNoSwarm);
}

std::unique_ptr<api::Subscription> Control::watch(
    std::function<void(const api::Notification&)> on_notification) {
  return daemon_.watchers().add(std::move(on_notification));
}

std::unique_ptr<api::LogStream> Control::fetch_logs(NodeId node, const wire::LogRequest& request,
                                                    std::function<void(wire::LogBatch)> on_batch) {
  Member* member = daemon_.member();
  if (member == nullptr) {
    on_batch({{}, true, kNoSwarm.message});
    return nullptr;
  }
  return std::make_unique<Logs>(daemon_, member->logs().open(node, request, std::move(on_batch)));
}

void Control::init(api::InitOptions options, Done<NodeId> done) {
  daemon_.init(options, std::move(done));
}

void Control::join(api::JoinOptions options, Done<void> done) {
  daemon_.join(options, std::move(done));
}

void Control::leave(bool force, Done<void> done) { daemon_.leave(force, std::move(done)); }

Status Control::unlock(std::string_view key) { return daemon_.unlock(key); }

Result<RootCa> Control::create_ca() {
  const auto ca = crypto::Ca::create(os::wall_now());
  return RootCa{ca.certificate().der(), std::string(ca.key().to_pem().view())};
}

ports::ImageDistribution* Control::image_distribution() { return &daemon_.image_distribution(); }
container_api::Context* Control::container_context() { return &daemon_.container_context(); }
ports::Images& Control::images() { return daemon_.images(); }
ports::Volumes* Control::volumes() { return daemon_.volumes(); }

std::unique_ptr<api::ImageLoad> Control::load_image(api::ImageLoad::Events events) {
  return std::make_unique<Load>(
      daemon_.images().load({std::move(events.flow), std::move(events.done)}));
}

}  // namespace es::daemon
