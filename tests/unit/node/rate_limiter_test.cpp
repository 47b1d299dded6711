// How much work a node can cause on others with its messages alone.

#include "core/base/rate_limiter.h"

#include "tests/unit/node/lan.h"

namespace es::node {

namespace {

struct Flood {
  Lan lan;

  void send(Body body) {
    const uint64_t incarnation = manager().tables()->node(kWorkerNode)->incarnation;
    lan.step(lan.manager, PeerMessage{{kCluster, kWorkerNode, NodeRole::kWorker},
                                      lan.at(lan.worker).address,
                                      {std::move(body), incarnation}});
    lan.run(milliseconds(10));
  }
  const LocalNode& manager() { return *lan.at(lan.manager).node; }
  uint64_t index() { return manager().tables()->index(); }
  std::string label() {
    const auto labels = manager().tables()->node(kWorkerNode)->description.engine_labels;
    return labels.contains("n") ? labels.at("n") : "";
  }
};

}  // namespace

TEST_CASE("a rate limiter allows a burst, then one per interval, for each node separately") {
  RateLimiter<NodeId> limiter(3, seconds(5));
  const NodeId other{{9, 9}};
  const Instant start{seconds(100).ns};
  for (int i = 0; i < 3; ++i) CHECK(limiter.allow(start, kWorkerNode));
  CHECK_FALSE(limiter.allow(start, kWorkerNode));
  CHECK(limiter.next_allowed(kWorkerNode) == start + seconds(5));
  CHECK(limiter.allow(start, other));
  CHECK_FALSE(limiter.allow(start + seconds(5) - milliseconds(1), kWorkerNode));
  CHECK(limiter.allow(start + seconds(5), kWorkerNode));
  CHECK_FALSE(limiter.allow(start + seconds(6), kWorkerNode));
  for (int i = 0; i < 3; ++i) CHECK(limiter.allow(start + seconds(60), kWorkerNode));
  CHECK_FALSE(limiter.allow(start + seconds(60), kWorkerNode));
  limiter.forget(kWorkerNode);
  CHECK(limiter.allow(start + seconds(60), kWorkerNode));
}

TEST_CASE(
    "a node that changes its description all the time is stored at a limited rate, with the "
    "last description in the end") {
  Flood flood;
  const uint64_t before = flood.index();
  wire::Register registration;
  registration.feature_level = kFeatureLevel;
  registration.description = description("w1");
  registration.address = flood.lan.at(flood.lan.worker).address;
  registration.incarnation = flood.manager().tables()->node(kWorkerNode)->incarnation;
  for (int i = 1; i <= 200; ++i) {
    registration.description.engine_labels["n"] = std::to_string(i);
    flood.send(registration);
  }
  CHECK(flood.index() - before <= kNodeWriteBurst + 1);
  CHECK(flood.label() != "200");
  flood.lan.run(kNodeWriteInterval + milliseconds(100));
  CHECK(flood.label() == "200");
}

TEST_CASE("a node gets a new session with all its tasks at a limited rate, however often it asks") {
  Flood flood;
  wire::Register registration;
  registration.feature_level = kFeatureLevel;
  registration.description = description("w1");
  registration.address = flood.lan.at(flood.lan.worker).address;
  registration.incarnation = flood.manager().tables()->node(kWorkerNode)->incarnation;
  const size_t before = flood.lan.at(flood.lan.worker).assignments;
  for (int i = 0; i < 200; ++i) flood.send(registration);
  CHECK(flood.lan.at(flood.lan.worker).assignments - before <= kNewSessionBurst + 3);
  flood.lan.run(kNewSessionInterval);
  flood.send(registration);
  CHECK(flood.lan.at(flood.lan.worker).assignments - before <= kNewSessionBurst + 4);
}

TEST_CASE("a node gets a new certificate at a limited rate, however often it asks") {
  Flood flood;
  for (int i = 0; i < 200; ++i) flood.send(wire::CertificateRequest{"request"});
  CHECK(flood.lan.at(flood.lan.manager).signatures == kCertificateBurst);
  flood.lan.run(kCertificateInterval);
  flood.send(wire::CertificateRequest{"request"});
  CHECK(flood.lan.at(flood.lan.manager).signatures == kCertificateBurst + 1);
}

}  // namespace es::node
