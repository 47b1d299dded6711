#include "services/client/cli/args/alert_flags.h"
#include "services/client/cli/args/common_flags.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/for_each_name.h"
#include "services/client/cli/format/object_list.h"
#include "services/client/cli/remote/reading_client.h"
#include "services/client/console/document.h"
#include "services/client/console/listing.h"
#include "services/client/spec/values.h"
#include "services/shared/json/write.h"
#include "services/shared/schema/alerts.h"

namespace es::client::cli {

namespace {

constexpr const char* kAlertsTarget = "/edgeswarm/v1/alerts";

Result<std::vector<schema::AlertOverview>> fetch_alerts(EngineClient& engine) {
  return read_as<std::vector<schema::AlertOverview>>(engine.get(kAlertsTarget));
}

}  // namespace

Result<int> alert_add(Call& call) {
  schema::AlertRequest request;
  Syntax syntax(call, {"alert add team --site farm --url https://chat.example.com/hooks/a",
                       "alert add phone --url @url.txt --template '{{.Text}}'",
                       "alert add alive --heartbeat 5m --url https://example.com/ping/a"});
  declare_alert(syntax, request);
  syntax.text(request.site, "site", "NAME",
              "What messages call this cluster (default: the name of the site, or as in the other "
              "alerts, or one from the cluster's ID)");
  auto& names = syntax.arguments(1, 1);
  if (const auto code = syntax.parse()) return *code;
  if (request.url.empty()) return syntax.usage_error("--url is missing");

  request.name = names[0];
  ES_CHECK(read_alert_values(request));
  ES_CHECK(EngineClient(call.endpoint).post(kAlertsTarget, json::write(request)));
  call.console.out(request.name + "\n");
  call.console.err("Try it with `edgeswarm alert test " + request.name + "`.\n");
  return kExitSuccess;
}

Result<int> alert_ls(Call& call) {
  std::string format;
  Syntax syntax(call, {"alert ls"});
  declare_format(syntax, format);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine = reading_client(call);
  ES_TRY(const auto alerts, fetch_alerts(engine));
  Listing listing;
  listing.columns = {{"Name", "NAME"},
                     {"Site", "SITE", true, 8},
                     {"Receiver", "RECEIVER", true, 12},
                     {"Sends", "SENDS"},
                     {"Status", "STATUS", true, 10, true}};
  for (const schema::AlertOverview& one : alerts) {
    const std::string state = !one.error.empty() ? "fails: " + one.error
                              : one.silence_s > 0
                                  ? "silenced for " + go_duration(seconds(one.silence_s))
                                  : "active";
    listing.rows.push_back({one.name, one.site, one.origin,
                            one.heartbeat_interval_s > 0
                                ? "every " + go_duration(seconds(one.heartbeat_interval_s))
                                : "after " + go_duration(seconds(one.delay_s)),
                            state});
    listing.notes.push_back(state);
  }
  listing.sort_by("Name");
  ES_CHECK(listing.print(call.console, format));
  return kExitSuccess;
}

Result<int> alert_rm(Call& call) { return remove_objects(call, {"alert rm team"}, kAlertsTarget); }

Result<int> alert_test(Call& call) {
  Syntax syntax(call, {"alert test", "alert test team"});
  auto& names = syntax.arguments(0, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine = reading_client(call);
  ES_TRY(const auto alerts, fetch_alerts(engine));
  if (alerts.empty()) return not_found("there are no alerts; add one with `edgeswarm alert add`");
  if (names.empty()) {
    for (const schema::AlertOverview& one : alerts) names.push_back(one.name);
  }
  return for_each_name(call.console, names, [&](const std::string& name) -> Status {
    ES_CHECK(engine.post(kAlertsTarget + ("/" + path_escape(name)) + "/test"));
    call.console.out(name + ": its receiver has taken the message\n");
    return {};
  });
}

Result<int> alert_silence(Call& call) {
  Syntax syntax(call, {"alert silence 2h", "alert silence 0"});
  auto& words = syntax.arguments(1, 1);
  if (const auto code = syntax.parse()) return *code;
  const Result<Duration> length = parse_duration(words[0]);
  if (!length.ok()) return syntax.usage_error(length.error().message);

  ES_CHECK(EngineClient(call.endpoint)
               .post(kAlertsTarget +
                     ("/silence?seconds=" + std::to_string((length->ms() + 999) / 1'000))));
  call.console.out(*length == Duration{} ? "Alerts are sent again.\n"
                                         : "No new alert is sent for " + go_duration(*length) +
                                               ". Problems that remain are posted then.\n");
  return kExitSuccess;
}

}  // namespace es::client::cli
