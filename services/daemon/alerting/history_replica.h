#pragma once
// HistoryReplica: this manager's copy of the history of problems. It keeps the copy equal to those of
// the other managers, and saves it when it changes, so that it outlasts a power cut of the site.

#include "core/alerting/problem_tracker.h"
#include "core/alerting/save_pace.h"
#include "platform/linux/loop/jobs.h"
#include "platform/linux/loop/timer.h"
#include "services/daemon/alerting/history_files.h"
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
  // The same for a follower, which sends nothing unless its history has changed.
  void publish_news();
  void receive(NodeId from, const wire::HistorySync& sync);

 private:
  void send(NodeId to, const wire::HistorySync& sync) const;
  void save();

  const Resources& node_;
  HistoryFiles files_;  // Only the job of `writer_` uses it after the start.
  alerting::ProblemTracker tracker_;
  uint64_t published_hash_ = 0;  // 0: some manager may lack a part
  uint64_t saved_hash_ = 0;
  uint64_t saved_alerts_hash_ = 0;
  alerting::SavePace pace_;
  loop::Timer save_timer_{node_.loop, [this] { save(); }};
  loop::Jobs writer_{node_.post, 1};
};

}  // namespace es::daemon
