#pragma once
// ApiServer: serves Docker's API, with the routes of services/daemon/container_api, on the daemon's socket
// and on those of tasks; and the metrics on their port.

#include <functional>
#include <memory>
#include <optional>

#include "services/daemon/alerting/site_monitor.h"
#include "services/daemon/api/docker_api.h"
#include "services/daemon/api/read_only_api.h"
#include "services/daemon/api/releases/image_pinner.h"
#include "services/daemon/backends/backends.h"
#include "services/daemon/backup/backup_receiver.h"
#include "services/daemon/container_api/container_api.h"
#include "services/daemon/host/docker_link.h"
#include "services/daemon/metrics_server.h"
#include "services/daemon/streams/remote_access.h"
#include "services/daemon/upgrade/stick_server.h"
#include "services/shared/http/server.h"

namespace es::daemon {

class ApiServer {
 public:
  // Both arguments outlive this object. Before it is destroyed, open() must have failed, or close()
  // must have finished.
  ApiServer(const Resources& resources, api::MembershipBackend& membership);

  // Starts to listen. Errors: those of http::Server::open().
  Status open();
  // Serves the client that waits at the socket of a task. Pre: open() has succeeded.
  void accept_from_task(const loop::Handle<uv_pipe_t>& listener, ApiAccess access) {
    (access == ApiAccess::kFull ? task_server_ : read_only_server_)->accept(listener);
  }
  // Closes the socket and all connections. Calls `done` in a later turn of the loop.
  void close(std::function<void()> done);

 private:
  void poll_close();

  const Resources& node_;
  container_api::Context context_;
  LinuxSystem system_{node_.loop};
  LocalHost host_{node_, context_.jobs};
  LocalTasks tasks_{node_};
  LocalStorage storage_{node_};
  SiteMonitor monitor_{node_, backends_};
  const api::Backends backends_;
  api::DockerApi api_;
  api::ReadOnlyApi read_only_api_{api_};
  api::ImagePinner pinner_{backends_, node_.log.with_component("images")};
  RemoteAccess remote_{node_, tasks_, api_, context_.jobs};
  struct {
    BackupReceiver backups;
    StickServer sticks;
  } receivers_{BackupReceiver(node_), StickServer(node_)};
  MetricsServer metrics_server_;
  std::unique_ptr<http::Server> server_;
  // Each has its own limit of connections, so that tasks cannot lock the operator out.
  std::unique_ptr<http::Server> task_server_;
  std::unique_ptr<http::Server> read_only_server_;
  std::optional<DockerLink> link_;
  std::function<void()> on_closed_;
  loop::Timer close_timer_{node_.loop, [this] { poll_close(); }};
};

}  // namespace es::daemon
