#include "services/daemon/api/streams/socket_stream.h"

#include "platform/linux/os/file.h"
#include "platform/linux/os/socket_pair.h"

namespace es::daemon::api {

void reply_with_stream(const CallPtr& call, NodeId node, const wire::StreamTarget& target,
                       const std::string& subject) {
  call->cluster.open_stream(node, target, [call, subject](const Status& answer) {
    if (!answer.ok()) {
      call->fail(prefixed(subject, answer.error()));
      return os::FileHandle();
    }
    http::Hijacked client = call->responder.hijack();
    const bool is_open =
        client.socket && client.input.empty() &&
        os::write_all(client.socket.get(),
                      "HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n");
    return is_open ? std::move(client.socket) : os::FileHandle();
  });
}

Result<os::FileHandle> dial(const loop::Job& job, ClusterBackend& cluster, NodeId node,
                            const wire::StreamTarget& target) {
  return job.call<os::FileHandle>([&cluster, node, target](Done<os::FileHandle> done) {
    cluster.open_stream(node, target, os::through_socket_pair(std::move(done)));
  });
}

}  // namespace es::daemon::api
