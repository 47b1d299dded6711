#pragma once
// Daemon: creates and connects all objects of a node's process. It owns everything that outlives a
// membership: disk, images, containers, and the API's socket. While the node belongs to a cluster,
// it also owns the Member.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <thread>

#include "platform/linux/crypto/aead.h"
#include "platform/linux/loop/mailbox.h"
#include "platform/linux/os/file_handle.h"
#include "platform/linux/runtime/container_runtime.h"
#include "platform/linux/store/sqlite_store.h"
#include "services/api/docker_api.h"
#include "services/config/settings.h"
#include "services/container_api/container_api.h"
#include "services/daemon/join_rollback.h"
#include "services/daemon/joiner.h"
#include "services/daemon/member.h"
#include "services/http/server.h"
#include "services/images/local_images.h"

namespace es::daemon {

class Control;

class Daemon final : private distribution::ClusterLink {
 public:
  // `shim` is the executable file of the task monitor. Errors: kIo, kCorrupt, kPrecondition; one
  // sentence for the operator.
  static Result<std::unique_ptr<Daemon>> start(loop::Loop& loop, config::Settings options,
                                               std::string_view shim, Logger logger);
  ~Daemon() override;

  // Closes the API's socket, but leaves the cluster's containers running. Calls `done` in a later
  // turn of the loop.
  void stop(std::function<void()> done);

  // --- membership; errors as in api::ClusterControl
  void init(const api::InitOptions& options, Done<NodeId> done);
  void join(const api::JoinOptions& options, Done<void> done);
  void leave(bool force, Done<void> done);
  // Errors: kConflict if it is not locked, kInvalid for a wrong key, kIo, kCorrupt.
  Status unlock(std::string_view key);
  bool is_locked() const { return membership_state_ == MembershipState::kLocked; }

  // Null unless this node is a member.
  Member* member() { return member_.get(); }
  const Member* member() const { return member_.get(); }
  // True while an init or a join is in progress.
  bool is_joining() const { return membership_state_ == MembershipState::kEntering; }
  // Returns why the last membership ended; empty if the operator ended it.
  const std::string& membership_error() const { return membership_error_; }
  // Returns why this node cannot enter the cluster of its settings yet; empty once it has entered
  // one.
  const std::string& enrollment_status() const { return enrollment_status_; }
  void set_enrollment_status(std::string why) { enrollment_status_ = std::move(why); }
  const api::ClusterControl& control() const;

  loop::Loop& loop() { return loop_; }
  const config::Settings& options() const { return options_; }
  const ports::HostInfo& board() const { return board_; }
  // Reads the board's sensors, and adds undervoltage and throttling to the description.
  BoardReadings read_board();
  const NodeDescription& description() const { return description_; }
  const std::vector<std::string>& warnings() const { return warnings_; }
  images::LocalImages& images() { return *images_; }
  distribution::ImageDistribution& image_distribution() { return *image_distribution_; }
  container_api::Context& container_context() { return *container_context_; }
  store::StoreCounters store_counters() const {
    return store_ ? store_->counters() : store::StoreCounters{};
  }
  // "crun 1.8.1"; without the version until the program has reported it.
  std::string runtime_name() const;
  // Null if the daemon could not open its runtime.
  const dataplane::TaskNetwork* network() const {
    return runtime_ ? &runtime_->network() : nullptr;
  }
  ports::Volumes* volumes() { return runtime_ ? &runtime_->volumes() : nullptr; }

  api::Watchers<api::Notification>& watchers() { return watchers_; }

  void log(const std::string& line) const;

 private:
  // An init or a join can start only in state kStable.
  enum class MembershipState : uint8_t {
    kStable,      // a member of a cluster, or of none
    kEntering,    // an init or a join is in progress
    kLeaving,     // it has left; its last messages are being sent
    kCleaningUp,  // in no cluster; containers of the last one are stopping
    // The disk has a membership that this process could neither resume nor remove
    kFailed,
    kLocked,  // the disk is encrypted; containers keep running unsupervised
  };

  Daemon(loop::Loop& loop, config::Settings options, std::string_view shim, Logger logger);

