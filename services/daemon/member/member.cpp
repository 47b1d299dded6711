#include "services/daemon/member/member.h"

#include <utility>

#include "platform/linux/crypto/random.h"
#include "platform/linux/crypto/sha256.h"
#include "platform/linux/volumes/host_paths.h"
#include "platform/linux/volumes/volatile_paths.h"

namespace es::daemon {

Member::Member(MemberPorts ports, MemberOptions options, SavedLogStore::Options saved_logs,
               crypto::NodeIdentity identity)
    : ports_(std::move(ports)),
      options_(std::move(options)),
      clock_(ports_.loop, [this] { driver_->wake(); }),
      transport_(ports_.loop, ports_.log.with_component("transport"),
                 [this](transport::DirectConnection connection) {
                   streams_.take_connection(connection);
                   mirrors_.streams().take_connection(connection);
                 }),
      signer_(
          std::move(identity),
          [this](const auto& renewed) { return ports_.vault.save_identity(renewed); }, ports_.post,
          [this](const auto& renewed) { return use_identity(renewed); }),
      logs_(ports_.loop, ports_.post, std::move(saved_logs), ports_.log),
      streams_(
          {.loop = ports_.loop,
           .self = signer_.identity().self().node,
           .send =
               [this](NodeId to, const driver::Envelope& envelope) {
                 return driver_->send_out_of_band(to, envelope);
               },
           .is_down = [this](NodeId other) { return node().liveness(other) == NodeState::kDown; },
           .connect = ports_.connect_stream,
           .send_log = [this](const wire::LogRequest& request) { return send_log(request); },
           .dial = std::bind_front(&PeerTransport::dial_direct, &transport_),
           .post = ports_.post}),
      log_saver_({ports_.loop, logs_.saved(), streams_,
                  [this]() -> const node::LocalNode& { return node(); },
                  [this](TaskId task) { return ports_.runtime.log_directory(task); }}) {}

Result<StreamRelay::Endpoint> Member::send_log(const wire::LogRequest& request) {
  const auto has_ended = [this, task = request.task] {
    const agent::LocalTask* const local = find_task(task);
    return local == nullptr || is_terminal(local->status.state);
  };
  return logs_.send(
      request, [this, task = request.task] { return ports_.runtime.log_directory(task); },
      has_ended);
}

std::shared_ptr<LogReceiver> Member::fetch_logs(NodeId node, const wire::LogRequest& request,
                                                LogReceiver::OnBatch on_batch) {
  const auto find_saved = [this, task = request.task] { return logs_.saved().find(task); };
  return LogReceiver::open(streams_, node, request,
                           with_saved_log(request, find_saved, std::move(on_batch)));
}

void Member::open_stream(NodeId other, const wire::StreamTarget& target,
                         StreamRelay::OnAnswer on_answer) {
  if (!std::holds_alternative<wire::StickOffer>(target))
    return streams_.open(other, target, std::move(on_answer));
  other = node().leader().value_or(NodeId());
  for (const wire::ManagerAddress& manager : node().managers()) {
    if (other.empty() || node().liveness(other) == NodeState::kDown) other = manager.node;
  }
  mirrors_.streams().open(other, target, std::move(on_answer));
}

Status Member::start(const ports::Loaded& loaded,
                     const std::vector<ports::AdoptedContainer>& containers) {
  options_.node.seed = crypto::OsRandom().next();
  describe(signer_.identity());
  const driver::Ports driver_ports{
      transport_,      ports_.store,     clock_, signer_,
      images_,         ports_.runtime,   *this,  &ports_.image_distribution,
      &floating_link_, &mirrors_.local()};
  devices_.watch({});  // first, because the agent may name devices at once
  ES_TRY(driver_, driver::Driver::start(driver_ports, options_.node, loaded, containers));
  ES_CHECK(transport_.open(*driver_, signer_.identity(), options_.listen, options_.node.gossip_port,
                           node().membership().gossip_keys));
  log_saver_.start(containers);
  driver_->begin();
  return {};
}

Status Member::use_identity(const crypto::NodeIdentity& renewed) {
  ES_CHECK(transport_.set_identity(renewed));
  describe(renewed);
  driver_->describe(options_.node.description);
  return {};
}

std::vector<NodeId> Member::other_live_nodes() const {
  std::vector<NodeId> nodes;
  if (node().tables() == nullptr) return nodes;
  for (const auto& [id, other] : node().tables()->rows<Node>()) {
    if (id != node().membership().node && node().liveness(id) != NodeState::kDown)
      nodes.push_back(id);
  }
  return nodes;
}

void Member::report(const std::function<void(NodeDescription&)>& update) {
  const NodeDescription before = options_.node.description;
  update(options_.node.description);
  if (options_.node.description != before) driver_->describe(options_.node.description);
}

void Member::report_upgrade(const UpgradeReport& upgrade) {
  options_.node.description.upgrade = upgrade;
  driver_->describe(options_.node.description);
}

void Member::request_shutdown(bool is_requested) {
  if (std::exchange(is_shutting_down_, is_requested) == is_requested) return;
  driver_->handle(node::ShutdownChanged{is_requested});
}

// After an error, the readings show that the node has another time.
void Member::set_clocks(const wire::SetClock& request) {
  for (const NodeId other : other_live_nodes())
    static_cast<void>(driver_->send_out_of_band(other, driver::Envelope{request}).ok());
  ports_.set_clock(request);
}

// The key for encrypted networks is derived from that of the certificate. So it is renewed with it,
// and is still known after a reboot without a manager. SHA-256 does not reveal the other key.
void Member::describe(const crypto::NodeIdentity& identity) {
  options_.node.description.trust_bundle_hash = trust_bundle_hash(identity.ca_certificates_der());
  crypto::Sha256 hash;
  hash.add("edgeswarm: key for encrypted networks\n");
  hash.add(identity.key().to_pem().view());
  options_.node.description.tunnel_key =
      ports_.use_tunnel_key(crypto::Secret(crypto::view(hash.finish())));
}

std::map<TaskId, ReadingsRecorder::TaskUse> Member::read_task_use() const {
  std::map<TaskId, ReadingsRecorder::TaskUse> tasks;
  for (const auto& [id, local] : node().agent().tasks()) {
    if (!container_runs(local.status)) continue;
    const cgroup::Usage used = ports_.runtime.cgroups().usage(id.to_string());
    tasks[id] = {local.task.service_name, used.cpu_ns, used.working_set_bytes()};
  }
  return tasks;
}

void Member::scan_paths(std::vector<std::string> paths) {
  path_scans_.start<HostPaths>(
      [paths = std::move(paths),
       record = ports_.data_dir + volumes::kVolatilePathsFile](const loop::Job&) {
        HostPaths found = volumes::examine_paths(paths);
        volumes::track_volatile_paths(record, found);
        return found;
      },
      [this](Result<HostPaths> found) {
        if (found.ok() && !node().has_left())
          driver_->handle(node::PathsScanned{std::move(*found)});
      });
}

void Member::node_statuses_changed() {
  if (node().leader())
    leader_lost_at_.reset();
  else if (!leader_lost_at_)
    leader_lost_at_ = ports_.loop.now();
  log_saver_.node_statuses_changed();
  ports_.on_notification(api::NodeStatusChanged{});
}

// A container that the cluster has stopped may end with any code.
void Member::suspect_image(TaskId task) {
  const auto local = node().agent().tasks().find(task);
  if (local != node().agent().tasks().end() && agent::wants_to_run(local->second.task))
    ports_.image_distribution.scrubber().suspect(ports_.images.root_of(task).image_id);
}

// Reports changes of containers to clients that watch events.
void Member::before_event(const node::Event& event) {
  statistics_.before_event(node(), event);
  const auto* change = std::get_if<node::ContainerChanged>(&event.body);
  if (change == nullptr) return;
  pressure_.container_changed(change->task, change->event);
  const auto* started = std::get_if<ports::ContainerStarted>(&change->event);
  const auto* exited = std::get_if<ports::ContainerExited>(&change->event);
  if (started == nullptr && (exited == nullptr || (exited->exit_code != 0 && !exited->oom_killed)))
    suspect_image(change->task);
  if (started != nullptr && started->pid != 0)
    notify_container(api::ContainerAction::kStarted, change->task);
  if (exited != nullptr) log_saver_.container_exited(change->task, *exited);
  if (exited != nullptr)
    notify_container(api::ContainerAction::kEnded, change->task, exited->exit_code);
}

void Member::before_effect(const node::Effect& effect) {
  statistics_.before_effect(node(), effect);
  if (const auto* start = std::get_if<agent::StartContainer>(&effect)) {
    notify_container(api::ContainerAction::kCreated, start->config.task);
    images_.before_start(start->config);
  } else if (const auto* stop = std::get_if<agent::StopContainer>(&effect)) {
    images_.before_stop(stop->task);
  } else if (const auto* removal = std::get_if<agent::RemoveContainer>(&effect)) {
    logs_.saved().remove(removal->task);
    notify_container(api::ContainerAction::kRemoved, removal->task);
  } else if (const auto* health = std::get_if<agent::AnnounceHealth>(&effect)) {
    using enum api::ContainerAction;
    notify_container(health->state == HealthState::kHealthy ? kHealthy : kUnhealthy, health->task);
  }
}

const agent::LocalTask* Member::find_task(TaskId task) const {
  const auto& tasks = node().agent().tasks();
  const auto found = tasks.find(task);
  return found == tasks.end() ? nullptr : &found->second;
}

void Member::notify_container(api::ContainerAction action, TaskId task, int64_t exit_code) {
  const agent::LocalTask* local = find_task(task);
  ports_.on_notification(api::ContainerNotification{
      action, task, local == nullptr ? nullptr : &local->task, exit_code});
}

void Member::received_out_of_band(NodeId from, driver::Envelope envelope) {
  std::visit(
      [&](const auto& content) {
        if constexpr (requires { streams_.receive(from, content); })
          streams_.receive(from, content);
        else if constexpr (requires { mirrors_.receive(from, content); })
          mirrors_.receive(from, content);
        else if constexpr (requires { readings_.receive(from, content); })
          readings_.receive(from, content);
        else if constexpr (requires { ports_.on_history(from, content); })
          ports_.on_history(from, content);
        else if constexpr (requires { ports_.set_clock(content); })
          ports_.set_clock(content);
        else
          ports_.image_distribution.exchange().receive(from, envelope);
      },
      envelope.content);
}

}  // namespace es::daemon
