#include "services/daemon/member/peer_mirrors.h"

#include <algorithm>

#include "platform/linux/os/socket_pair.h"

namespace es::daemon {

namespace {

// A worker has no table of nodes. Gossip tells it the IP address of another worker, but not the
// control port, which is taken to be its own. Returns nothing if the driver knows better.
SocketAddress address_of_worker(const node::LocalNode& self, NodeId other) {
  const auto member = self.gossip().members().find(other);
  if (self.tables() != nullptr || member == self.gossip().members().end() ||
      std::ranges::count(self.membership().managers, other, &wire::ManagerAddress::node) > 0)
    return {};
  return {member->second.record.address.ip, self.membership().address.port};
}

}  // namespace

PeerMirrors::PeerMirrors(Ports ports)
    : ports_(std::move(ports)),
      streams_(
          {.loop = ports_.loop,
           .self = ports_.self,
           .send = [this](NodeId to, const driver::Envelope& one) { return send(to, one); },
           .is_down =
               [this](NodeId one) { return ports_.node().liveness(one) == NodeState::kDown; },
           .connect =
               [this](NodeId from, const wire::StreamTarget& target,
                      Done<StreamRelay::Accepted> done) {
                 if (std::holds_alternative<wire::StickOffer>(target))
                   return ports_.connect_stick(from, target, std::move(done));
                 const auto* mirror = std::get_if<VolumeMirrorId>(&target);
                 done(mirror != nullptr ? StreamRelay::reaching(local_.accept(from, *mirror))
                                        : invalid("a pass must name its mirror"));
               },
           // The answer may wait behind other passes on a slow link, and no person waits for it.
           .answer_timeout = seconds(16),
           .dial = ports_.dial,
           .post = ports_.post}),
      local_({ports_.loop, ports_.volumes, ports_.freezer, ports_.self,
              std::bind_front(&PeerMirrors::connect, this), ports_.log}) {}

Status PeerMirrors::send(NodeId to, const driver::Envelope& envelope) const {
  if (const auto* input = std::get_if<wire::StreamInput>(&envelope.content)) {
    return ports_.send(to, {wire::PassStream{*input}},
                       input->open ? address_of_worker(ports_.node(), to) : SocketAddress());
  }
  return ports_.send(to, {wire::PassStream{std::get<wire::StreamOutput>(envelope.content)}}, {});
}

void PeerMirrors::receive(NodeId from, const wire::PassStream& stream) {
  std::visit([&](const auto& message) { streams_.receive(from, message); }, stream.message);
}

void PeerMirrors::connect(NodeId to, VolumeMirrorId mirror, Done<os::FileHandle> done) {
  streams_.open(to, mirror,
                os::through_socket_pair([done = std::move(done)](Result<os::FileHandle> socket) {
                  done(socket.ok() ? std::move(socket)
                                   : prefixed("cannot reach the receiving node: ", socket.error()));
                }));
}

}  // namespace es::daemon
