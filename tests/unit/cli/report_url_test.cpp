// Where a site sends its report after a bundle has moved its channel.

#include "services/onboard/updater/report_url.h"

#include "doctest/doctest.h"

namespace es::client::channel {

TEST_CASE("a report-url on the server of the cards follows the channel") {
  struct Case {
    const char* card;
    const char* report;
    std::vector<std::string> moved;
    const char* expected;
  };
  const Case cases[] = {
      {"https://u:1@a/s.bundle", "https://u:1@a/r/s.json", {}, "u:1 https://a/r/s.json"},
      {"https://u:1@a/s.bundle",
       "https://u:1@a/r/s.json",
       {"https://u:2@b/s.bundle"},
       "u:2 https://b/r/s.json"},
      {"https://u:1@a/s.bundle",
       "https://u:1@a/r/s.json",
       {"https://u:2@a/s.bundle"},
       "u:2 https://a/r/s.json"},
      {"https://u:1@a/s.bundle",
       "https://u:1@a/r/s.json",
       {"https://b/x/s.bundle"},
       " https://b/x/r/s.json"},
      {"https://a/x/y/s.bundle",
       "https://a/x/r/s.json",
       {"https://b/p/q/y/s.bundle"},
       " https://b/p/q/r/s.json"},
      {"https://a/x/y/s.bundle",
       "https://a/xr/s.json",
       {"https://b/s.bundle"},
       " https://b/xr/s.json"},
      // A token for the directory follows, and a query of the report alone stays.
      {"https://a/s.bundle?t=1",
       "https://a/s.json?t=1",
       {"https://b/s.bundle?t=2"},
       " https://b/s.json?t=2"},
      {"https://a/s.bundle?t=1",
       "https://a/s.json?w=1",
       {"https://b/s.bundle?t=2"},
       " https://b/s.json?w=1"},
      // The login of the report stays as long as the channel keeps its own.
      {"https://u:1@a/s.bundle",
       "https://w:1@a/s.json",
       {"https://u:1@a/t.bundle"},
       "w:1 https://a/s.json"},
      // The report is on another server, or the channel has only got a second one.
      {"https://a/s.bundle", "https://c/s.json", {"https://b/s.bundle"}, " https://c/s.json"},
      {"https://a/s.bundle",
       "https://a:8443/s.json",
       {"https://b/s.bundle"},
       " https://a:8443/s.json"},
      {"https://a/s.bundle",
       "https://a/s.json",
       {"https://b/s.bundle", "https://a/s.bundle"},
       " https://a/s.json"},
  };
  for (const Case& one : cases) {
    config::Settings settings;
    settings.bundle_urls["default"] = {one.card};
    settings.report_url = one.report;
    const auto url = current_report_url(settings, {{"default", {one.moved}}}).value();
    CHECK(url.user_info + " https://" + url.authority() + url.target == one.expected);
  }
}

}  // namespace es::client::channel
