#pragma once
// Runtime: starts, stops and monitors the container of a task. Containers keep running when the
// daemon stops (CONTRIBUTING.md#principles).

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "core/base/id.h"
#include "core/base/result.h"
#include "core/base/time.h"
#include "core/model/config_archive.h"
#include "core/model/container_spec.h"
#include "core/model/copy_record.h"
#include "core/model/data_path.h"
#include "core/model/log_driver.h"
#include "core/model/network.h"
#include "core/model/resources.h"
#include "core/model/set_aside.h"
#include "core/model/task.h"
#include "core/model/task_settings.h"
#include "core/wire/network.h"

namespace es::ports {

// Bounds the search for changed files. The task's successor waits for it.
constexpr Duration kDataCheckTimeout = seconds(10);

enum class NetworkMode : uint8_t {
  kNone,   // only the loopback interface
  kHost,   // the node's interfaces
  kOwn,    // an interface with the container's addresses
  kGuest,  // the interfaces, host name, /etc/hosts and /etc/resolv.conf of another container
};

// A secret or config. The container can only read it, and it is never written to a disk.
struct ContainerFile {
  std::string path;  // absolute, in the container
  std::string data;
  uint32_t uid = 0;
  uint32_t gid = 0;
  uint32_t mode = 0;
  bool is_archive = false;  // what it contains is mounted (core/model/config_archive.h)
};

// The files of a stack that are merged into a volume before a container starts
// (docs/internals/design/releases.md#project-files).
struct VolumeContent {
  std::string archive;    // see core/model/config_archive.h; empty if `path` has the files
  std::string path;       // of a file or directory in a mounted image
  std::string image;      // the pinned reference of that image
  bool replaces = false;  // see ArchiveUse::kReplace
  uint64_t serial = 0;    // see ArchiveTarget
  ConflictChoice on_conflict = ConflictChoice::kNone;
  std::string choices = {};  // the encoded MergeChoices; empty if the deploy has made none
};

// Everything that is needed to create one container. Defaults are already filled in.
struct ContainerConfig {
  TaskId task;
  std::string rootfs;             // absolute path, mounted
  std::vector<std::string> args;  // never empty
  std::vector<std::string> env;   // complete, but HOME may be missing
  std::string dir;                // working directory; empty: /
  std::string user;  // as in the image or the spec; resolved inside the root file system
  std::vector<std::string> groups;
  std::string hostname;
  std::vector<std::string> hosts;  // additional lines of /etc/hosts
  DnsConfig dns;
  std::vector<Mount> mounts;
  std::vector<ContainerFile> files;
  std::map<std::string, VolumeContent> volume_contents;  // by the name of a volume in `mounts`
  bool read_only = false;
  bool tty = false;         // standard input, output and errors are a terminal
  bool open_stdin = false;  // standard input waits for ever; false: it is at its end
  // Process 1 is an init that forwards signals and reaps, not the command itself
  bool init = false;
  std::string stop_signal;  // empty: "SIGTERM"
  Duration stop_grace_period = seconds(10);
  Labels sysctls;
  std::vector<std::string> capability_add;
  std::vector<std::string> capability_drop;
  std::vector<Ulimit> ulimits;
  int64_t oom_score_adj = 0;
  ResourceRequirements resources;
  NetworkMode network = NetworkMode::kNone;
  std::vector<NetworkAddress> addresses;  // not empty for kOwn
  TaskId network_owner = {};              // for kGuest; the start fails unless its container runs
  int64_t log_bytes = kMaxLogBytes;       // how much of its newest output to keep; 0: none
  int64_t log_files = 1;                  // in how many files, on a disk
  LogStorage log_storage = LogStorage::kMemory;
  std::string name;  // "SERVICE.SLOT.TASK"; only for the journal
  Labels labels;
  TaskSettings settings;  // from the labels of the specification, never from those of the image
  // Sources of bind mounts that are created only if they were directories on a tmpfs or in /tmp.
  std::vector<std::string> recreated_host_paths = {};
  std::optional<HealthCheck> health_check;  // its test begins with "CMD"
  bool checks_data = false;                 // see ContainerExited::is_data_unchanged
  CopyUser copy_user = {};                  // for the records of its named volumes; see opened_by()
};

struct ContainerStarted {
  int64_t pid = 0;  // 0: adopted while it starts; another event follows
  // That of its configuration, without the test. Also for an adopted container.
  std::optional<HealthCheck> health_check = {};
  Storage storage = Storage::kUnknown;  // may be kUnknown for an adopted container
};
struct ContainerStartFailed {
  std::string reason;  // one sentence, with the runtime's message
};
// What the kernel has counted for a container. 0: unknown.
struct ContainerUse {
  int64_t used_bytes = 0;         // what the kernel cannot drop, also in swap
  int64_t cached_bytes = 0;       // what it can
  int64_t max_charged_bytes = 0;  // the most that both have ever been together
  int64_t cpu_ns = 0;
};
struct ContainerExited {
  int64_t exit_code = 0;  // 128 + signal if a signal ended it
  int signal = 0;         // 0: none
  bool oom_killed = false;
  WallTime at;
  // The task has never run out of memory at its own limit. Always false with cgroup v1, which does
  // not tell.
  bool stayed_within_limit = false;
  // It has created, written, renamed and deleted no file in its writable volumes and host paths. False
  // without ContainerConfig::checks_data, and in any doubt. The check delays this event by at most
  // kDataCheckTimeout.
  bool is_data_unchanged = false;
  bool has_passed_deadline = false;  // SIGKILL has ended it; see Runtime::fence_volumes().
  ContainerUse use = {};
};
using ContainerEvent = std::variant<ContainerStarted, ContainerStartFailed, ContainerExited>;

// Found at the daemon's start: a container that an earlier daemon started.
struct AdoptedContainer {
  TaskId task;
  ContainerEvent last;  // ContainerStarted: it still runs, or starts
};

// By the name of a volume, on the monotonic clock. Not set: as an earlier daemon has left it.
using VolumeDeadlines = std::map<std::string, std::optional<Instant>>;
// Returns the name under which VolumeDeadlines has the shared storage of one task. No volume has it.
inline std::string shared_storage_name(TaskId task) { return "task/" + task.to_string(); }

class Runtime {
 public:
  virtual ~Runtime() = default;

