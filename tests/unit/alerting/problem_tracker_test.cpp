#include "core/alerting/problem_tracker.h"

#include <map>
#include <set>

#include "core/alerting/save_pace.h"
#include "core/base/text.h"
#include "core/wire/codec.h"
#include "doctest/doctest.h"

namespace es::alerting::problem_tracker_test {
namespace {

using wire::ProblemRecord;
using wire::RecordLevel;

constexpr WallTime kStart{hours(500'000).ns};

// "a" is the error node-down of node a; "a?" is a warning, and "a~" the kind node-silent.
ProblemRecord problem(std::string_view word) {
  const std::string name(word.substr(0, word.find_first_of("?~")));
  return {0,
          word.ends_with('?') ? RecordLevel::kWarning : RecordLevel::kError,
          word.ends_with('~') ? "node-silent" : "node-down",
          "node",
          name,
          "down",
          ""};
}

// Three managers with one receiver. The sender observes every 5 s, and publishes its history.
struct Site {
  std::vector<ProblemTracker> managers{ProblemTracker(1), ProblemTracker(2), ProblemTracker(3)};
  AlertSettings settings{{{1, "team", "site", "https://example.com"}}, 1, {}, {}};
  size_t sender = 0;
  int64_t now_s = 0;
  bool has_uplink = true;
  bool has_quorum = true;
  std::set<size_t> isolated;
  std::vector<std::string> messages;  // "120 +a +b": when, and what began (+) or ended (-)

  Instant now() const { return {seconds(now_s).ns}; }

  void publish() {
    for (size_t other = 0; other < managers.size(); ++other) {
      if (other == sender || isolated.contains(other) || isolated.contains(sender)) continue;
      managers[other].merge(managers[sender].history(), now(), false);
      managers[sender].merge(managers[other].history(), now(), true);
      managers[other].merge(managers[sender].history(), now(), false);
      CHECK(managers[other].hash() == managers[sender].hash());
    }
  }

  void run(int64_t length_s, const std::string& problems) {
    for (const int64_t end_s = now_s + length_s; now_s < end_s; now_s += 5) {
      Observation observation{now(), kStart + seconds(now_s), {}, {}, has_quorum};
      for (const std::string_view word : split_nonempty(problems, ' '))
        observation.problems.push_back(problem(word));
      ProblemTracker& tracker = managers[sender];
      tracker.observe(observation, settings);
      publish();
      const std::vector<ProblemRecord> told = tracker.pending(settings.receivers[0]);
      if (told.empty() || !has_uplink) continue;
      std::set<std::string> words;
      for (const ProblemRecord& one : told) words.insert((one.ended_at ? "-" : "+") + one.name);
      messages.push_back(std::to_string(now_s) + " " +
                         joined_with({words.begin(), words.end()}, " "));
      tracker.confirm(1, told);
      publish();
    }
  }

  std::string sent() const { return joined_with(messages, "; "); }
};

TEST_CASE("a fault that keeps returning is posted once, also across a change of the sender") {
  for (const int64_t pause_s : {30, 170, 3'000}) {
    CAPTURE(pause_s);
    Site site;
    for (size_t i = 0; i < 12; ++i) {
      site.sender = i / 5;
      site.run(20, "a");
      site.run(pause_s, "");
    }
    REQUIRE(site.messages.size() == 1);
    CHECK(site.messages[0].ends_with("+a"));
    CHECK(site.managers[2].lasting(site.settings.receivers[0]).at(0).cause ==
          "this keeps returning: down");
    site.run(2 * pause_s, "");
    CHECK(site.messages.back().ends_with("-a"));
  }
}

TEST_CASE("a node that returns keeps the cause of its outage") {
  ProblemTracker tracker(1);
  int64_t now_s = 0;
  for (const auto& [word, cause] :
       {std::pair("a~", "no answer"), {"a", "down"}, {"a", "responds, but is not connected"}}) {
    for (int i = 0; i < 3; ++i, now_s += 5) {
      Observation observation{{seconds(now_s).ns}, kStart + seconds(now_s), {}, {}, true};
      observation.problems.push_back(problem(word));
      observation.problems.back().cause = cause;
      tracker.observe(observation, {});
    }
  }
  REQUIRE(tracker.history().records.size() == 1);
  CHECK(tracker.history().records[0].cause == "down");
}

TEST_CASE("what outlasts the outage that has caused it is still part of it, and ends on time") {
  ProblemTracker tracker(1);
  int64_t now_s = 0;
  for (const char* cause : {"pi-2", "pi-2", "", ""}) {
    Observation observation{{seconds(now_s += 5).ns}, kStart, {}, {}, true};
    observation.problems = {{0, RecordLevel::kWarning, "mirror-stale", "volume", "db", "old", ""}};
    observation.problems[0].caused_by = cause;
    tracker.observe(observation, {});
  }
  REQUIRE(tracker.history().records.size() == 1);
  CHECK(tracker.history().records[0].caused_by == "pi-2");
  CHECK(tracker.is_changing());
}

TEST_CASE("commands push nothing else out of the history") {
  ProblemTracker tracker(1);
  for (int i = 0; i < 300; ++i) {
    const char* const kind = i % 5 == 0 ? "failover" : wire::kCommandKind;
    tracker.add_event({0, RecordLevel::kEvent, kind, "volume", "db", "", ""}, {},
                      kStart + seconds(i));
  }
  CHECK(tracker.history().records.size() == wire::kMaxProblemRecords);
  CHECK(std::ranges::count(tracker.history().records, "failover", &ProblemRecord::kind) == 60);
}

TEST_CASE("a history that changes all the time is written 50 times a day, and then each hour") {
  SavePace pace;
  size_t count = 0;
  for (Instant now; now < Instant{hours(24).ns}; now = pace.next_at(now), ++count)
    pace.add_write(now);
  CHECK(count == 50 + 23);
}

TEST_CASE("what is posted, and when") {
  struct Case {
    const char* what;
    std::vector<std::pair<int64_t, const char*>> phases;  // their length, and their problems
    const char* messages;
  };
  for (const Case& one : std::vector<Case>{
           {"once, and again at its end", {{600, "a"}, {60, ""}}, "120 +a; 610 -a"},
           {"not a short problem", {{115, "a"}, {600, ""}}, ""},
           {"the stages of one fault count together", {{60, "a~"}, {300, "a"}}, "120 +a"},
           {"those that begin together share a message, also at their end",
            {{25, "a"}, {300, "a b"}, {5, "b"}, {60, ""}},
            "120 +a +b; 335 -a -b"},
           {"a later one has its own", {{60, "a"}, {300, "a b"}}, "120 +a; 180 +b"},
           {"a short gap does not end it", {{200, "a"}, {5, ""}, {200, "a"}}, "120 +a"},
           {"a warning that becomes an error is posted again",
            {{200, "a?"}, {200, "a"}, {60, ""}},
            "120 +a; 320 +a; 410 -a"},
           {"an error that becomes a warning is not", {{200, "a"}, {400, "a?"}}, "120 +a"}}) {
    CAPTURE(one.what);
    Site site;
    for (const auto& [length_s, problems] : one.phases) site.run(length_s, problems);
    CHECK(site.sent() == one.messages);
  }
}

TEST_CASE("a problem that comes and goes for a day is posted a few times") {
  Site site;
  while (site.now_s < 24 * 3'600) {
    site.run(180, "a");
    site.run(120, "");
  }
  CHECK(site.messages.size() == 5);
  site.run(3'600, "");
  CHECK(site.messages.size() == 6);
  CHECK(site.messages.back().ends_with("-a"));
}

TEST_CASE("a new leader goes on where the last one has stopped") {
  Site site;
  site.run(200, "a");
  site.run(60, "a b");
  site.sender = 1;
  site.run(200, "a b");
  site.sender = 2;
  site.run(60, "");
  CHECK(site.sent() == "120 +a; 325 +b; 470 -a -b");
}

TEST_CASE("after an outage of the uplink, one message has what came and went") {
  Site site;
  site.run(200, "a");
  site.has_uplink = false;
  site.run(200, "b");
  site.run(200, "c");
  site.has_uplink = true;
  site.run(60, "c");
  CHECK(site.sent() == "120 +a; 600 +c -a -b");
}

TEST_CASE("without a quorum, nothing ends; two sides of a partition join their records") {
  Site site;
  site.isolated = {1};
  site.run(200, "a");
  site.sender = 1;
  site.has_quorum = site.has_uplink = false;
  site.run(200, "a");
  site.run(200, "");
  site.isolated.clear();
  site.sender = 0;
  site.has_quorum = site.has_uplink = true;
  site.run(200, "a");
  CHECK(site.sent() == "120 +a");
  CHECK(site.managers[1].history().records.size() == 1);
}

TEST_CASE(
    "what a manager has seen while it was cut off is posted only if that manager could post it") {
  for (const bool has_uplink : {false, true}) {
    Site site;
    site.isolated = {1};
    for (int turn = 0; turn < 40; ++turn) {
      site.sender = turn % 2 == 0 ? 0 : 1;
      site.has_quorum = site.sender == 0;
      site.has_uplink = site.has_quorum || has_uplink;
      site.run(5, site.has_quorum ? "" : "a");
    }
    site.isolated.clear();
    site.sender = 0;
    site.has_quorum = site.has_uplink = true;
    site.run(60, "");
    CHECK(site.sent() == (has_uplink ? "125 +a; 200 -a" : ""));
  }
}

TEST_CASE(
    "a heartbeat has what lasts: across short gaps and restarts, and with its current level") {
  Site site;
  site.settings.receivers[0].heartbeat_interval = minutes(1);
  const auto levels = [&] {
    std::string text;
    for (const ProblemRecord& one : site.managers[0].lasting(site.settings.receivers[0]))
      text += to_string(one.level);
    return text;
  };
  for (const auto& [length_s, problems, expected] :
       std::vector<std::tuple<int, const char*, const char*>>{{100, "a?", ""},
                                                              {150, "a?", "warning"},
                                                              {200, "a", "error"},
                                                              {5, "", "error"},
                                                              {5, "a", "error"},
                                                              {5, "a?", "warning"},
                                                              {20, "", ""}}) {
    site.run(length_s, problems);
    CHECK(levels() == expected);
    site.managers[0] = ProblemTracker(static_cast<uint64_t>(site.now_s));
    site.managers[0].merge(site.managers[1].history(), site.now(), false);
    site.run(5, problems);
    CHECK(levels() == expected);
  }
  CHECK(site.sent().empty());
}

TEST_CASE("warnings leave room for an error") {
  Site site;
  std::string warnings;
  for (size_t i = 0; i < wire::kMaxProblemRecords; ++i) warnings += std::to_string(i) + "? ";
  site.run(200, warnings);
  site.run(200, "a " + warnings);
  CHECK(site.messages.back() == "320 +a");
}

TEST_CASE("two nodes of one name, and two bundles that fail, are two problems each") {
  ProblemRecord first = problem("a");
  ProblemRecord second = first;
  second.node = NodeId();
  const ProblemRecord bundle{
      0, RecordLevel::kError, "bundle-failed", "bundle", "b", "sequence 5 has failed", ""};
  ProblemRecord next = bundle;
  next.cause = "sequence 6 has failed";
  ProblemTracker tracker(1);
  for (int i = 0; i < 2; ++i) tracker.observe({{}, kStart, {first, second, bundle, next}}, {});
  CHECK(tracker.history().records.size() == 4);
}

TEST_CASE("a silence holds back problems until it ends, and drops events") {
  Site site;
  site.settings.silenced_at = kStart;
  site.settings.silence = minutes(10);
  site.managers[0].add_event({0, RecordLevel::kEvent, "failover", "volume", "e", "", ""},
                             site.settings, kStart);
  site.run(300, "a b");
  site.run(400, "b");
  site.managers[0].add_event({0, RecordLevel::kEvent, "failover", "volume", "f", "", ""},
                             site.settings, kStart + seconds(site.now_s));
  site.run(5, "b");
  CHECK(site.sent() == "600 +b; 700 -f");
  CHECK(site.settings.silence_left(kStart + hours(-1)) == minutes(10));  // after a power cut
  CHECK(site.settings.silence_left(kStart + hours(-3)) == Duration{});   // the clock was set back
}

TEST_CASE("the history is bounded, and a flood does not displace what is still to be posted") {
  Site site;
  site.has_uplink = false;
  site.run(200, "a");
  const std::string filler(1'000, 'x');
  for (int i = 0; i < 300; ++i) site.run(10, std::to_string(i) + filler);
  site.has_uplink = true;
  site.run(60, "");
  CHECK(site.sent() == "3200 -a");
  wire::ProblemHistory largest = site.managers[0].history();
  CHECK(largest.records.size() == wire::kMaxProblemRecords);
  for (ProblemRecord& record : largest.records) {
    record.cause.resize(wire::kMaxProblemTextBytes + 3, 'x');
    record.node = NodeId();
    record.command.resize(wire::kMaxProblemTextBytes / 2 + 3, 'x');
    record.deliveries.resize(wire::kMaxDeliveries, {1'000, wire::DeliveryState::kFinished});
  }
  largest.receivers.resize(wire::kMaxDeliveries,
                           {1, 1, std::string(wire::kMaxProblemTextBytes, 'x')});
  CHECK(wire::encoded_size(largest) < 127 << 10);
}

TEST_CASE("under random faults, each lasting problem is posted once, and so is its end") {
  for (uint64_t seed = 0; seed < 50; ++seed) {
    CAPTURE(seed);
    Prng prng(seed);
    Site site;
    std::map<std::string, int64_t> begun_s;
    std::set<std::string> lasting;
    for (int step = 0; step < 60; ++step) {
      if (prng.chance(1, 2)) begun_s["n" + std::to_string(step)] = site.now_s;
      if (prng.chance(1, 2) && !begun_s.empty()) begun_s.erase(begun_s.begin());
      site.sender = prng.below(3);
      site.has_uplink = prng.chance(2, 3);
      std::string problems;
      for (const auto& [name, since_s] : begun_s) problems += name + " ";
      site.run(10 + 5 * static_cast<int64_t>(prng.below(20)), problems);
      for (const auto& [name, since_s] : begun_s) {
        if (site.now_s - since_s > 130) lasting.insert(name);
      }
    }
    site.has_uplink = true;
    site.run(60, "");
    std::multiset<std::string> words;
    for (const std::string& message : site.messages) {
      for (const std::string_view word : split_nonempty(message, ' ')) words.emplace(word);
    }
    for (const std::string& name : lasting) {
      CHECK(words.count("+" + name) <= 1);
      CHECK(words.count("-" + name) == 1);
    }
  }
}

}  // namespace
}  // namespace es::alerting::problem_tracker_test
