// /edgeswarm/v1/alerts, and the history of problems and of readings
// (docs/internals/design/operation.md#alerts).

#include "core/alerting/task_failures.h"
#include "core/base/text.h"
#include "services/daemon/api/routes/overview.h"
#include "services/daemon/api/routes/routes.h"
#include "services/shared/bundle/manifest.h"
#include "services/shared/json/write.h"
#include "services/shared/status/alert_receiver.h"

namespace es::daemon::api {

namespace {

AlertSettings alert_settings(const Backends& backends) {
  const auto cluster = backends.cluster.cluster_row();
  return cluster ? cluster->alerts : AlertSettings();
}

// Leaves out the user, the path and the query, any of which may be the secret.
std::string origin_of_url(std::string_view url) {
  const size_t begin = url.find("//") + 2;
  const std::string_view host = url.substr(begin, url.find_first_of("/?#", begin) - begin);
  return std::string(url.substr(0, begin)) + std::string(host.substr(host.rfind('@') + 1));
}

void list_alerts(const CallPtr& call) { call->reply(json::write(alert_overviews(*call))); }

std::string default_alert_site(const Call& call) {
  const state::Ref<Cluster> cluster = call.cluster.cluster_row();
  if (cluster && !cluster->site.name.empty()) return cluster->site.name;
  const std::vector<AlertReceiver> others = alert_settings(call).receivers;
  if (!others.empty()) return others.back().site;
  // With the name of a board, the title would seem to say which one has the problem.
  constexpr size_t kIdDigits = 6;
  return cluster ? "site-" + cluster->id.to_string().substr(0, kIdDigits) : "site";
}

Result<AlertReceiver> checked_receiver(const Call& call, const schema::AlertRequest& request) {
  const std::string site = request.site.empty() ? default_alert_site(call) : request.site;
  ES_TRY(AlertReceiver receiver, status::receiver_of(request, site));
  ES_CHECK(call.monitor.check_receiver(receiver));
  return receiver;
}

void add_alert(const CallPtr& call) {
  ES_REPLY_TRY(const auto request, call, call->body_as<schema::AlertRequest>());
  ES_REPLY_TRY(const AlertReceiver receiver, call, checked_receiver(*call, request));
  submit_for_status(call, orchestrator::UpdateAlerts{.added = receiver});
}

// The body is a list of AlertRequest. It replaces the alerts that bundles of this name have brought.
void set_alerts_of_series(const CallPtr& call) {
  ES_REPLY_TRY(const auto requests, call, call->body_as<std::vector<schema::AlertRequest>>());
  orchestrator::UpdateAlerts command{.series = call->argument(0)};
  ES_REPLY_CHECK(call, bundle::check_bundle_name(command.series));
  if (requests.size() > kMaxAlertReceivers)
    return call->fail(over_limit("the bundle has more alerts than a cluster can have"));
  for (const schema::AlertRequest& request : requests) {
    ES_REPLY_TRY(command.of_series.emplace_back(), call, checked_receiver(*call, request));
  }
  submit_for_warnings(call, std::move(command));
}

void remove_alert(const CallPtr& call) {
  submit_for_status(call, orchestrator::UpdateAlerts{.removed = call->argument(0)});
}

void test_alert(const CallPtr& call) {
  for (const AlertReceiver& receiver : alert_settings(*call).receivers) {
    if (receiver.name == call->argument(0))
      return call->monitor.test_receiver(receiver,
                                         Call::then<void>(call, [call] { call->reply_empty(); }));
  }
  call->fail(not_found("alert " + call->argument(0) + " not found"));
}

// ?seconds= is the length of the silence; 0 ends it.
void silence_alerts(const CallPtr& call) {
  const auto length_s = whole_number<uint32_t>(call->query("seconds"));
  if (!length_s) return call->fail(invalid("a silence may last from 0s to 168h"));
  submit_for_status(call, orchestrator::UpdateAlerts{.silence = seconds(*length_s)});
}

// ?seconds= leaves out what has ended before that many seconds, by this manager's clock.
void show_history(const CallPtr& call) {
  const std::string_view text = call->query("seconds");
  const auto age_s = whole_number<uint32_t>(text);
  if (!text.empty() && !age_s) return call->fail(invalid("seconds: must be a whole number"));
  Json list = Json::array();
  for (const wire::ProblemRecord& record :
       alerting::with_stored_failures(call->monitor.problem_history(), *call->cluster.tables())) {
    if (!age_s || !record.ended_at || call->system.now() - *record.ended_at <= seconds(*age_s))
      list.push_back(json::write(schema::history_entry(record)));
  }
  call->reply(list);
}

void show_readings_history(const CallPtr& call) {
  const auto node = NodeId::parse(call->argument(0));
  if (!node) return call->fail(not_found("node " + call->argument(0) + " not found"));
  call->monitor.read_history(
      *node, Call::then<wire::ReadingsHistory>(call, [call](const wire::ReadingsHistory& history) {
        call->reply(json::write(history));
      }));
}

constexpr std::array kAlertRoutes{
    Route{"GET", "/edgeswarm/v1/alerts", Access::kLinearizable, list_alerts},
    Route{"POST", "/edgeswarm/v1/alerts", Access::kManager, add_alert},
    Route{"POST", "/edgeswarm/v1/alerts/silence", Access::kManager, silence_alerts},
    Route{"POST", "/edgeswarm/v1/bundles/{name}/alerts", Access::kManager, set_alerts_of_series},
    Route{"DELETE", "/edgeswarm/v1/alerts/{name}", Access::kManager, remove_alert},
    Route{"POST", "/edgeswarm/v1/alerts/{name}/test", Access::kManager, test_alert},
    Route{"GET", "/edgeswarm/v1/history", Access::kManager, show_history},
    Route{"GET", "/edgeswarm/v1/readings/{node}/history", Access::kAnyNode, show_readings_history},
};

}  // namespace

std::vector<schema::AlertOverview> alert_overviews(const Backends& backends) {
  const AlertSettings settings = alert_settings(backends);
  const int64_t silence_s = (settings.silence_left(backends.system.now()).ms() + 999) / 1'000;
  std::vector<schema::AlertOverview> alerts;
  for (const AlertReceiver& one : settings.receivers) {
    alerts.push_back({one.name, origin_of_url(one.url), one.site, one.delay.ms() / 1'000,
                      one.heartbeat_interval.ms() / 1'000, silence_s, ""});
    for (const wire::ReceiverStatus& status : backends.monitor.problem_history().receivers) {
      if (status.receiver == one.id) alerts.back().error = status.error;
    }
  }
  return alerts;
}

std::span<const Route> alert_routes() { return kAlertRoutes; }

}  // namespace es::daemon::api
