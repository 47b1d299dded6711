#pragma once
// StickServer: lets a process of the updater serve the stream of a worker that has a USB stick. The daemon
// reads nothing of it (docs/internals/design/bundles.md#sticks).

#include "services/daemon/resources.h"
#include "services/daemon/streams/stream_relay.h"

namespace es::daemon {

class StickServer {
 public:
  // `resources` outlives this object.
  explicit StickServer(const Resources& resources) : node_(resources) {}

  // Errors: kPrecondition unless this node is a manager; kLimit while it serves another stick.
  Result<StreamRelay::Accepted> accept(NodeId from);

 private:
  void serve(NodeId from, os::FileHandle stream);

  const Resources& node_;
  loop::Jobs jobs_{node_.post, 1};
};

}  // namespace es::daemon
