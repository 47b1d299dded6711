// Executes the effects.

#include <utility>

#include "core/agent/container.h"
#include "core/base/overloaded.h"
#include "core/driver/driver.h"

namespace es::driver {

namespace {

// Larger commands use the bulk channel. At 2 Mbit/s, one of this size delays a heartbeat by 66 ms,
// less than a tick of Raft.
constexpr size_t kMaxControlCommandBytes = 16 << 10;

// At 2 Mbit/s, 100 kB take as long as an election timeout. On the control channel, they would delay
// the heartbeats behind them, and the leader that sends them would be voted out. All messages of
// one kind use the same channel, to keep their order
// (docs/internals/design/networks.md#connections). Commands need no order.
bool is_bulk(const node::Body& body, size_t bytes) {
  if (const auto* message = std::get_if<raft::Message>(&body)) {
    return std::holds_alternative<raft::Append>(message->body) ||
           std::holds_alternative<raft::SnapshotChunk>(message->body);
  }
  // The agent opens the connection for its assignments: it certainly knows where the leader is, but
  // the leader may not know where the agent is.
  if (const auto* ack = std::get_if<wire::AssignmentsAck>(&body)) return ack->sequence == 0;
  if (std::holds_alternative<node::CommandRequest>(body)) return bytes > kMaxControlCommandBytes;
  return std::holds_alternative<wire::Assignments>(body) ||
         std::holds_alternative<wire::SurvivorReport>(body);
}

}  // namespace

void Driver::execute(node::Effects& effects) {
  for (node::Effect& effect : effects.list) {
    ports_.host.before_effect(effect);
    std::visit([this](auto& one) { execute(one); }, effect);
  }
  for (const state::Event& change : effects.changes) ports_.host.changed(change);
  if (effects.node_statuses_changed) ports_.host.node_statuses_changed();
}

// A message that cannot be sent now is lost, as on any network. Raft and the sessions send it
// again, and so does the request forwarder after CommandUnsent.
void Driver::execute(node::SendMessage& effect) {
  const NodeId to = effect.to;
  const Envelope envelope{std::move(effect.message)};
  const node::Body& body = std::get<node::Message>(envelope.content).body;
  std::string bytes = encode(envelope);
  const bool is_direct = effect.relay.empty();
  if (effect.on_all_connections && is_direct)
    return ports_.transport.send_on_all_connections(to, effect.address, std::move(bytes));
  const bool bulk = is_bulk(body, bytes.size());
  const auto channel = bulk ? ports::Channel::kBulk : ports::Channel::kControl;
  const Status sent =
      is_direct
          ? ports_.transport.send(to, effect.address, channel, std::move(bytes))
          : send_through(effect.relay, {to, std::move(bytes), effect.on_all_connections}, channel);
  if (sent.ok()) return;
  if (std::holds_alternative<wire::Assignments>(body))
    return inbox_.push_back(node::AssignmentsUnsent{to});
  if (const auto* command = std::get_if<node::CommandRequest>(&body))
    return inbox_.push_back(node::CommandUnsent{command->request});
  if (sent.error().code != Errc::kLimit) return;
  // If the queue is full, the peer may get nothing after the earlier messages for a while, so its
  // session has a gap now.
  const NodeId peer = is_direct ? to : effect.relay;
  if (bulk)
    inbox_.push_back(node::BulkLost{peer});
  else
    inbox_.push_back(node::PeerLost{peer});
}

void Driver::execute(node::ReplyToJoiner& effect) {
  ports_.transport.reply(effect.connection, encode(Envelope{std::move(effect.message)}));
}

void Driver::execute(node::SendDatagram& effect) {
  ports_.transport.send_datagram(effect.to, effect.bytes);
}

void Driver::execute(node::SendSync& effect) {
  ports_.transport.send_sync(effect.to, effect.bytes);
}

void Driver::execute(node::Persist& effect) {
  ports_.store.write(std::move(effect.batch),
                     [this, alive = alive_, id = effect.id](Status status) {
                       if (*alive) handle(node::Persisted{id, std::move(status)});
                     });
}

void Driver::execute(node::ReopenStore&) {
  ports_.store.reopen([this, alive = alive_](Result<ports::Loaded> loaded) {
    if (*alive) handle(node::StoreReopened{std::move(loaded)});
  });
}

void Driver::execute(node::CompleteCommand& effect) {
  if (auto waiting = commands_.extract(effect.request)) {
    waiting.mapped()(std::move(effect.outcome));
  }
}

void Driver::execute(node::CompleteRead& effect) {
  if (auto waiting = reads_.extract(effect.request)) waiting.mapped()(std::move(effect.status));
}

void Driver::execute(node::SignCertificate& effect) {
  inbox_.push_back(node::CertificateSigned{
      effect.request,
      ports_.signer.sign(effect.signing_request, effect.subject,
                         {effect.dates.not_before, effect.dates.not_after}, effect.root_ca)});
}

void Driver::execute(node::MakeSigningRequest&) {
  inbox_.push_back(node::SigningRequestMade{node_->has_stale_trust_bundle()
                                                ? ports_.signer.make_request_with_current_key()
                                                : ports_.signer.make_request()});
}

void Driver::execute(node::InstallCertificate& effect) {
  ports_.signer.install(
      effect.certificate, effect.role, effect.ca_certificates,
      [this, alive = alive_](Status installed) {
        if (!*alive) return;
        // The certificate is new, whatever this machine's clock says. With a
        // clock that is far ahead, the node would request the next one at once,
        // forever.
        if (installed.ok())
          arm_renewal(ports_.signer.validity().not_before + identity::kBackdating);
        handle(node::CertificateInstalled{std::move(installed)});
      });
}

// Only the first Disconnect counts. A node that keeps sending is refused repeatedly, which must not
// delay the end of its connections.
void Driver::execute(node::Disconnect& effect) {
  to_disconnect_.try_emplace(effect.node, ports_.clock.now() + kDisconnectDelay);
}

void Driver::execute(node::ForgetCluster& effect) {
  if (!std::exchange(ended_, true)) ports_.host.ended(std::move(effect.reason));
}

void Driver::execute(node::DrawSecret& effect) {
  std::string secret = ports_.signer.draw_secret(effect.bytes);
  if (secret.size() == effect.bytes) inbox_.push_back(node::SecretDrawn{std::move(secret)});
}

void Driver::execute(agent::CancelImagePull& effect) {
  if (ports_.distribution != nullptr) ports_.distribution->cancel(effect.task);
}

// Fetches and mounts the next image that `prepared` lacks. The root file system comes last.
void Driver::prepare(agent::MountImage wanted, agent::Prepared prepared) {
  const size_t index = prepared.file_roots.size();
  const bool is_root = index == wanted.file_images.size();
  const std::string reference = is_root ? wanted.image : wanted.file_images[index].reference;
  const Platform& platform = node_->description().platform;
  const auto mount = [=, this, alive = alive_](const Status& ensured) {
    if (!*alive) return;
    const TaskId task = wanted.task;
    auto image = ensured.ok() ? agent::find_usable_image(ports_.images, reference, platform)
                              : Result<ports::Image>(ensured.error());
    if (!image.ok()) return handle(node::TaskPrepared{task, std::move(image).error()});
    ports_.images.mount(is_root ? task : file_image_mount(task, index), image->id, wanted.form,
                        [=, this, config = image->config](Result<std::string> path) {
                          if (!*alive) return;
                          if (!path.ok())
                            return handle(node::TaskPrepared{task, std::move(path).error()});
                          agent::Prepared next{is_root ? *path : "", config, prepared.file_roots};
                          if (is_root) return handle(node::TaskPrepared{task, std::move(next)});
                          next.file_roots.push_back(std::move(*path));
                          prepare(wanted, std::move(next));
                        });
  };
  if (ports_.distribution == nullptr) return mount({});
  // No registry has the files of a stack, so they are fetched by their ID.
  ports::PullRequest request{is_root ? reference : ImagePin::parse(reference).digest, wanted.login,
                             platform};
  const auto& tasks = node_->agent().tasks();
  if (const auto local = tasks.find(wanted.task); local != tasks.end()) {
    const Task& task = local->second.task;
    request.deploy_key =
        image_key(task.service_id.to_string() + std::to_string(task.spec_version.index));
  }
  ports_.distribution->ensure_image(wanted.task, std::move(request), mount);
}

void Driver::execute(agent::CopyImage& effect) {
  if (ports_.distribution == nullptr)
    return handle(node::ImageCopied{unavailable("this node takes no images from others")});
  ports::PullRequest request{std::move(effect.reference), {}, std::move(effect.platform)};
  request.needs_platform = true;
  ports_.distribution->ensure_image({}, std::move(request), [this, alive = alive_](Status ensured) {
    if (*alive) handle(node::ImageCopied{std::move(ensured)});
  });
}

void Driver::execute(agent::UpdateNetwork& effect) {
  ports_.runtime.update_network(effect.put, effect.removed, effect.scope);
}

void Driver::execute(agent::MarkNode& effect) {
  ports_.runtime.mark_node(effect.node, effect.is_lost, effect.may_answer);
}

void Driver::execute(node::ProbePaths& effect) {
  ports_.runtime.probe_paths(effect.nodes, effect.all_have_tunnels,
                             [this, alive = alive_](ProbedPaths paths) {
                               if (*alive) handle(node::PathsProbed{std::move(paths)});
                             });
}

// Without the port, the node never gets a link, and so has no other effects for it.
void Driver::execute(node::WatchArp& effect) {
  if (ports_.lan != nullptr) ports_.lan->watch(effect.floating_ip, *this);
}

void Driver::execute(agent::ProbeContainer& effect) {
  ports_.runtime.probe(effect.task, [this, alive = alive_, task = effect.task](Probe probe) {
    if (*alive) handle(node::ContainerProbed{task, std::move(probe)});
  });
}

void Driver::execute(agent::StartContainer& effect) {
  ports_.runtime.start(std::move(effect.config));
}

void Driver::execute(agent::MirrorRequest& effect) {
  using Request = agent::MirrorRequest;
  if (ports_.mirrors == nullptr) return;
  ports::Mirrors& mirrors = *ports_.mirrors;
  std::visit(Overloaded{[&](const ports::MirrorPass& pass) { mirrors.start_pass(pass); },
                        [&](const Request::Finish& pass) { mirrors.finish_pass(pass.mirror); },
                        [&](const Request::Cancel& pass) { mirrors.cancel_pass(pass.mirror); },
                        [&](const Request::Accept& sources) { mirrors.accept_passes(sources); },
                        [&](const ports::MirrorChange& change) { mirrors.change(change); }},
             effect.call);
}

void Driver::execute(agent::SetVolumeAside& effect) {
  ports_.runtime.set_volume_aside(effect.name, effect.new_name, effect.set_aside);
}

}  // namespace es::driver
