#pragma once
// Containers: owns the container runtime. It passes the events of containers to the member, and
// ends the orphans: the containers of a cluster that this node has left.

#include <functional>
#include <memory>
#include <set>
#include <string_view>
#include <vector>

#include "platform/linux/runtime/container_runtime.h"
#include "services/daemon/host/host_monitor.h"
#include "services/daemon/member/current_member.h"
#include "services/shared/images/local_images.h"

namespace es::daemon {

class Containers {
 public:
  // `shim` has the bytes of the shim's executable file. It and all references outlive this object.
  Containers(loop::Loop& loop, const config::Settings& settings, std::string_view shim,
             HostMonitor& host, images::LocalImages& images, const CurrentMember& member,
             Logger log);

  // See RuntimeOptions::on_api_client. Call it before adopt().
  void set_api_listener(std::function<void(const loop::Handle<uv_pipe_t>&, ApiAccess)> listener) {
    options_.on_api_client = std::move(listener);
  }

  // Replaces the runtime, because only a new one looks for existing containers, and returns these.
  // Errors: those of ContainerRuntime::open() and adopt().
  Result<std::vector<ports::AdoptedContainer>> adopt();
  // For a locked manager, until the next adopt(): serves names to the containers that run, and
  // maintains their networks as the last daemon knew them. Starts and stops none. Logs errors.
  void serve_while_locked();
  // Null if it is not open, or the manager is locked. Do not keep the pointer.
  runtime::ContainerRuntime* runtime() const { return is_locked_ ? nullptr : runtime_.get(); }

  // Removes all networks, and stops and removes these containers. Calls `done`, possibly at once,
  // when the last one is gone. Pre: adopt() has succeeded.
  void stop_orphans(const std::vector<ports::AdoptedContainer>& containers,
                    std::function<void()> done);
  // Kills those that still run. `done` replaces that of stop_orphans(); it may be empty.
  void kill_orphans(std::function<void()> done);

 private:
  void close();
  void on_event(TaskId task, ports::ContainerEvent event);
  void withdraw_if_ended(TaskId task, const ports::ContainerEvent& event);
  void remove(TaskId task);
  void report_if_done();

  loop::Loop& loop_;
  HostMonitor& host_;
  images::LocalImages& images_;
  const CurrentMember& member_;
  runtime::RuntimeOptions options_;
  std::set<TaskId> orphans_;  // that still run
  std::function<void()> on_orphans_gone_;
  bool is_locked_ = false;
  std::unique_ptr<runtime::ContainerRuntime> runtime_;
};

}  // namespace es::daemon
