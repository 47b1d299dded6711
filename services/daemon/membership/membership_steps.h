#pragma once
// MembershipSteps: runs the steps of membership::Lifecycle (core/membership/steps.h) on this
// machine, and keeps what one step leaves for the next.

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "services/daemon/member/member_supervisor.h"
#include "services/daemon/membership/join_rollback.h"
#include "services/daemon/membership/kept_addresses.h"
#include "services/daemon/membership/manager_probe.h"
#include "services/daemon/membership/membership_controller.h"
#include "services/daemon/membership/new_membership.h"

namespace es::daemon {

class MembershipSteps {
 public:
  // Gets StepEnded, possibly before run() returns, and MemberEnded.
  using Report = std::function<void(const membership::Input&)>;

  // The destructor stops the member. The loop must not run between it and that of `resources`.
  MembershipSteps(const Resources& resources, Report report);

  void run(membership::Step step, const RequestOptions& options);

 private:
  void end(membership::Step step, const Status& status = {},
           membership::Outcome on_error = membership::Outcome::kFailed);
  Status open_store(bool may_wait);
  Result<ports::Loaded> open_or_replace_store();
  void adopt_containers();
  Status start_member();
  Status create(const api::InitOptions& options);
  void restore(const api::InitOptions& options);
  void request_admission(const api::JoinOptions& options);
  void save_membership();
  void await_leader();
  void roll_back_join();
  Status check_force(const api::InitOptions& options);
  void force_new_cluster();
  void unfence();

  const Resources& node_;
  Report report_;
  ports::Loaded loaded_;                          // until the member starts
  std::vector<ports::AdoptedContainer> adopted_;  // until the member starts, or they are stopped
  std::optional<NewMembership> entering_;         // until the member starts, or has failed to
  // These two are what the cluster knows of this node once it has admitted it.
  wire::Membership admitted_;
  uint64_t incarnation_ = 0;
  SocketAddress forced_address_;
  KeptAddresses kept_addresses_;
  MemberSupervisor supervisor_;
  std::unique_ptr<Joiner> joiner_;
  std::unique_ptr<ManagerProbe> probe_;
  std::unique_ptr<JoinRollback> rollback_;
  Instant leader_poll_end_;
  loop::Timer leader_poll_timer_;
};

}  // namespace es::daemon
