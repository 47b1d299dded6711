#pragma once
// RuntimeOptions: the daemon's settings for containers.

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "core/base/log.h"
#include "core/base/time.h"
#include "core/model/log_driver.h"
#include "platform/linux/loop/handle.h"
#include "platform/linux/runtime/devices.h"

namespace es::runtime {

struct RuntimeOptions {
  std::string run_directory;  // absolute, best on a tmpfs; contains tasks/<id> and engine/
  // Contains a directory for each task: <id>. Empty: <run_directory>/logs. The default is in
  // memory, because every line of a task wears out an SD card. A task uses at most log_segments *
  // log_segment_bytes, and less on small boards (log_space.h).
  std::string log_directory;
  // The same for tasks whose log driver writes to the disk; absolute. Empty: `log_directory`.
  std::string disk_log_directory;
  std::string volumes_directory;  // absolute; the files of named volumes
  std::string oci_runtime;        // absolute path of crun or runc; empty: finds one
  std::string api_socket;         // the daemon's; see is_api_mount()
  // A client waits at the API socket of a task. Call uv_accept(), or no further one is reported.
  std::function<void(const loop::Handle<uv_pipe_t>& listener)> on_api_client;
  CdiResolver resolve_cdi = nullptr;  // null: no CDI name is known
  std::string cgroup_parent = "/edgeswarm";
  std::string_view shim;      // the executable of services/shim; must live as long as the runtime
  uint32_t log_segments = 2;  // 1..16
  uint32_t log_segment_bytes = kMaxLogBytes / log_segments;  // 16 KiB..1 GiB
  uint32_t max_concurrent_starts = 8;  // 1..64; crun is CPU-bound, so more do not start faster
  uint32_t max_queued_starts = 512;    // at least 1; bounds the memory, further starts fail
  // A start that takes longer is killed. Only a hanging OCI runtime or file server should reach it.
  Duration start_timeout = seconds(60);
  bool has_ipv6 = true;   // the kernel can give containers IPv6 addresses
  int64_t cpu_count = 1;  // determines the weight of the tasks' cgroup
  Logger log;
};

}  // namespace es::runtime
