#pragma once
// Backends: what the API needs from the daemon, one interface for each subject. The API itself
// knows nothing about other nodes, disks or clocks. All functions are called on the loop's thread
// and never block. They call `done` exactly once, possibly before they return.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/done.h"
#include "core/base/id.h"
#include "core/base/result.h"
#include "core/base/time.h"
#include "core/model/address.h"
#include "core/model/cluster.h"
#include "core/model/floating_address.h"
#include "core/model/node.h"
#include "core/orchestrator/commands/command.h"
#include "core/ports/board.h"
#include "core/ports/image_distribution.h"
#include "core/ports/images.h"
#include "core/ports/volumes.h"
#include "core/state/tables.h"
#include "core/wire/join.h"
#include "core/wire/log_stream.h"
#include "core/wire/problem_history.h"
#include "core/wire/readings.h"
#include "core/wire/task_stream.h"
#include "platform/linux/os/file_handle.h"
#include "services/daemon/api/notification.h"
#include "services/daemon/api/streams/watchers.h"
#include "services/shared/schema/schema.h"

namespace es::daemon::api {

using schema::SwarmState;

struct LocalStatus {
  SwarmState state = SwarmState::kInactive;
  NodeId node;            // empty while inactive
  SocketAddress address;  // at which other nodes reach this one
  bool is_manager = false;
  std::string error;                           // one sentence about the problem, if there is one
  std::optional<NodeId> leader;                // as far as this node knows
  std::vector<wire::ManagerAddress> managers;  // as far as this node knows
  FloatingStatus floating = {};
  Reason reason = Reason::kNone;  // of `error`
  ClusterId cluster = {};         // empty while inactive
  uint64_t incarnation = 0;       // 0 while inactive
  bool has_session = false;       // with the leader
};

struct InitOptions {
  std::string listen_address;     // "0.0.0.0:2377"; empty: the daemon's own setting
  std::string advertise_address;  // address or interface, with or without a port; empty: automatic
  bool force_new_cluster = false;
  ClusterSpec spec;
  NodeAvailability availability = NodeAvailability::kActive;
  std::string data_path = {};  // address or interface; empty: the advertised address
  NetworkPlan network_plan = {};
  std::string unlock_key = {};  // kUnlockKeyBytes, only with spec.auto_lock; empty: a random one
  // The state in a backup. If set, that cluster is restored, and only the addresses above count.
  std::string restored_state = {};
};

struct JoinOptions {
  std::string listen_address;
  std::string advertise_address;
  std::vector<std::string> remote_addresses;  // empty: those of the token, or found on the LAN
  std::string token;
  NodeAvailability availability = NodeAvailability::kActive;
  std::string data_path = {};
  bool needs_own_name = false;  // see wire::JoinRequest
};

// The cluster's CA, for TLSInfo.
struct TrustInfo {
  std::string root_pem;
  std::string issuer_subject;     // DER
  std::string issuer_public_key;  // DER
};

class MetricList;

// Information about this daemon, for /info and /version.
struct DaemonInfo {
  std::string version;  // "0.1.0"
  std::string git_commit;
  std::string build_time;
  std::string program;  // the path of its file
  std::string data_directory;
  std::vector<std::pair<const char*, uint64_t>> store;  // its alignment and wear, by name
  uint64_t written_bytes = 0;  // to the disk of the data directory, since the daemon started
  std::string cgroup_version = "2";
  std::string runtime;  // "crun 1.21"; empty: none found
  // One sentence each: what this host does not support, and how to fix it
  std::vector<std::string> warnings;
};

class LogStream {
 public:
  virtual ~LogStream() = default;  // ends the calls; allowed during a call
  virtual void pause(bool paused) = 0;
};

// Receives an image archive in chunks. If it is destroyed before finish(), nothing changes, and
// `done` is not called. If it is destroyed later, the archive is still loaded, and `done` is
// called. An error may be reported before finish().
class ImageLoad {
 public:
  struct Events {
    std::function<void(bool paused)> flow;  // true: stop calling feed(); false: continue
    // The names of the loaded images, "busybox:latest", or ids of images without a name
    Done<std::vector<std::string>> done;
    // If it is not empty, an image keeps only the names for which it has an element NAME@DIGEST.
    std::vector<std::string> allowed_names = {};
  };
  virtual ~ImageLoad() = default;
  virtual void feed(std::string_view chunk) = 0;
  virtual void finish() = 0;  // the archive is complete
};

// Clock, timers and entropy.
class SystemBackend {
 public:
  virtual ~SystemBackend() = default;
  virtual WallTime now() const = 0;
  // Calls `callback` once after `delay`, unless the subscription is destroyed earlier.
  virtual std::unique_ptr<Subscription> after(Duration delay, std::function<void()> callback) = 0;
  virtual std::string random_bytes(size_t count) = 0;  // from the operating system
  // Generates the key and certificate of a new CA, for a rotation.
  virtual Result<RootCa> create_ca() = 0;
  // Asks the LAN whether the address is free. Errors: kNotFound if this machine is not in its
  // network; kInvalid if it is in use or has a wrong prefix length; kUnavailable; kIo.
  virtual void probe_address(const FloatingAddress& address, Done<void> done) = 0;
};

// This machine and its daemon.
class HostBackend {
 public:
  virtual ~HostBackend() = default;
  virtual ports::HostInfo board() const = 0;
  virtual BoardReadings read_board() const = 0;
  // `with_tasks`: also those of the containers that run.
  virtual wire::NodeReadings readings(bool with_tasks) const = 0;
  virtual DaemonInfo daemon_info() const = 0;
  virtual NodeDescription description() const = 0;
  // Adds the metrics of the daemon's components and of the board.
  virtual void add_metrics(MetricList& all) const = 0;
  // Restarts the daemon soon, with the program that `bundle apply` has staged. Errors: kPrecondition
  // if there is none; kIo.
  virtual Status begin_trial() = 0;
  // Stores the untrusted key list `text`, if it is valid on this board and newer, and ignores it
  // otherwise. A manager calls `done` when the cluster has its list. Errors: kIo, kUnavailable.
  virtual void offer_key_list(std::string text, Done<void> done) = 0;
};

// The tasks of this node, on workers and managers.
class TaskBackend {
 public:
  virtual ~TaskBackend() = default;
  // Each has only its listed_addresses(). The `host_ports` of one with a container name also have
  // the ports that its service publishes on all nodes.
  virtual std::vector<Task> local_tasks() const = 0;
  // See wire::VolumeAssignments::named. Nothing if this node is in a cluster, and no leader has sent it.
  virtual std::optional<Labels> named_volumes() const = 0;
  // Returns the status that this node has observed since it started, for one of its own tasks.
  virtual std::optional<TaskStatus> observed_status(TaskId task) const = 0;
  // Null if the container of this node's task has no health check. Do not keep the pointer.
  virtual const Health* health_of(TaskId task) const = 0;
  // Returns the networks of this node's tasks, from its network state; also on workers.
  virtual std::vector<Network> local_networks() const = 0;
  // Has the task replaced when its container ends, whatever its restart policy says. Does not stop
  // the container.
  virtual void request_restart(TaskId task) = 0;
  // Lets the tasks of the volume run without a lease. Returns false if they need none on this node.
  virtual bool waive_lease(const std::string& volume) = 0;
};

// The cluster, as this node knows it.
class ClusterBackend {
 public:
  virtual ~ClusterBackend() = default;
  virtual const state::Tables* tables() const = 0;  // null unless this node is a manager
  // Each returns null if this node has no tables, or if they lack the row.
  state::Ref<Cluster> cluster_row() const { return tables() ? tables()->cluster() : nullptr; }
  state::Ref<Node> node_row(NodeId id) const { return tables() ? tables()->node(id) : nullptr; }
  virtual NodeState liveness(NodeId node) const = 0;
  // Returns one sentence about a problem with the node; empty if there is none.
  virtual std::string liveness_message(NodeId node) const = 0;
  virtual bool is_reachable(NodeId manager) const = 0;  // for Raft
  // Returns the token that `join-token` prints; empty unless this node is a manager.
  virtual std::string join_token(NodeRole role) const = 0;
  virtual TrustInfo trust() const = 0;
  // Probes all data paths of this node. No effect outside a cluster, or while a check runs.
  virtual void begin_path_check() = 0;
  // Returns nothing while a check runs. Outside a cluster, all states are unknown.
  virtual std::optional<PathCheck> path_check() const = 0;

