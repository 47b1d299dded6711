#pragma once
// ApiSocket: the listening socket of a task that binds the API
// (docs/internals/design/operation.md#dockers-socket). A bind mount refers to one socket for ever,
// so the task's shim holds it open, and the next daemon takes it from there. Meanwhile, clients
// wait in its backlog.

#include "core/ports/runtime.h"
#include "platform/linux/loop/handle.h"
#include "platform/linux/loop/loop.h"
#include "platform/linux/runtime/task_directory.h"

namespace es::runtime {

// Replaces the sources that stand for the API, and in a task with one of them, Docker's directory
// of volumes. May be called again with the result.
void map_api_sources(const RuntimeOptions& options, ports::ContainerConfig& config);

// Creates the socket; empty if the task does not bind it. `directory` is the task's, open. Only
// root and the task's primary group can connect. The socket is read-only if all its mounts are.
// Pre: map_api_sources(). Errors: kIo, kInvalid for an unknown user.
Result<os::FileHandle> create_api_socket(const RuntimeOptions& options,
                                         const ports::ContainerConfig& config,
                                         const os::FileHandle& directory);

// Returns the socket that this shim holds; empty if its task has none, or after a logged failure.
os::FileHandle take_api_socket(const RuntimeOptions& options, TaskId task,
                               const os::FileHandle& shim_process);

class ApiSocket {
 public:
  // Passes the clients of `socket` to `options.on_api_client`. `options` outlives this object.
  ApiSocket(loop::Loop& loop, const RuntimeOptions& options, TaskId task, os::FileHandle socket);
  ApiSocket(ApiSocket&&) = delete;

 private:
  void on_client(int status);

  const RuntimeOptions& options_;
  const ApiAccess access_;
  loop::Handle<uv_pipe_t> listener_;
};

}  // namespace es::runtime
