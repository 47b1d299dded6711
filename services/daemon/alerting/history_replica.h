#pragma once
// HistoryReplica: this manager's copy of the history of problems. It keeps the copy equal to those of
// the other managers, and saves it when an alert changes, so that alerts outlast a power cut of the site.

#include "core/alerting/problem_tracker.h"
#include "services/daemon/resources.h"

namespace es::daemon {

class HistoryReplica {
 public:
  // Reads the saved history. Pre: `resources` outlives this object.
  explicit HistoryReplica(const Resources& resources);

  alerting::ProblemTracker& tracker() { return tracker_; }
  const alerting::ProblemTracker& tracker() const { return tracker_; }
  // Call it after changes of the tracker. Sends the history to the other managers if it has changed,
  // and otherwise its hash.
  void publish();
  void receive(NodeId from, const wire::HistorySync& sync);

 private:
  void send(NodeId to, const wire::HistorySync& sync) const;
  Status load();
  void save();

  const Resources& node_;
  const std::string path_;
  alerting::ProblemTracker tracker_;
  uint64_t published_hash_ = 0;  // 0: some manager may lack a part
  uint64_t saved_hash_ = 0;      // of the alerts
  loop::Jobs writer_{node_.post, 1};
};

}  // namespace es::daemon
