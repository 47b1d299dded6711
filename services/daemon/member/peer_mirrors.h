#pragma once
// PeerMirrors: owns the Mirrors port of a member. It connects mirrors::LocalMirrors to those of other
// nodes, by a StreamRelay of its own: so passes and streams to tasks cannot crowd each other out.

#include <functional>

#include "core/node/local_node.h"
#include "platform/linux/mirrors/local_mirrors.h"
#include "services/daemon/streams/stream_relay.h"

namespace es::daemon {

class PeerMirrors {
 public:
  // All of them outlive this object.
  struct Ports {
    loop::Loop& loop;
    volumes::LocalVolumes& volumes;
    volumes::Freezer& freezer;
    NodeId self;
    std::function<const node::LocalNode&()> node;
    std::function<Status(NodeId, const driver::Envelope&, const SocketAddress&)> send;
    Logger log;
    std::function<void(NodeId, uint64_t ticket)> dial;
    loop::Post post;
    StreamRelay::Connect connect_stick;  // Workers open no other stream, so they share this relay.
  };

  explicit PeerMirrors(Ports ports);

  mirrors::LocalMirrors& local() { return local_; }
  void receive(NodeId from, const wire::PassStream& stream);
  StreamRelay& streams() { return streams_; }

 private:
  Status send(NodeId to, const driver::Envelope& envelope) const;
  void connect(NodeId to, VolumeMirrorId mirror, Done<os::FileHandle> done);

  const Ports ports_;
  StreamRelay streams_;
  mirrors::LocalMirrors local_;
};

}  // namespace es::daemon
