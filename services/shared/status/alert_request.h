#pragma once
// Makes the HTTP requests for alerts and heartbeats
// (docs/guide/operate/monitoring.md#get-a-message-when-something-breaks).

#include <string>
#include <vector>

#include "core/model/alert_settings.h"
#include "services/shared/schema/overview.h"

namespace es::status {

struct AlertPost {
  std::string url;
  std::vector<std::string> headers;  // "Name: value"
  std::string body;                  // empty: it is a GET request
};

// `is_late`: earlier attempts have failed, so the message is a summary. Errors: kInvalid and kNotFound
// from the receiver's template.
Result<AlertPost> alert_post(const AlertReceiver& receiver,
                             const std::vector<schema::HistoryEntry>& entries, bool is_late);

// Returns the heartbeat for the problems that have lasted. It reports a failure if one is an error,
// unless `is_silenced`.
AlertPost heartbeat_post(const AlertReceiver& receiver,
                         const std::vector<schema::HistoryEntry>& problems,
                         const std::string& versions, bool is_silenced);

// Returns "edgeswarm 1.2.0; bundle shop, sequence 7", and a line with the image of each service.
std::string versions_text(const schema::Overview& overview);

}  // namespace es::status