  Status open();
  Status open_images();
  Status open_membership();
  void reconcile_lock();
  std::optional<std::string> desired_lock() const;
  Status resume(const ports::Loaded& loaded);
  Status make_directories();
  Result<ports::Loaded> load_store();
  Status open_store();
  Status open_runtime();
  void query_runtime_version();
  Status open_api();
  void describe();
  void describe_networks();
  std::string use_tunnel_key(crypto::Secret key);
  void warn(std::string message);
  std::function<void(std::function<void()>)> poster();

  // Returns the address that the operator gave to `init` or `join`, or else that of the daemon's
  // options.
  SocketAddress listen_address(const SocketAddress& requested) const {
    return requested.empty() ? options_.listen : requested;
  }
  Status begin_membership(crypto::NodeIdentity identity, const ports::Loaded& loaded,
                          const std::vector<ports::AdoptedContainer>& containers);
  void enter(crypto::NodeIdentity identity, ports::Batch first_batch, std::string_view unlock_key,
             std::function<void(Status)> done);
  Status start_locked(std::string_view unlock_key);
  void finish_init(NodeId id, Instant deadline, const Done<NodeId>& done);
  void enter_joined(JoinResult joined, uint64_t incarnation, Done<void> done);
  void membership_ended(std::string reason);
  void end_membership(const std::string& reason);
  void end_containers(const std::vector<ports::AdoptedContainer>& containers);
  void remove_container(TaskId task);
  void kill_orphans();
  void finish_leave();
  Status close_and_erase();
  Status erase_membership();
  void force_new_cluster(const api::InitOptions& options, Done<NodeId> done);
  Status check_stable() const;
  Error enter_failed_state(Error why);
  void start_host_polling();

  std::optional<NodeId> leader() const override {
    return member_ ? member_->node().leader() : std::nullopt;
  }
  const state::Tables* tables() const override {
    return member_ ? member_->node().tables() : nullptr;
  }
  bool is_down(NodeId node) const override {
    return !member_ || member_->node().liveness(node) == NodeState::kDown;
  }
  Status send(NodeId to, const driver::Envelope& envelope, const SocketAddress& address) override;

  loop::Loop& loop_;
  const Logger log_;
  const config::Settings options_;
  SocketAddress listen_;   // of this membership
  std::string_view shim_;  // lives as long as the program
  std::unique_ptr<ports::Board> hardware_;
  ports::HostInfo board_;
  NodeDescription description_;
  std::vector<std::string> warnings_;
  std::string membership_error_;  // why the last membership ended, unless the operator ended it
  std::string enrollment_status_;
  MembershipState membership_state_ = MembershipState::kStable;
  std::vector<os::FileHandle> locks_;  // of the data directory and the run directory

  std::unique_ptr<loop::Mailbox> mailbox_;
  crypto::Vault vault_{options_.data_dir};
  bool is_checking_lock_ = false;
  std::optional<crypto::Aead> aead_;
  std::unique_ptr<store::SqliteStore> store_;
  std::unique_ptr<images::LocalImages> images_;
  std::unique_ptr<distribution::ImageDistribution> image_distribution_;
  std::unique_ptr<runtime::ContainerRuntime> runtime_;
  std::string runtime_version_;
  std::thread version_thread_;
  // Running containers of a cluster that this node has left
  std::set<TaskId> orphans_;
  std::unique_ptr<Member> member_;
  std::unique_ptr<Joiner> joiner_;
  std::unique_ptr<JoinRollback> join_rollback_;
  loop::Timer lock_retry_timer_{loop_, [this] { reconcile_lock(); }};
  std::unique_ptr<loop::Timer> init_timer_;
  std::unique_ptr<loop::Timer> host_poll_timer_;
  std::unique_ptr<loop::Timer> leave_timer_;
  std::unique_ptr<loop::Timer> stop_timer_;
  Done<void> leave_done_;
  api::Watchers<api::Notification> watchers_;

  std::unique_ptr<container_api::Context> container_context_;
  std::unique_ptr<Control> control_;
  std::unique_ptr<api::DockerApi> api_;
  std::unique_ptr<http::Server> server_;
};

}  // namespace es::daemon
