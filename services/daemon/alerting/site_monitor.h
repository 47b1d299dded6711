#pragma once
// SiteMonitor: finds the problems of `status` while nobody asks, for their history and for alerts
// (docs/internals/design/operation.md#alerts). It polls on the leader, and on managers that have
// none.

#include <memory>
#include <optional>

#include "services/daemon/alerting/alert_sender.h"
#include "services/daemon/alerting/peak_recorder.h"
#include "services/daemon/alerting/receiver_lookup.h"
#include "services/daemon/alerting/start_counter.h"
#include "services/daemon/api/backends.h"
#include "services/shared/status/alert_receiver.h"

namespace es::daemon {

class SiteMonitor final : public api::MonitorBackend {
 public:
  // Both outlive this object. `backends` is not used before the loop runs.
  SiteMonitor(const Resources& resources, const api::Backends& backends);

  const wire::ProblemHistory& problem_history() const override;
  Status check_receiver(const AlertReceiver& receiver) const override {
    return status::check_alert_receiver(receiver);
  }
  void test_receiver(const AlertReceiver& receiver, Done<void> done) override;
  void add_to_history(wire::ProblemRecord entry) override;
  void read_history(NodeId node, Done<wire::ReadingsHistory> done) override;

 private:
  // What exists while this node is a manager of one cluster.
  struct Session {
    Session(const Resources& resources, ClusterId id)
        : cluster(id),
          replica(resources),
          sender(resources, replica),
          lookup(resources),
          starts(resources) {}

    const ClusterId cluster;
    HistoryReplica replica;
    AlertSender sender;
    ReceiverLookup lookup;
    StartCounter starts;
    // Until a barrier has passed, the changes of the tables are replayed ones.
    std::shared_ptr<bool> is_live = std::make_shared<bool>(false);
  };

  // Begins or ends the session as needed. Null unless this node is a manager that has its tables.
  Session* session();
  void begin_session(ClusterId cluster);
  void on_notification(const api::Notification& notification);
  void on_task_change(const state::Altered<Task>& change);
  void poll();
  void on_readings(Instant asked_at, const wire::NodeReadings& own,
                   const wire::ReadingsByNode& others);
  void poll_at(Instant time);

  const Resources& node_;
  const api::Backends& backends_;
  std::optional<Session> session_;
  PeakRecorder peaks_{node_, backends_};
  const WallTime started_at_;
  Instant polled_at_;
  Instant next_poll_at_ = kNever;
  bool is_polling_ = false;
  loop::Timer timer_{node_.loop, [this] { poll(); }};
  std::unique_ptr<api::Subscription> subscription_;
};

}  // namespace es::daemon
