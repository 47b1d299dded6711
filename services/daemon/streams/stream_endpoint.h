#pragma once
// StreamEndpoint: the producer and consumer of the data of a stream on this node. StreamRelay
// carries its segments, and takes care of their order, of keepalives and of timeouts.

#include <functional>

#include "core/base/result.h"
#include "core/wire/task_stream.h"

namespace es::daemon {

class StreamEndpoint {
 public:
  // Neither function destroys the endpoint. Do not call them once the stream has ended.
  struct Link {
    std::function<void(wire::StreamSegment)> send;
    std::function<void()> on_done;  // call it when is_done() becomes true
  };

  virtual ~StreamEndpoint() = default;

  // The other node has accepted the stream.
  virtual void start(Link link) = 0;
  // Returns false if the other end has broken the protocol.
  virtual bool receive(const wire::StreamSegment& segment) = 0;
  // The stream has failed. It is called only on the node that has opened the stream.
  virtual void fail(const Error& error) = 0;
  // It is called a few times a second.
  virtual void tick() {}

  // Returns true if nothing more will be sent or received.
  virtual bool has_ended() const = 0;
  // Returns true if the stream has ended, and all that was received has been passed on.
  virtual bool is_done() const { return has_ended(); }
};

}  // namespace es::daemon
