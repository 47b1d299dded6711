#include "services/shared/status/alert_receiver.h"

#include <algorithm>

#include "core/base/ascii.h"
#include "core/base/text.h"
#include "platform/linux/os/wall_clock.h"
#include "services/shared/registry/url.h"

namespace es::status {

namespace {

bool is_header_line(std::string_view line) {
  const auto [name, value] = cut_at(line, ':');
  const auto is_of_name = [](char c) { return is_alphanumeric(c) || c == '-' || c == '_'; };
  return !name.empty() && std::ranges::all_of(name, is_of_name) && !trimmed(value).empty() &&
         std::ranges::none_of(value, [](unsigned char c) { return c < ' '; });
}

}  // namespace

Result<AlertReceiver> receiver_of(const schema::AlertRequest& request, const std::string& site) {
  if (request.heartbeat_interval_s == 0U)
    return invalid("the interval of a heartbeat must be from 5s to 24h");
  AlertReceiver receiver{0,
                         request.name,
                         site,
                         request.url,
                         request.headers,
                         request.body_template,
                         request.delay_s ? seconds(*request.delay_s) : kDefaultAlertDelay,
                         seconds(request.heartbeat_interval_s.value_or(0))};
  ES_CHECK(check_receiver_limits(receiver));
  return receiver;
}

Status check_alert_receiver(const AlertReceiver& receiver) {
  ES_CHECK(registry::Url::parse(receiver.url));
  if (!std::ranges::all_of(receiver.headers, is_header_line))
    return invalid("a header must be one line of the form \"Name: value\"");
  const auto post = test_post(receiver);
  return post.ok() ? Status() : invalid("the template is wrong: " + post.error().message);
}

Result<AlertPost> test_post(const AlertReceiver& receiver) {
  const WallTime now = os::wall_now();
  return alert_post(receiver,
                    {{wire::RecordLevel::kEvent, "test", "cluster", "",
                      "this is a test of alert " + receiver.name, "", now, now}},
                    false);
}

}  // namespace es::status
