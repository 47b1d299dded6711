#pragma once
// MemberStatistics: the counts and times for /metrics that only the events and effects of a node
// show. They start at zero with each Member.

#include <cstdint>
#include <map>
#include <string>

#include "core/node/local_node.h"
#include "services/daemon/member/commit_timer.h"

namespace es::daemon {

class MemberStatistics {
 public:
  struct Failures {
    uint64_t restarts = 0;   // containers that were started after a failure in their slot
    uint64_t oom_kills = 0;  // containers that ended because they were out of memory
  };

  // See driver::Host.
  void before_event(const node::LocalNode& node, const node::Event& event);
  void before_effect(const node::LocalNode& node, const node::Effect& effect);

  // By the name of the service. Has all services with a task on this node, so that Prometheus sees
  // a zero before the first failure.
  std::map<std::string, Failures> failures(const node::LocalNode& node) const;
  const Histogram& commit_durations() const { return commits_.durations(); }

 private:
  void time_commits(const node::LocalNode& node);
  Failures& failures_of(const node::LocalNode& node, const std::string& service);

  Instant last_step_at_;
  CommitTimer commits_;
  std::map<std::string, Failures> failures_;
};

}  // namespace es::daemon
