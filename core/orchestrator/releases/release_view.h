#pragma once
// ReleaseView: the services of a release as the tables show them now, and the order in which they
// get their new versions. It has no memory, so every manager can say why a release waits.

#include "core/orchestrator/releases/service_progress.h"

namespace es::orchestrator {

// Returns the names of the services for which service `index` of the release waits, directly or
// through others. Pre: the release has its services in start order.
std::set<std::string> prerequisites_of(const StackRelease& release, size_t index);

// Returns true if service `index` stops before service `step` runs: it waits for that step, shares
// its data, and one of the two has changed.
bool stops_for_step(const StackRelease& release, size_t index, size_t step);

class ReleaseView {
 public:
  struct Member {
    const ServiceSpec& spec;
    const ServicePlan& plan;
    state::Ref<Service> service = {};  // null: it does not exist
    ServiceProgress progress = {};
    RolloutStage stage = RolloutStage::kUntouched;  // Also kUntouched after the release's verdict.
  };

  // The arguments must outlive the view.
  ReleaseView(const state::Draft& draft, const state::Liveness& liveness,
              const StackRelease& release);

  // In the order of the release.
  const std::vector<Member>& members() const { return members_; }
  // Call this when the draft has changed the service.
  void refresh(size_t index);

  // Returns why it is not the turn of a pending service; empty if it is.
  std::string obstacle(size_t index) const;
  // Returns true if a service for which this one waits, and which is no step, cannot run for now.
  bool lacks_prerequisite(size_t index) const { return !lacking_prerequisites(index).empty(); }
  // Returns the services whose tasks must have ended before this one starts.
  std::vector<state::Ref<Service>> services_to_stop_first(size_t index) const;
  // Returns true if a service for which this one waits has no verdict yet, or is starting.
  bool has_busy_prerequisite(size_t index) const;
  // Returns the nodes that have a task of the stack, and are not ready or are rebooting.
  std::set<NodeId> lost_nodes() const;
  // Returns "SERVICE: REASON" if the release cannot go on until a node, a registry or a user does
  // something; otherwise an empty text.
  std::string wait_reason() const;

 private:
  std::vector<const Member*> lacking_prerequisites(size_t index) const;
  bool waits_for_stopped_service(const Member& member) const;
  bool is_met(const Member& dependent, const Dependency& dependency, bool needs_only_turn) const;
  std::optional<std::string> wait_reason_of(size_t index) const;
  std::string placement_obstacle(size_t index) const;
  bool finds_node(const Member& member, const std::vector<state::Ref<Service>>& stopping) const;

  const state::Draft& draft_;
  const state::Liveness& liveness_;
  const StackRelease& release_;
  std::vector<Member> members_;
  std::set<std::string> before_steps_;  // the steps that run, and their prerequisites
};

}  // namespace es::orchestrator
