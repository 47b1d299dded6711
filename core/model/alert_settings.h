#pragma once
// AlertSettings: where the cluster posts its problems (docs/internals/design/operation.md#alerts).

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/result.h"
#include "core/base/time.h"

namespace es {

constexpr size_t kMaxAlertReceivers = 8;
constexpr size_t kMaxAlertNameBytes = 64;
constexpr Duration kDefaultAlertDelay = minutes(2);  // above the reboot of a board

struct AlertReceiver {
  uint64_t id = 0;  // from 1; never used again
  std::string name;
  std::string site;  // the name by which messages call the cluster
  // The API never returns these three, and no log has them.
  std::string url;
  std::vector<std::string> headers = {};  // "Name: value"
  std::string body_template = {};         // empty: the default body
  Duration delay = kDefaultAlertDelay;    // a problem counts when it has lasted this long
  Duration heartbeat_interval = {};       // if it is set, the URL gets heartbeats instead of alerts
  std::string series = {};  // of the bundle that has brought it; empty: it was added by hand

  bool is_heartbeat() const { return heartbeat_interval != Duration{}; }

  static constexpr auto kFields = field_list(
      field(1, "ID", &AlertReceiver::id), field(2, "Name", &AlertReceiver::name),
      field(3, "Site", &AlertReceiver::site), field(4, "URL", &AlertReceiver::url),
      field(5, "Headers", &AlertReceiver::headers),
      field(6, "Template", &AlertReceiver::body_template), field(7, "Delay", &AlertReceiver::delay),
      field(8, "HeartbeatInterval", &AlertReceiver::heartbeat_interval),
      field(9, "Series", &AlertReceiver::series));
  bool operator==(const AlertReceiver&) const = default;
};

// Checks the names, the sizes and the times. Errors: kInvalid.
Status check_receiver_limits(const AlertReceiver& receiver);

struct AlertSettings {
  std::vector<AlertReceiver> receivers;
  uint64_t last_id = 0;
  WallTime silenced_at;
  Duration silence;

  // Returns how much of the silence is left. A clock that is set far back ends it, because it could
  // last for years otherwise. After a power cut, a clock is up to an hour behind.
  Duration silence_left(WallTime now) const {
    const Duration passed = now - silenced_at;
    if (passed < hours(-2) || passed > silence) return {};
    return silence - std::max(passed, Duration{});
  }

  static constexpr auto kFields = field_list(field(1, "Receivers", &AlertSettings::receivers),
                                             field(2, "LastID", &AlertSettings::last_id),
                                             field(3, "SilencedAt", &AlertSettings::silenced_at),
                                             field(4, "Silence", &AlertSettings::silence));
  bool operator==(const AlertSettings&) const = default;
};

}  // namespace es