  // Calls `done` when the local tables contain all writes that were acknowledged before this call.
  // Errors: kUnavailable without a leader.
  virtual void barrier(Done<void> done) = 0;
  // For how long this node has known no leader, at most since its start; 0 if it knows one.
  virtual Duration time_without_leader() const = 0;
  // The leader runs the command. Calls `done` when the change is in the log and in the local
  // tables.
  virtual void submit(orchestrator::Command command, Done<orchestrator::CommandResult> done) = 0;
  // Works without a cluster, too, and continues when the node joins or leaves one.
  virtual std::unique_ptr<Subscription> watch(
      std::function<void(const Notification&)> on_notification) = 0;
  // Calls `on_batch` until a batch has `end` set, or the stream is destroyed.
  virtual std::unique_ptr<LogStream> fetch_logs(NodeId node, const wire::LogRequest& request,
                                                std::function<void(wire::LogBatch)> on_batch) = 0;
  // Asks `node` for a byte stream to its task. If `on_answer` gets no error, it returns the socket
  // to join to the stream, or an empty handle to give up. Errors: kUnavailable, kLimit; kConflict
  // with the node's reason. A StickOffer goes to a manager, whatever `node` is.
  virtual void open_stream(NodeId node, const wire::StreamTarget& target,
                           std::function<os::FileHandle(const Status&)> on_answer) = 0;
  // Asks all other nodes that are not down, and calls `done` with the replies that arrive within
  // `timeout`. There are none unless this node is a manager. Errors: kLimit, kUnavailable.
  virtual void collect_readings(bool with_tasks, Duration timeout,
                                Done<wire::ReadingsByNode> done) = 0;
  // Tells this node, and all others that are not down, to set their clocks. Pre: it is a manager.
  virtual void set_clocks(const wire::SetClock& request) = 0;
};

// This node's membership in a cluster.
class MembershipBackend {
 public:
  virtual ~MembershipBackend() = default;
  virtual LocalStatus status() const = 0;
  // Errors of these three: kUnavailable (this node is in a cluster already, or in none), kInvalid,
  // kUnauthorized, kTimeout, kPrecondition, kIo.
  virtual void init(InitOptions options, Done<NodeId> done) = 0;
  virtual void join(JoinOptions options, Done<void> done) = 0;
  virtual void leave(bool force, Done<void> done) = 0;
  // Errors: kConflict if this node is not locked, kInvalid for a wrong key, kIo, kCorrupt.
  virtual void unlock(std::string key, Done<void> done) = 0;
  // Removes the fence of this board; the cluster then decides again. Errors: kConflict if it has none,
  // kUnavailable, kIo, kCorrupt.
  virtual void unfence(Done<void> done) = 0;
  // Begins the shutdown of this node, or cancels it; repeating a call has no effect. Returns true
  // if there is nothing to wait for, as on a node that is locked or in no cluster.
  virtual bool request_shutdown(bool is_requested) = 0;
};

// The images and volumes of this node.
class StorageBackend {
 public:
  virtual ~StorageBackend() = default;
  virtual ports::Images& images() = 0;
  virtual std::unique_ptr<ImageLoad> load_image(ImageLoad::Events events) = 0;
  // Null if this daemon uses no registries.
  virtual ports::ImageDistribution* image_distribution() = 0;
  // Null if the daemon could not open its runtime. Do not keep the pointer.
  virtual ports::Volumes* volumes() = 0;
};

// What has happened in the cluster, and the alerts about it.
class MonitorBackend {
 public:
  virtual ~MonitorBackend() = default;
  virtual const wire::ProblemHistory& problem_history() const = 0;  // empty on a worker
  // Records an event that no receiver is told of.
  virtual void add_to_history(wire::ProblemRecord entry) = 0;
  // Checks the URL, the headers and the template. Errors: kInvalid, without any of them.
  virtual Status check_receiver(const AlertReceiver& receiver) const = 0;
  // Sends a message from this node. Errors: kUnavailable with the reason.
  virtual void test_receiver(const AlertReceiver& receiver, Done<void> done) = 0;
  // Only a manager asks other nodes. Errors: kUnavailable, kLimit.
  virtual void read_history(NodeId node, Done<wire::ReadingsHistory> done) = 0;
};

struct Backends {
  SystemBackend& system;
  HostBackend& host;
  TaskBackend& tasks;
  ClusterBackend& cluster;
  MembershipBackend& membership;
  StorageBackend& storage;
  MonitorBackend& monitor;
};

}  // namespace es::daemon::api
