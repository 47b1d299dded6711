#pragma once
// RemoteAccess: what the streams of managers reach on this node: a port of a task, or the few routes
// of the API that the stream's purpose needs, for its task or volume only. Logs each access.

#include <list>
#include <memory>

#include "platform/linux/loop/jobs.h"
#include "services/daemon/resources.h"
#include "services/daemon/streams/stream_relay.h"
#include "services/shared/http/server.h"

namespace es::daemon {

class RemoteAccess {
 public:
  // All arguments outlive this object.
  RemoteAccess(const Resources& resources, const api::TaskBackend& tasks, http::Handler& api,
               loop::Jobs& jobs);
  ~RemoteAccess();

  // See StreamRelay::Connect. Errors: kUnauthorized if the settings forbid it; kConflict if the task
  // does not run here; kUnavailable if nothing listens at the port; kIo.
  void connect(NodeId from, const wire::StreamTarget& target, Done<StreamRelay::Accepted> done);
  // Drops all clients, and refuses new ones. The loop must run until is_closed().
  void close();
  bool is_closed() const;

 private:
  class Session;

  void connect_task(NodeId from, const wire::TaskAccess& target, Done<StreamRelay::Accepted> done);
  Result<StreamRelay::Accepted> serve_volume(NodeId from, const wire::VolumeAccess& target);
  StreamRelay::Accepted serve_api(const wire::StreamTarget& target);
  void connect_port(const Task& task, uint16_t port, Done<StreamRelay::Accepted> done);

  const Resources& node_;
  const api::TaskBackend& tasks_;
  http::Handler& api_;
  loop::Jobs& jobs_;
  const Logger log_;
  std::list<std::unique_ptr<Session>>
      sessions_;  // those that have ended stay until the next begins
  bool is_closing_ = false;
};

}  // namespace es::daemon
