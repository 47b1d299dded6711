#pragma once
// AlertSender: posts alerts and heartbeats. Each receiver has one request at a time, on a thread of
// its own, so that one that hangs delays no other.

#include <map>

#include "core/base/backoff.h"
#include "services/daemon/alerting/history_replica.h"
#include "services/shared/status/alert_request.h"

namespace es::daemon {

class AlertSender {
 public:
  // Both outlive this object.
  AlertSender(const Resources& resources, HistoryReplica& replica)
      : node_(resources), replica_(replica) {}

  // Starts the requests that are due, and returns when the next retry or heartbeat is. `versions`:
  // see status::versions_text().
  Instant send_due(const AlertSettings& settings, const std::string& versions);
  // Sends a message or a heartbeat now. Errors: kUnavailable with the reason.
  void test(const AlertReceiver& receiver, const std::string& versions, Done<void> done);

 private:
  static constexpr Duration kMaxRetryInterval = minutes(1);

  struct Channel {
    bool is_busy = false;
    Instant next_at = {};
    size_t failure_count = 0;
    Backoff backoff{seconds(5), kMaxRetryInterval};
  };

  // The forms of one message, each shorter than the one before it.
  using Forms = std::vector<Result<status::AlertPost>>;

  Forms heartbeat(const AlertReceiver& receiver, const std::string& versions) const;
  bool has_error(const AlertReceiver& receiver) const;
  // Without `records`, it sends a test.
  void send_alert(const AlertReceiver& receiver, const std::vector<wire::ProblemRecord>& records);
  // Records the outcome in the history, and calls `done` before it publishes that. `done` gets the
  // index of the form that the receiver has taken.
  void post(const AlertReceiver& receiver, Forms forms, Done<size_t> done);

  const Resources& node_;
  HistoryReplica& replica_;
  std::map<uint64_t, Channel> channels_;  // by receiver
  bool is_silenced_ = false;
  loop::Jobs jobs_{node_.post, kMaxAlertReceivers + 1};  // one is left for a test
};

}  // namespace es::daemon