  // Called on the loop's thread, for each container: Started or StartFailed once, then Exited once.
  using Listener = std::function<void(TaskId, ContainerEvent)>;
  virtual void set_listener(Listener listener) = 0;

  // Returns the existing containers, and monitors the running ones from now on. Errors: kIo.
  virtual Result<std::vector<AdoptedContainer>> adopt() = 0;

  // The task's earlier container may have exited without remove(). The new one then continues its
  // log, and gets the same anonymous volumes.
  virtual void start(ContainerConfig config) = 0;
  // Sends the stop signal and, after the grace period, SIGKILL. ContainerExited follows. No effect
  // for an unknown task.
  virtual void stop(TaskId task) = 0;
  // Sends SIGKILL at once. No effect unless the container runs.
  virtual void kill(TaskId task) = 0;
  // Runs the health check once, inside the container. Calls `done` on the loop's thread, possibly
  // at once.
  virtual void probe(TaskId task, std::function<void(Probe)> done) = 0;
  // Deletes the remains of an exited container (bundle, cgroup, logs).
  virtual void remove(TaskId task) = 0;

  // Renames the volume, and puts `why` into its record. No effect if it does not exist, or if
  // `new_name` exists. The host reports the result with the next node::VolumesChanged. Pre: no
  // running container mounts it.
  virtual void set_volume_aside(const std::string& name, const std::string& new_name,
                                const SetAside& why) = 0;
  // The containers of these volumes, also later ones, are killed within about a second after the
  // deadline, whatever has happened to the daemon. All others no longer have one.
  virtual void fence_volumes(const VolumeDeadlines& deadlines) = 0;
  // Containers with a network of their own reach others according to this network state. The state
  // of an earlier daemon stays in effect until the first call.
  virtual void update_network(const std::vector<wire::NetworkState>& state,
                              const std::vector<wire::NetworkStateId>& removed,
                              wire::NetworkStateScope scope) = 0;
  // Containers on this node no longer connect to those on a lost node, if there are others.
  // Unless it `may_answer`, they never connect to those with wire::Endpoint::is_fallback.
  virtual void mark_node(NodeId node, bool is_lost, bool may_answer) = 0;
  // Sends packets as a container would, to the LAN and to these nodes. Unless `all_have_tunnels`,
  // only to those with a running task that this node reaches through the tunnel. Calls `done` on
  // the loop's thread, with a state for each node: possibly at once, but only after about a second
  // if a path has failed. A later call cancels this one.
  virtual void probe_paths(const std::vector<NodeId>& nodes, bool all_have_tunnels,
                           std::function<void(ProbedPaths)> done) = 0;
};

}  // namespace es::ports
