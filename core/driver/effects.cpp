// Carries out the effects.

#include <utility>

#include "core/agent/container.h"
#include "core/driver/driver.h"

namespace es::driver {

namespace {

// Larger commands use the bulk channel.
constexpr size_t kUrgentCommandBytes = 16 << 10;

// At 2 Mbit/s, 100 kB take as long as an election timeout. On the control channel, they would delay
// the heartbeats behind them, and the leader that sends them would be voted out. All messages of
// one kind use the same channel, to keep their order (docs/decisions/0008). Commands need no order.
bool is_bulk(const node::Body& body, size_t bytes) {
  if (const auto* message = std::get_if<raft::Message>(&body)) {
    return std::holds_alternative<raft::Append>(message->body) ||
           std::holds_alternative<raft::SnapshotChunk>(message->body);
  }
  // The agent opens the connection for its assignments: it certainly knows where the leader is, but
  // the leader may not know where the agent is.
  if (const auto* ack = std::get_if<wire::AssignmentsAck>(&body)) return ack->sequence == 0;
  if (std::holds_alternative<node::CommandRequest>(body)) return bytes > kUrgentCommandBytes;
  return std::holds_alternative<wire::Assignments>(body);
}

}  // namespace

void Driver::carry_out(node::Effects& effects) {
  for (node::Effect& effect : effects.list) {
    ports_.host.carrying_out(effect);
    std::visit([this](auto& one) { carry_out(one); }, effect);
  }
  for (const state::Event& change : effects.changes) ports_.host.changed(change);
  if (effects.beliefs_changed) ports_.host.beliefs_changed();
}

// A message that cannot be sent now is lost, as on any network. Raft and the sessions send it
// again, and so does the desk when it is told.
void Driver::carry_out(node::SendMessage& effect) {
  const NodeId to = effect.to;
  const Envelope envelope{std::move(effect.message)};
  const node::Body& body = std::get<node::Message>(envelope.content).body;
  std::string bytes = encode(envelope);
  if (effect.everywhere)
    return ports_.transport.send_everywhere(to, effect.address, std::move(bytes));
  const bool bulk = is_bulk(body, bytes.size());
  const Status sent = ports_.transport.send(to, effect.address,
                                            bulk ? ports::Channel::kBulk : ports::Channel::kControl,
                                            std::move(bytes));
  if (sent.ok()) return;
  if (std::holds_alternative<wire::Assignments>(body))
    return inbox_.push_back(node::AssignmentsUnsent{to});
  if (const auto* command = std::get_if<node::CommandRequest>(&body))
    return inbox_.push_back(node::CommandUnsent{command->request});
  if (sent.error().code != Errc::kLimit) return;
  // If the queue is full, the peer may get nothing after the earlier messages for a while, so its
  // session has a gap now.
  if (bulk)
    inbox_.push_back(node::BulkLost{to});
  else
    inbox_.push_back(node::PeerLost{to});
}

void Driver::carry_out(node::AnswerStranger& effect) {
  ports_.transport.reply(effect.connection, encode(Envelope{std::move(effect.message)}));
}

void Driver::carry_out(node::SendDatagram& effect) {
  ports_.transport.send_datagram(effect.to, effect.bytes);
}

void Driver::carry_out(node::SendSync& effect) {
  ports_.transport.send_sync(effect.to, effect.bytes);
}

void Driver::carry_out(node::Persist& effect) {
  ports_.store.write(std::move(effect.batch),
                     [this, alive = alive_, id = effect.id](Status status) {
                       if (*alive) handle(node::Persisted{id, std::move(status)});
                     });
}

void Driver::carry_out(node::ReopenStore&) {
  ports_.store.reopen([this, alive = alive_](Result<ports::Loaded> loaded) {
    if (*alive) handle(node::StoreReopened{std::move(loaded)});
  });
}

void Driver::carry_out(node::AnswerCommand& effect) {
  if (auto waiting = commands_.extract(effect.request)) {
    waiting.mapped()(std::move(effect.outcome));
  }
}

void Driver::carry_out(node::AnswerRead& effect) {
  if (auto waiting = reads_.extract(effect.request)) waiting.mapped()(std::move(effect.status));
}

void Driver::carry_out(node::SignCertificate& effect) {
  inbox_.push_back(node::CertificateSigned{
      effect.request,
      ports_.signer.sign(effect.signing_request, effect.subject,
                         {effect.dates.not_before, effect.dates.not_after}, effect.root_ca)});
}

void Driver::carry_out(node::MakeSigningRequest&) {
  inbox_.push_back(node::SigningRequestMade{node_->lacks_trust() ? ports_.signer.repeat_request()
                                                                 : ports_.signer.make_request()});
}

void Driver::carry_out(node::InstallCertificate& effect) {
  ports_.signer.install(effect.certificate, effect.role, effect.authorities,
                        [this, alive = alive_](Status installed) {
                          if (!*alive) return;
                          // The certificate is new, whatever this machine's clock says. With a
                          // clock that is far ahead, the node would request the next one at once,
                          // forever.
                          if (installed.ok())
                            arm_renewal(ports_.signer.span().not_before + identity::kBackdating);
                          handle(node::CertificateInstalled{std::move(installed)});
                        });
}

// Only the first order counts. A node that keeps sending is turned away repeatedly, which must not
// delay the end of its connections.
void Driver::carry_out(node::Disconnect& effect) {
  to_disconnect_.try_emplace(effect.node, ports_.clock.now() + kGoodbyeTime);
}

void Driver::carry_out(node::UseGossipKeys& effect) {
  ports_.transport.use_gossip_keys(effect.keys);
}

void Driver::carry_out(node::ForgetCluster& effect) {
  if (!std::exchange(ended_, true)) ports_.host.ended(std::move(effect.reason));
}

void Driver::carry_out(node::CloseTransport&) { ports_.transport.close(); }

void Driver::carry_out(node::SeekManagers&) { ports_.transport.seek_managers(); }

void Driver::carry_out(node::DrawSecret& effect) {
  std::string secret = ports_.signer.draw_secret(effect.bytes);
  if (secret.size() == effect.bytes) inbox_.push_back(node::SecretDrawn{std::move(secret)});
}

void Driver::carry_out(node::Log& effect) { ports_.host.log(std::move(effect.text)); }

void Driver::carry_out(agent::MountImage& effect) {
  if (ports_.supply == nullptr) return mount(effect.task, effect.image);
  ports_.supply->obtain(
      effect.task, {effect.image, std::move(effect.login), node_->description().platform},
      [this, alive = alive_, task = effect.task, image = effect.image](const Status& obtained) {
        if (!*alive) return;
        if (obtained.ok()) return mount(task, image);
        handle(node::TaskPrepared{task, obtained.error()});
      });
}

void Driver::carry_out(agent::GiveUpImage& effect) {
  if (ports_.supply != nullptr) ports_.supply->give_up(effect.task);
}

void Driver::mount(TaskId task, const std::string& reference) {
  auto image = agent::usable_image(ports_.images, reference, node_->description().platform);
  if (!image.ok()) return handle(node::TaskPrepared{task, std::move(image).error()});
  ports_.images.mount(
      task, image->id,
      [this, alive = alive_, task, config = image->config](Result<std::string> rootfs) {
        if (!*alive) return;
        if (!rootfs.ok())
          handle(node::TaskPrepared{task, std::move(rootfs).error()});
        else
          handle(node::TaskPrepared{task, agent::Prepared{std::move(*rootfs), config}});
      });
}

void Driver::carry_out(agent::UnmountImage& effect) { ports_.images.unmount(effect.task); }

void Driver::carry_out(agent::UpdateNetwork& effect) {
  ports_.runtime.update_network(effect.facts, effect.removed, effect.scope);
}

void Driver::carry_out(agent::MarkNode& effect) {
  ports_.runtime.mark_node(effect.node, effect.is_lost);
}

void Driver::carry_out(agent::ProbeContainer& effect) {
  ports_.runtime.probe(effect.task, [this, alive = alive_, task = effect.task](Probe probe) {
    if (*alive) handle(node::ContainerProbed{task, std::move(probe)});
  });
}

void Driver::carry_out(agent::StartContainer& effect) {
  ports_.runtime.start(std::move(effect.config));
}

void Driver::carry_out(agent::StopContainer& effect) { ports_.runtime.stop(effect.task); }

void Driver::carry_out(agent::RemoveContainer& effect) { ports_.runtime.remove(effect.task); }

}  // namespace es::driver
