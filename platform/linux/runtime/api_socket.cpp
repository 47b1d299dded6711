#include "platform/linux/runtime/api_socket.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "core/model/api_mount.h"
#include "platform/linux/loop/stream.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/process.h"
#include "platform/linux/runtime/shim_program.h"
#include "platform/linux/runtime/user_database.h"
#include "platform/linux/volumes/host_paths.h"

namespace es::runtime {

namespace {

// Connections that wait while no daemon runs. Further clients block, or get EAGAIN.
constexpr int kApiBacklog = 128;

std::string api_socket_path(const RuntimeOptions& options, TaskId task) {
  return TaskDirectory(options, task).path() + "/" + kApiSocketFile;
}

bool has_mount_source(const ports::ContainerConfig& config, const std::string& path) {
  return std::ranges::count(config.mounts, path, &Mount::source) > 0;
}

ApiAccess recorded_access(const RuntimeOptions& options, TaskId task) {
  const std::string record = TaskDirectory(options, task).path() + "/" + kApiReadOnlyFile;
  return os::exists(record) ? ApiAccess::kReadOnly : ApiAccess::kFull;
}

bool have_one_inode(const std::string& first, const std::string& second) {
  struct stat a{}, b{};
  return stat(first.c_str(), &a) == 0 && stat(second.c_str(), &b) == 0 && a.st_dev == b.st_dev &&
         a.st_ino == b.st_ino;
}

// As an ordinary bind mount, a read-only link to the daemon's socket would give the full API.
bool stands_for_api(const RuntimeOptions& options, Mount mount) {
  if (is_api_mount(mount, options.api_socket)) return true;
  if (mount.type != MountType::kBind || !mount.read_only) return false;
  mount.source = volumes::resolve_local_path(mount.source);
  return is_api_mount(mount, options.api_socket) ||
         have_one_inode(mount.source, options.api_socket);
}

}  // namespace

void map_api_sources(const RuntimeOptions& options, ports::ContainerConfig& config) {
  const std::string path = api_socket_path(options, config.task);
  for (Mount& mount : config.mounts) {
    if (stands_for_api(options, mount)) mount.source = path;
  }
  if (!has_mount_source(config, path)) return;
  for (Mount& mount : config.mounts) {
    if (mount.type == MountType::kBind && mount.source == kDockerVolumesPath)
      mount.source = options.volumes_directory;
  }
}

Result<os::FileHandle> create_api_socket(const RuntimeOptions& options,
                                         const ports::ContainerConfig& config,
                                         const os::FileHandle& directory) {
  const std::string path = api_socket_path(options, config.task);
  if (!has_mount_source(config, path)) return os::FileHandle();
  // Otherwise, it appears only with the node's first volume.
  if (has_mount_source(config, options.volumes_directory))
    ES_CHECK(os::make_directories(options.volumes_directory, 0700));
  ES_TRY(const ContainerUser user, resolve_user_in(config.rootfs, config.user, config.groups));
  const auto is_writable = [&](const Mount& one) { return one.source == path && !one.read_only; };
  if (std::ranges::none_of(config.mounts, is_writable))
    ES_CHECK(TaskDirectory(options, config.task).write(kApiReadOnlyFile, "", 0600));
  // No user of the node can enter the directory, so the file's initial mode is harmless.
  os::FileHandle socket = TaskDirectory::listen_in(directory, kApiSocketFile, kApiBacklog);
  if (!socket || chown(path.c_str(), 0, user.gid) != 0 || chmod(path.c_str(), 0660) != 0)
    return os::os_error("cannot create the socket " + path);
  return socket;
}

os::FileHandle take_api_socket(const RuntimeOptions& options, TaskId task,
                               const os::FileHandle& shim_process) {
  if (!os::exists(api_socket_path(options, task))) return {};
  if (os::FileHandle socket = os::copy_descriptor(shim_process, kShimApiSocket)) return socket;
  const Error error = os::os_error("pidfd_getfd, which needs Linux 5.6, failed");
  options.log.error("a task has lost the API; replace it with `edgeswarm container restart`",
                    {{"task", task}, {"error", error}});
  return {};
}

ApiSocket::ApiSocket(loop::Loop& loop, const RuntimeOptions& options, TaskId task,
                     os::FileHandle socket)
    : options_(options),
      access_(recorded_access(options, task)),
      listener_(loop.native(), this, loop::init_pipe) {
  ES_ASSERT(uv_pipe_open(listener_.get(), socket.release()) == 0);
  ES_ASSERT(loop::listen<&ApiSocket::on_client>(listener_, kApiBacklog) == 0);
}

void ApiSocket::on_client(int status) {
  if (status == 0 && options_.on_api_client) options_.on_api_client(listener_, access_);
}

}  // namespace es::runtime
