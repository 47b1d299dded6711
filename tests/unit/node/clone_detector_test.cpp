// If two boards have the same identity, the later one is fenced, but a restart is not. Tests each
// line of the table in clone_detector.h.

#include <doctest.h>

#include "core/node/fencing/clone_detector.h"

namespace es::node {

namespace {

using Verdict = CloneDetector::Verdict;

const NodeId kNode{{1, 2}};
constexpr uint64_t kOriginal = 101;
constexpr uint64_t kClone = 102;
constexpr uint64_t kOlder = 99;

struct Fixture {
  explicit Fixture(CloneDetector::Incarnations tables = {}) { detector.set_known(kNode, tables); }

  Verdict on_register(uint64_t incarnation) {
    wire::Register registration;
    registration.incarnation = incarnation;
    registration.starts = incarnation;
    return detector.on_register(now, kNode, registration, prng);
  }
  // The nonce of the challenge to send now; 0: none.
  uint64_t challenge() {
    const auto challenges = detector.take_challenges(now);
    return challenges.empty() ? 0 : challenges.front().nonce;
  }
  uint64_t accepted() const { return detector.incarnations_of(kNode).accepted; }

  CloneDetector detector;
  Prng prng{4};
  Instant now{seconds(100).ns};
};

// The original was lost, another board was admitted, and the original registers again. Returns the
// nonce of the next challenge.
uint64_t original_registers_again(Fixture& fixture) {
  fixture.on_register(kOriginal);
  fixture.detector.peer_lost(kNode);
  CHECK(fixture.on_register(kClone) == Verdict::kAdmit);
  CHECK(fixture.on_register(kOriginal) == Verdict::kWait);
  return fixture.challenge();
}

}  // namespace

TEST_CASE("the accepted incarnation is always admitted again; at first none is accepted") {
  Fixture fixture;
  CHECK(fixture.on_register(0) == Verdict::kAdmit);
  CHECK(fixture.on_register(kOriginal) == Verdict::kAdmit);
  CHECK(fixture.on_register(kOriginal) == Verdict::kAdmit);
  CHECK(fixture.on_register(0) == Verdict::kFence);
  CHECK(fixture.accepted() == kOriginal);
  CHECK(fixture.detector.next_deadline() == kNever);
}

TEST_CASE(
    "a restart is admitted at once when its connection was lost, was silent, or was never seen "
    "in this term") {
  Fixture lost;
  lost.on_register(kOriginal);
  lost.detector.peer_lost(kNode);
  CHECK(lost.on_register(kClone) == Verdict::kAdmit);
  CHECK(lost.detector.incarnations_of(kNode) == CloneDetector::Incarnations{kClone, kOriginal});

  Fixture silent;
  silent.on_register(kOriginal);
  silent.now = silent.now + kAcceptedIdleTimeout;
  CHECK(silent.on_register(kClone) == Verdict::kAdmit);

  Fixture new_term({kOriginal, kOlder});
  CHECK(new_term.on_register(kClone) == Verdict::kAdmit);
}

TEST_CASE(
    "a restart without a noticed loss waits for the timeout, and its own replies do not count") {
  Fixture fixture;
  fixture.on_register(kOriginal);
  CHECK(fixture.on_register(kClone) == Verdict::kWait);
  const uint64_t nonce = fixture.challenge();
  REQUIRE(nonce != 0);
  CHECK(fixture.challenge() == 0);  // not before the interval has passed
  CHECK_FALSE(fixture.detector.on_reply(fixture.now, kNode, nonce, kClone).has_value());
  CHECK(fixture.on_register(kClone) == Verdict::kWait);
  CHECK(fixture.detector.take_admitted(fixture.now).empty());
  fixture.now = fixture.now + kConflictTimeout;
  const auto admitted = fixture.detector.take_admitted(fixture.now);
  REQUIRE(admitted.size() == 1);
  CHECK(admitted[0].registration.incarnation == kClone);
  CHECK(fixture.on_register(kClone) == Verdict::kAdmit);
  CHECK(fixture.detector.next_deadline() == kNever);
}

TEST_CASE("a clone is fenced while the original replies, and stays fenced") {
  Fixture fixture;
  fixture.on_register(kOriginal);
  CHECK(fixture.on_register(kClone) == Verdict::kWait);
  const uint64_t nonce = fixture.challenge();
  // A reply to another challenge
  CHECK_FALSE(fixture.detector.on_reply(fixture.now, kNode, nonce + 1, kOriginal).has_value());
  // the clone replaced its connection, and it dialled again
  CHECK(fixture.on_register(kOriginal) == Verdict::kAdmit);
  CHECK(fixture.challenge() == nonce);  // so the challenge goes to it at once
  const auto clone = fixture.detector.on_reply(fixture.now, kNode, nonce, kOriginal);
  REQUIRE(clone.has_value());
  CHECK(clone->registration.incarnation == kClone);
  CHECK_FALSE(clone->readmitted.has_value());
  CHECK(fixture.on_register(kClone) == Verdict::kFence);
  CHECK(fixture.on_register(kOriginal) == Verdict::kAdmit);
  fixture.now = fixture.now + seconds(100);
  CHECK(fixture.on_register(kClone) == Verdict::kFence);
  CHECK(fixture.accepted() == kOriginal);
}

TEST_CASE(
    "a clone that came while the original was cut off is detected when the original is back") {
  Fixture fixture;
  const uint64_t nonce = original_registers_again(fixture);
  const auto clone = fixture.detector.on_reply(fixture.now, kNode, nonce, kOriginal);
  REQUIRE(clone.has_value());
  CHECK(clone->registration.incarnation == kClone);
  REQUIRE(clone->readmitted.has_value());
  CHECK(clone->readmitted->incarnation == kOriginal);
  CHECK(fixture.on_register(kClone) == Verdict::kFence);
  CHECK(fixture.on_register(kOriginal) == Verdict::kAdmit);

  // A new leader, which only knows the tables, comes to the same result.
  Fixture new_leader({kClone, kOriginal});
  CHECK(new_leader.on_register(kOriginal) == Verdict::kWait);
}

TEST_CASE("a late message from before a restart changes nothing") {
  Fixture fixture;
  const uint64_t nonce = original_registers_again(fixture);
  CHECK_FALSE(fixture.detector.on_reply(fixture.now, kNode, nonce, kClone).has_value());
  fixture.now = fixture.now + kConflictTimeout;
  CHECK(fixture.detector.take_admitted(fixture.now).empty());
  CHECK(fixture.on_register(kClone) == Verdict::kAdmit);
  CHECK(fixture.accepted() == kClone);
}

TEST_CASE(
    "Raft accepts messages from one board only: the first one in the term, until it is lost or "
    "another is admitted") {
  Fixture fixture;
  CHECK(fixture.detector.authorize_raft(kNode, kOriginal));
  CHECK_FALSE(fixture.detector.authorize_raft(kNode, kClone));
  CHECK(fixture.detector.authorize_raft(kNode, 0));  // no incarnation is known yet
  fixture.detector.peer_lost(kNode);
  // May be a restart that has not registered yet
  CHECK(fixture.detector.authorize_raft(kNode, kClone));
  fixture.detector.peer_lost(kNode);
  fixture.on_register(kOriginal);
  CHECK(fixture.detector.authorize_raft(kNode, kOriginal));
  CHECK(fixture.on_register(kClone) == Verdict::kWait);
  fixture.detector.peer_lost(kNode);  // one of the two connections; it is unknown which
  CHECK(fixture.detector.authorize_raft(kNode, kOriginal));
  CHECK_FALSE(fixture.detector.authorize_raft(kNode, kClone));
  REQUIRE(
      fixture.detector.on_reply(fixture.now, kNode, fixture.challenge(), kOriginal).has_value());
  fixture.detector.peer_lost(kNode);
  CHECK_FALSE(fixture.detector.authorize_raft(kNode, kClone));  // once fenced, it stays fenced
  CHECK(fixture.detector.authorize_raft(kNode, kOriginal));
  fixture.detector.forget(kNode);
  CHECK(fixture.detector.authorize_raft(kNode, kClone));
}

TEST_CASE("messages before the first registration do not override the tables") {
  CloneDetector detector;
  Prng prng{4};
  const Instant now{seconds(100).ns};
  CHECK(detector.authorize_raft(kNode, kClone));
  detector.set_known(kNode, {kOriginal, kOlder});
  wire::Register registration;
  registration.incarnation = kClone;
  // The original has not registered in this term
  CHECK(detector.on_register(now, kNode, registration, prng) == Verdict::kAdmit);
  CHECK(detector.incarnations_of(kNode) == CloneDetector::Incarnations{kClone, kOriginal});
  registration.incarnation = kOriginal;
  // The original: if it replies, the clone is fenced
  CHECK(detector.on_register(now, kNode, registration, prng) == Verdict::kWait);
  const auto clone =
      detector.on_reply(now, kNode, detector.take_challenges(now).front().nonce, kOriginal);
  REQUIRE(clone.has_value());
  CHECK(clone->registration.incarnation == kClone);
}

TEST_CASE("only the newest of several claimants is checked, and the memory of clones is bounded") {
  Fixture fixture;
  fixture.on_register(kOriginal);
  for (uint64_t incarnation = 1'000; incarnation < 1'000 + 3 * kMaxFenced; ++incarnation) {
    CHECK(fixture.on_register(incarnation + 500) == Verdict::kWait);
    CHECK(fixture.on_register(incarnation) == Verdict::kWait);
    const auto clone =
        fixture.detector.on_reply(fixture.now, kNode, fixture.challenge(), kOriginal);
    REQUIRE(clone.has_value());
    CHECK(clone->registration.incarnation == incarnation);
  }
  CHECK_FALSE(fixture.detector.is_fenced(kNode, 1'000));
  CHECK(fixture.detector.is_fenced(kNode, 1'000 + 3 * kMaxFenced - 1));
}

}  // namespace es::node
