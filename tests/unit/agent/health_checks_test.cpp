// When containers are probed, and what the results mean.

#include "core/agent/health_checks.h"

#include <string>

#include "doctest/doctest.h"

namespace es::agent {

namespace {

constexpr TaskId kChecked{{0, 1}};

// Completes the probes with `results` ('+': success), each after `duration`. Returns the second of
// each probe, and each change of the state.
std::string timeline_of(const HealthCheck& check, std::string_view results,
                        Duration duration = seconds(1)) {
  HealthChecks checks;
  checks.watch(kChecked, check);
  std::vector<Effect> effects;
  std::string timeline;
  Instant now{0};
  for (const char result : results) {
    const Instant due = checks.tick(now, effects);
    if (effects.empty()) now = due;
    if (now == kNever) break;
    CHECK(checks.tick(now, effects) == kNever);  // one probe at a time
    CHECK(std::exchange(effects, {}).size() == 1);
    timeline += " " + std::to_string(now.ns / seconds(1).ns);
    now = now + duration;
    const auto state = checks.record_probe(now, kChecked, {{}, {}, result == '+' ? 0 : 1, {}});
    if (state) timeline += " " + std::string(to_string(*state));
    CHECK(checks.find(kChecked)->log.size() <= 5);
  }
  return timeline;
}

}  // namespace

TEST_CASE("only failures in a row make a container unhealthy, and then the probes end") {
  const HealthCheck check{.test = {}, .interval = seconds(9), .retries = 2};
  CHECK(timeline_of(check, "+-+-+--+") == " 0 healthy 10 20 30 40 50 60 unhealthy");
}

TEST_CASE("probes come often until the first success, and only those at the interval count") {
  const HealthCheck check{.test = {}, .interval = seconds(9), .retries = 2};
  CHECK(timeline_of(check, "---++", {}) == " 0 0 0 1 healthy 10");
  CHECK(timeline_of(check, "--------------", {}) == " 0 0 0 1 3 5 7 9 11 14 17 18 unhealthy");
}

TEST_CASE("early probes become rare during a long start, and take at most a tenth of it") {
  const HealthCheck check{.test = {}, .interval = seconds(30), .retries = 2};
  const std::string failures(40, '-');
  CHECK(timeline_of(check, failures, {}) ==
        " 0 0 0 1 3 5 7 9 12 15 19 23 29 30 37 46 58 60 unhealthy");
  CHECK(timeline_of(check, failures) == " 0 10 20 30 40 51 61 unhealthy");
}

TEST_CASE("the start period ends after its time, or with the first success") {
  const HealthCheck check{.test = {},
                          .interval = seconds(9),
                          .start_period = seconds(10),
                          .start_interval = seconds(3),
                          .retries = 1};
  CHECK(timeline_of(check, "----", {}) == " 0 0 0 1");
  CHECK(timeline_of(check, "--------") == " 0 3 7 10 unhealthy");
  CHECK(timeline_of(check, "+-") == " 0 healthy 10 unhealthy");
}

TEST_CASE("the result of a probe does not count after the container was asked to stop") {
  HealthChecks checks;
  std::vector<Effect> effects;
  checks.watch(kChecked, {.test = {}, .retries = 1});
  checks.tick(Instant{0}, effects);
  REQUIRE(effects.size() == 1);
  checks.stop(kChecked);
  CHECK(!checks.record_probe(Instant{1}, kChecked, {{}, {}, 1, {}}));
  CHECK(checks.tick(Instant{1}, effects) == kNever);
}

TEST_CASE("a service overrides single settings of the image's health check") {
  ports::ImageConfig image;
  CHECK(!effective_check(HealthCheck{.test = {}, .retries = 1}, image));
  image.health_check = {
      .test = {"CMD-SHELL", "a b"}, .interval = seconds(2), .timeout = {-1}, .retries = 7};
  CHECK(effective_check(HealthCheck{.test = {}, .retries = 1}, image) ==
        HealthCheck{{"CMD", "/bin/sh", "-c", "a b"}, seconds(2), seconds(30), {}, seconds(5), 1});
  image.shell = {"bash", "-ec"};
  CHECK(effective_check({}, image)->test == std::vector<std::string>{"CMD", "bash", "-ec", "a b"});
  CHECK(effective_check(HealthCheck{{"CMD", "c"}}, image)->retries == 7);
  CHECK(!effective_check(HealthCheck{{"NONE"}}, image));
}

}  // namespace es::agent
