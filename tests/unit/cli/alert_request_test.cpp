#include "services/shared/status/alert_request.h"

#include "doctest/doctest.h"
#include "services/shared/json/json.h"

namespace es::status::alert_request_test {
namespace {

using schema::HistoryEntry;
using wire::RecordLevel;

constexpr WallTime kNight{seconds(1'798'513'920).ns};  // 2026-12-29 03:12 UTC
const HistoryEntry kDown{
    RecordLevel::kError, "node-down", "node", "pi-2", "down", "look", kNight, {}};

TEST_CASE("the default body of an alert has the site, the cause and the advice") {
  HistoryEntry ended = kDown;
  ended.cause = "<!channel>";
  ended.ended_at = kNight + minutes(12);
  const auto post = alert_post({1, "team", "farm", "https://example.com/a"}, {ended, kDown}, false);
  CHECK(post->headers == std::vector<std::string>{"Content-Type: application/json"});
  CHECK((*json::parse(post->body))["text"] ==
        "farm: 1 problem, 1 resolved\n"
        "ERROR node pi-2: down (since 2026-12-29 03:12 UTC)\nAdvice: look\n"
        "RESOLVED node pi-2: &lt;!channel&gt; (2026-12-29 03:12 UTC, for 12m)");
}

TEST_CASE("the text of an alert fits the 4,096 bytes of Telegram and ntfy") {
  HistoryEntry long_one = kDown;
  long_one.cause.resize(400, 'x');
  const auto post = alert_post({1, "a", "farm", "", {}, "{{.Text}}"}, {100, long_one}, true);
  CHECK(post->body.size() < 4'096);
  CHECK(post->body.ends_with("more: edgeswarm status --since 24h"));
}

TEST_CASE("templates of alerts") {
  for (const auto& [text, body] : std::vector<std::pair<const char*, const char*>>{
           {"{{.Title}} {{.Status}}", "farm: 1 problem problem"},
           {R"({"a":{{json .Site}},"b":"\n"})", R"({"a":"farm","b":"\n"})"},
           {"{{range .Entries}}{{.Kind}} {{if .EndedAt}}off{{else}}on{{end}}{{end}}",
            "node-down on"},
           {"{{.Txt}}", "unknown template field .Txt"},
           {"{{if false}}x{{end}}", "it has made an empty body"}}) {
    const auto post = alert_post({1, "a", "farm", "", {}, text}, {kDown}, false);
    CHECK((post.ok() ? post->body : post.error().message) == body);
  }
}

// Uptime Kuma 2 reads `status` and `msg` from the query of /api/push/TOKEN, and shows its URL with
// both in it. Healthchecks takes a failure at URL/fail.
TEST_CASE("heartbeats") {
  struct Case {
    const char* url;
    RecordLevel problem;
    bool is_silenced;
    const char* called;
  };
  using enum RecordLevel;
  for (const Case& one : std::vector<Case>{
           {"https://h/ping/a", kWarning, false, "https://h/ping/a"},
           {"https://h/ping/a", kError, false, "https://h/ping/a/fail"},
           {"https://h/ping/a/?create=1", kError, false, "https://h/ping/a/fail?create=1"},
           {"https://h/ping/a", kError, true, "https://h/ping/a"},
           {"https://k/api/push/a?status=up&msg=OK&ping=", kError, false,
            "https://k/api/push/"
            "a?status=down&msg=farm%3A%201%20problem%3B%20v1%3B%20node%20pi-2%3A%20down"}}) {
    HistoryEntry problem = kDown;
    problem.severity = one.problem;
    const AlertPost post =
        heartbeat_post({1, "a", "farm", one.url}, {problem}, "v1", one.is_silenced);
    CHECK(post.url == one.called);
    CHECK(post.body.empty() == (post.url.find("push") != post.url.npos));
  }
}

}  // namespace
}  // namespace es::status::alert_request_test
