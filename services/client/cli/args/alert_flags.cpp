#include "services/client/cli/args/alert_flags.h"

#include <algorithm>

#include "core/base/amount.h"
#include "core/base/text.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/text_file.h"
#include "services/client/spec/values.h"
#include "services/shared/status/alert_receiver.h"

namespace es::client::cli {

namespace {

constexpr size_t kMaxAlertsFileBytes = 128 << 10;

// As with curl, "@FILE" stands for the file's text, which keeps a secret out of the process list.
Result<std::string> value_or_file(const std::string& text) {
  if (!text.starts_with('@')) return text;
  ES_TRY(const std::string content, read_text_input(text.substr(1), 16 << 10));
  return std::string(trimmed(content));
}

Result<uint32_t> parse_seconds(const std::string& text) {
  ES_TRY(const Duration duration, parse_duration(text));
  const auto count = static_cast<uint32_t>(duration.ms() / 1'000);
  if (seconds(count) != duration) return invalid("must be whole seconds, such as 90s or 5m");
  return count;
}

Result<schema::AlertRequest> parse_alert_line(std::string_view line) {
  const Command command{"alert add", "", "", "", nullptr, false};
  Console unused;
  Call call{command, {}, unused, ""};
  ES_TRY(call.arguments, split_words(line));
  schema::AlertRequest request;
  Syntax syntax(call, {});
  declare_alert(syntax, request);
  syntax.refuse("site", "the bundle names the site");
  ES_TRY(const auto names, syntax.parse_flags());
  if (names.size() != 1 || request.url.empty())
    return invalid("must be NAME --url URL, and other options of `edgeswarm alert add`");
  request.name = names[0];
  return request;
}

Status complete_and_check(schema::AlertRequest& request) {
  ES_CHECK(read_alert_values(request));
  ES_TRY(const AlertReceiver receiver, status::receiver_of(request, "site"));
  return status::check_alert_receiver(receiver);
}

// Checks each alert as a manager would.
Result<std::vector<schema::AlertRequest>> read_alerts_file(const std::string& path) {
  ES_TRY(const std::string text, os::read_text_file(path, kMaxAlertsFileBytes));
  ES_TRY(auto alerts, parse_alert_lines(text));
  for (schema::AlertRequest& one : alerts) {
    if (const Status valid = complete_and_check(one); !valid.ok())
      return prefixed("alert " + one.name + ": ", valid.error());
  }
  return alerts;
}

}  // namespace

void declare_alerts_file(Syntax& syntax, std::optional<std::vector<schema::AlertRequest>>& alerts) {
  syntax.value("alerts", "FILE",
               "Add the site's alerts, sealed; each line has the arguments of `alert add`",
               parse_into(alerts, read_alerts_file));
}

void declare_alert(Syntax& syntax, schema::AlertRequest& request) {
  syntax.text(request.url, "url", "URL|@FILE", "Where to post; it is kept secret");
  syntax.value("after", "DURATION", "Post a problem when it has lasted this long (default: 2m)",
               parse_into(request.delay_s, parse_seconds));
  syntax.value("heartbeat", "INTERVAL",
               "Call the URL at this interval instead, as Healthchecks and Uptime Kuma expect",
               parse_into(request.heartbeat_interval_s, parse_seconds));
  syntax.texts(request.headers, "header", "LINE|@FILE", "Send a header: \"Name: value\"");
  syntax.text(request.body_template, "template", "TEXT|@FILE",
              "A Go template for the body (default: JSON for Slack and Mattermost)");
}

Status read_alert_values(schema::AlertRequest& request) {
  ES_TRY(request.url, value_or_file(request.url));
  ES_TRY(request.body_template, value_or_file(request.body_template));
  for (std::string& header : request.headers) {
    ES_TRY(header, value_or_file(header));
  }
  return {};
}

Result<std::vector<schema::AlertRequest>> parse_alert_lines(std::string_view text) {
  std::vector<schema::AlertRequest> alerts;
  for (size_t number = 1; !text.empty(); ++number, text = cut_at(text, '\n').second) {
    const std::string_view line = trimmed(cut_at(text, '\n').first);
    if (line.empty() || line.starts_with('#')) continue;
    const std::string place = "line " + std::to_string(number) + ": ";
    const auto alert = parse_alert_line(line);
    if (!alert.ok()) return prefixed(place, alert.error());
    if (std::ranges::count(alerts, alert->name, &schema::AlertRequest::name) > 0)
      return invalid(place + "an earlier alert has the name " + alert->name + "; choose another");
    if (alerts.size() == kMaxAlertReceivers)
      return over_limit(place + "a site can have at most " + std::to_string(kMaxAlertReceivers) +
                        " alerts");
    alerts.push_back(*alert);
  }
  return alerts;
}

}  // namespace es::client::cli
