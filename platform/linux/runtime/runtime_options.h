#pragma once
// RuntimeOptions: the daemon's settings for containers.

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "core/base/log.h"
#include "core/base/time.h"
#include "core/model/api_mount.h"
#include "core/model/log_driver.h"
#include "platform/linux/dns/resolver.h"
#include "platform/linux/loop/handle.h"
#include "platform/linux/runtime/devices.h"

namespace es::runtime {

constexpr uint32_t kLogSegments = 2;  // of a log in memory

struct RuntimeOptions {
  // Absolute, best on a tmpfs; contains tasks/<id>, engine/ and logs/<id>. The logs are in memory,
  // because every line of a task wears out an SD card.
  std::string run_directory;
  // For the logs of tasks whose log driver writes to the disk; absolute. Empty: they are in memory.
  std::string disk_log_directory;
  std::string volumes_directory;         // absolute; the files of named volumes
  std::string volatile_paths_file = {};  // see volumes::track_volatile_paths()
  std::string oci_runtime;               // absolute path of crun or runc; empty: finds one
  std::string api_socket;                // the daemon's; see is_api_mount()
  // A client waits at the API socket of a task. Call uv_accept(), or no further one is reported.
  std::function<void(const loop::Handle<uv_pipe_t>& listener, ApiAccess)> on_api_client;
  CdiResolver resolve_cdi = nullptr;  // null: no CDI name is known
  std::string cgroup_parent = "/edgeswarm";
  std::string_view
      shim;  // the executable of services/daemon/shim; must live as long as the runtime
  uint32_t log_segment_bytes = kMaxLogBytes / kLogSegments;  // less on small boards (log_space.h)
  // A start that takes longer is killed. Only a hanging OCI runtime or file server should reach it.
  Duration start_timeout = seconds(60);
  bool has_ipv6 = true;     // the kernel can give containers IPv6 addresses
  std::string card_device;  // see os::cards()
  int64_t cpu_count = 1;    // determines the weight of the tasks' cgroup
  Logger log;
  dns::Resolver resolver = {};  // for NFS servers
};

}  // namespace es::runtime
