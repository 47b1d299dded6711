#include "core/model/alert_settings.h"

#include "core/base/ascii.h"
#include "core/base/printable.h"

namespace es {

constexpr size_t kMaxReceiverBytes = 8'192;  // of the URL, the headers and the template together
constexpr Duration kMinHeartbeatInterval = seconds(5);
constexpr Duration kMaxAlertInterval = hours(24);

Status check_receiver_limits(const AlertReceiver& receiver) {
  const auto is_allowed = [](char c) { return is_alphanumeric(c) || c == '-' || c == '_'; };
  if (receiver.name.empty() || receiver.name.size() > kMaxAlertNameBytes ||
      !std::ranges::all_of(receiver.name, is_allowed))
    return invalid("the name of an alert must have 1 to 64 letters, digits, '-' and '_'");
  if (receiver.site.empty() || receiver.site.size() > kMaxAlertNameBytes ||
      one_line(receiver.site) != receiver.site)
    return invalid("the name of the site must be one line of 1 to 64 bytes");
  size_t bytes = receiver.url.size() + receiver.body_template.size();
  for (const std::string& header : receiver.headers) bytes += header.size() + 1;
  if (bytes > kMaxReceiverBytes)
    return invalid("the URL, the headers and the template may have at most 8 KiB together");
  if (receiver.delay < Duration{} || receiver.delay > kMaxAlertInterval)
    return invalid("the time that a problem must last must be from 0s to 24h");
  if (receiver.is_heartbeat() && (receiver.heartbeat_interval < kMinHeartbeatInterval ||
                                  receiver.heartbeat_interval > kMaxAlertInterval))
    return invalid("the interval of a heartbeat must be from 5s to 24h");
  if (receiver.is_heartbeat() && !receiver.body_template.empty())
    return invalid("a heartbeat has no template; leave one of the two out");
  return {};
}

}  // namespace es
