// Readings of other nodes, which may be silent or lie.

#include "services/daemon/member/readings_collector.h"

#include <doctest.h>

#include <optional>

#include "core/base/utf8.h"
#include "core/identity/authorization.h"
#include "core/model/volume.h"
#include "core/wire/codec.h"

namespace es::daemon {

namespace {

struct CollectorFixture {
  static constexpr NodeId kFirst{{0, 1}};
  static constexpr NodeId kSecond{{0, 2}};
  static constexpr NodeId kUnreachable{{0, 3}};

  void collect(const std::vector<NodeId>& nodes, Duration timeout) {
    collector->collect(nodes, false, timeout,
                       [this](Result<wire::ReadingsByNode> replies) { result = replies; });
  }
  void reply(NodeId from, wire::NodeReadings readings = {}) {
    collector->receive(from, wire::ReadingsReply{request, std::move(readings)});
  }
  Status send(NodeId to, const driver::Envelope& envelope) {
    request = std::get<wire::ReadingsRequest>(envelope.content).request;
    asked.push_back(to);
    return to == kUnreachable ? Status(unavailable("no address")) : Status();
  }

  loop::Loop loop;
  uint64_t request = 0;
  std::vector<NodeId> asked;
  std::optional<Result<wire::ReadingsByNode>> result;
  std::optional<ReadingsCollector> collector{
      std::in_place, ReadingsCollector::Ports{loop, [](bool) { return wire::NodeReadings(); },
                                              [this](NodeId to, const driver::Envelope& envelope) {
                                                return send(to, envelope);
                                              }}};
};

}  // namespace

TEST_CASE_FIXTURE(CollectorFixture,
                  "a collection ends with the last reply of a node that was asked") {
  collect({kFirst, kSecond, kUnreachable}, hours(1));
  reply(kFirst);
  reply(kFirst);
  reply(NodeId{{0, 9}});
  collector->receive(kSecond, wire::ReadingsReply{request + 1, {}});
  CHECK(!result);
  reply(kSecond);
  REQUIRE(result);
  CHECK(result->value() == wire::ReadingsByNode{{kFirst, {}}, {kSecond, {}}});
}

TEST_CASE("a follower asks many nodes through the leader, and then the missing ones itself") {
  loop::Loop loop;
  std::vector<NodeId> nodes;
  for (uint64_t i = 0; i <= kMaxUnansweredRequests; ++i) nodes.push_back(NodeId{{1, i}});
  const NodeId self{{2, 0}};
  std::vector<std::pair<NodeId, wire::ReadingsRequest>> of_follower;
  std::vector<std::pair<NodeId, driver::Envelope>> of_leader;
  const auto read = [](bool) { return wire::NodeReadings(); };
  ReadingsCollector follower({loop,
                              read,
                              [&](NodeId to, const driver::Envelope& sent) {
                                of_follower.emplace_back(
                                    to, std::get<wire::ReadingsRequest>(sent.content));
                                return Status();
                              },
                              {},
                              [&] { return nodes[0]; }});
  ReadingsCollector leader({loop, read,
                            [&](NodeId to, const driver::Envelope& sent) {
                              of_leader.emplace_back(to, sent);
                              return Status();
                            },
                            [&] { return std::vector(nodes.begin() + 1, nodes.end()); }});
  size_t count = 0;
  follower.collect(nodes, false, hours(1),
                   [&](const auto& all) { count = all.ok() ? all->size() : 0; });
  REQUIRE(of_follower.size() == 1);
  leader.receive(self, of_follower[0].second);
  for (size_t i = 0; i < of_leader.size(); ++i) {
    const auto [to, sent] = of_leader[i];
    if (to == self)
      follower.receive(nodes[0], std::get<wire::ReadingsReply>(sent.content));
    else if (to != nodes[1])
      leader.receive(
          to, wire::ReadingsReply{std::get<wire::ReadingsRequest>(sent.content).request, {}});
  }
  const uint64_t request = of_follower[0].second.request;
  follower.receive(nodes[2],
                   wire::ReadingsReply{request, {}, nodes[1]});  // only the leader may forward
  REQUIRE(loop.run_until(loop.now() + seconds(10), [&] { return of_follower.size() > 1; }));
  CHECK((of_follower.size() == 2 && of_follower[1].first == nodes[1] && count == 0));
  follower.receive(nodes[1], wire::ReadingsReply{request, {}});
  CHECK(count == nodes.size());
}

TEST_CASE_FIXTURE(CollectorFixture, "the age of each mirror arrives, however long the names are") {
  wire::NodeReadings own;
  for (uint64_t i = 0; i < kMaxVolumesPerNode; ++i) {
    own.mirrors.insert(own.mirrors.begin(), {{{i, 1}}, "db", {}, std::string(200, 'e')});
    own.mirrors.push_back({{{~i, ~i}}, std::string(200, 'n'), hours(24 * 365).ns});
  }
  collect({kFirst}, hours(1));
  ReadingsCollector holder(
      {loop, [&](bool) { return own; },
       [&](NodeId, const driver::Envelope& sent) {
         const auto& answer = std::get<wire::ReadingsReply>(sent.content);
         CHECK(wire::encoded_size(answer) <
               identity::rule_of(identity::MessageKind::kReadingsReply)->max_bytes);
         collector->receive(kFirst, answer);
         return Status();
       }});
  holder.receive(kSecond, wire::ReadingsRequest{request});
  REQUIRE(result);
  const auto has_age = [](const wire::MirrorReadings& one) { return one.age_ns.has_value(); };
  CHECK(std::ranges::count_if(result->value().at(kFirst).mirrors, has_age) == kMaxVolumesPerNode);
}

TEST_CASE_FIXTURE(CollectorFixture, "a silent node is left out after the timeout") {
  collect({kFirst, kSecond}, milliseconds(5));
  reply(kSecond);
  REQUIRE(loop.run_until(loop.now() + seconds(10), [this] { return result.has_value(); }));
  reply(kFirst);
  CHECK(result->value() == wire::ReadingsByNode{{kSecond, {}}});
}

TEST_CASE_FIXTURE(CollectorFixture,
                  "no more nodes are asked at a time than can be dialed, and silent ones do not "
                  "keep the others from being asked") {
  std::vector<NodeId> nodes;
  for (uint64_t i = 0; i < kMaxUnansweredRequests + 5; ++i) nodes.push_back(NodeId{{1, i}});
  collect(nodes, hours(1));
  CHECK(asked.size() == kMaxUnansweredRequests);
  reply(nodes[0]);
  CHECK(asked.size() > kMaxUnansweredRequests);
  CHECK(loop.run_until(loop.now() + seconds(10), [&] { return asked == nodes; }));
}

TEST_CASE_FIXTURE(CollectorFixture, "impossible readings become absent") {
  wire::NodeReadings lies;
  lies.board.temperature_millicelsius = INT64_MIN;
  lies.board.card_written_bytes = -1;
  lies.cpu_busy_ns = 5;  // without a total
  lies.memory_total_bytes = 100;
  lies.memory_available_bytes = 101;
  lies.disk_total_bytes = -1;
  lies.disk_available_bytes = -2;
  collect({kFirst}, hours(1));
  reply(kFirst, lies);
  wire::NodeReadings rest;
  rest.memory_total_bytes = 100;
  CHECK(result->value().at(kFirst) == rest);
}

TEST_CASE_FIXTURE(CollectorFixture, "the readings that become problems are bounded") {
  const std::string text(4 * wire::kMaxReadingsErrorBytes, 'x');
  wire::NodeReadings lies;
  lies.kept_address = text;
  lies.silent_nfs_servers.assign(99, {text, text, text});
  lies.incidents.assign(99, {wire::IncidentKind::kEviction, text, text});
  collect({kFirst}, hours(1));
  reply(kFirst, lies);
  const wire::NodeReadings& kept = result->value().at(kFirst);
  const std::string cut = shortened(text, wire::kMaxReadingsErrorBytes);
  CHECK(kept.kept_address == cut);
  CHECK((kept.silent_nfs_servers ==
         std::vector(wire::kMaxSilentNfsServers, wire::SilentNfsServer{cut, cut, cut})));
  CHECK((kept.incidents == std::vector(wire::kMaxIncidents,
                                       wire::Incident{wire::IncidentKind::kEviction, cut, cut})));
}

TEST_CASE_FIXTURE(CollectorFixture, "the manager measures the delay of a node's time") {
  wire::NodeReadings lies;
  lies.time = WallTime{INT64_MAX};
  lies.clock.delay_ns = INT64_MIN;
  const Instant began = loop.now();
  collect({kFirst}, hours(1));
  loop.run_until(loop.now() + milliseconds(20), [] { return false; });
  reply(kFirst, lies);
  CHECK(result->value().at(kFirst).clock.delay_ns >= milliseconds(20).ns);
  CHECK(result->value().at(kFirst).clock.delay_ns <= (loop.now() - began).ns);
  CHECK(result->value().at(kFirst).time.ns == INT64_MAX / 2);
}

TEST_CASE_FIXTURE(CollectorFixture, "collections are limited, and end with the membership") {
  for (size_t i = 0; i < kMaxCollections; ++i) collect({kFirst}, hours(1));
  CHECK(!result);
  collect({kFirst}, hours(1));
  CHECK(result->error().code == Errc::kLimit);
  collector.reset();
  CHECK(result->error().code == Errc::kUnavailable);
}

}  // namespace es::daemon
