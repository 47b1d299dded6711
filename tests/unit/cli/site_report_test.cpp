// What the report of a site leaves out.

#include "services/client/fleet/site_report.h"

#include "core/base/redaction.h"
#include "doctest/doctest.h"
#include "services/shared/status/alert_request.h"

namespace es::client::fleet::site_report_test {
namespace {

TEST_CASE("a report has only the server of a URL, and no output of a health check") {
  const std::pair<std::string, std::string> cases[] = {
      {"at https://me:hush@a.org:8/hush?hush: refused", "at https://a.org:8: refused"},
      {"\"postgres://me:hus@h@db\" and http://b?hush", "\"postgres://db\" and http://b"},
      {"http://a.org/me@hush", "http://"},
      {"://", "://"},
      {"a: " + redactable("hush") + " (on b)", "a: «redacted» (on b)"},
      {redactable("» hush «") + ", " + redactable("http://hush"), "«redacted», «redacted»"},
      {redactable("hush hush").substr(0, 7) + "...", "«redacted»"},
  };
  for (const auto& one : cases) {
    schema::Overview overview;
    overview.problems.emplace().emplace_back().cause = one.first;
    overview.channels.emplace_back().cause = one.first;
    const SiteReport report = report_of(overview, false);
    CHECK(report.problems[0].cause == one.second);
    CHECK(report.channels[0].cause == one.second);
  }
}

TEST_CASE("the report of a huge site fits, and keeps the nodes that are down") {
  schema::Overview overview;
  overview.nodes.resize(300);
  for (schema::NodeOverview& node : overview.nodes) {
    node.name.assign(999, '\1');
    node.state = schema::NodeCondition::kReady;
  }
  overview.nodes.back().state = schema::NodeCondition::kDown;
  const auto report = parse_report(report_text(report_of(overview, false)));
  REQUIRE(report.ok());
  CHECK(report->is_truncated);
  CHECK(report->nodes[0].state == schema::NodeCondition::kDown);
}

TEST_CASE("the first line of a heartbeat's versions names the bundles that run") {
  schema::Overview overview;
  overview.nodes.emplace_back().version = "1.2";
  overview.channels = {{"shop", 7, "sha256:a", 8}, {"untried"}};
  CHECK(status::versions_text(overview) == "edgeswarm 1.2; bundle shop, sequence 7");
}

}  // namespace
}  // namespace es::client::fleet::site_report_test
