// When a node starts the passes to its mirrors. The scenarios have no passes that take long.

#include "core/agent/mirror_passes.h"

#include <doctest.h>

namespace es::agent {
namespace {

// The volumes "a" and "b" have mirrors that may be 5 minutes old.
struct PassRig {
  static VolumeMirrorId id(char name) { return VolumeMirrorId{{1, static_cast<uint64_t>(name)}}; }
  static wire::OutgoingMirror mirror(char name, bool moves) {
    wire::OutgoingMirror made{id(name), NodeId{{2, 1}}, {name}, WallTime{1}, {minutes(5)}};
    if (moves) made.move = VolumeMove{VolumeMoveId{{3, static_cast<uint64_t>(name)}}, made.to};
    return made;
  }
  // Returns the passes that start, such as "move a;mirror b;". Any other effect is "other;".
  std::string tick() {
    std::vector<Effect> effects;
    next = passes.tick(
        now, {{"a", WallTime{1}}, {"b", WallTime{1}}}, [](const std::string&) { return true; },
        effects);
    std::string text;
    for (const Effect& effect : effects) {
      const auto* pass = std::get_if<ports::MirrorPass>(&std::get<MirrorRequest>(effect).call);
      text += pass == nullptr ? "other;"
                              : (pass->move.empty() ? "mirror " : "move ") + pass->volume + ";";
    }
    return text;
  }
  void end(char name, Duration took, const Status& result = {}) {
    now = now + took;
    passes.changed(now, id(name), result);
  }

  MirrorPasses passes;
  Instant now;
  Instant next;
};

TEST_CASE("a long pass that is refused again and again does not wear out the mirror's card") {
  const struct {
    Errc error;
    Duration took;
    Duration first_delay;
    Duration tenth_delay;
  } cases[] = {{Errc::kConflict, minutes(10), minutes(5), hours(12)},
               {Errc::kTimeout, minutes(1), minutes(5), minutes(90)},
               {Errc::kConflict, seconds(1), seconds(10), minutes(1)},
               {Errc::kUnavailable, minutes(10), minutes(5), minutes(5)}};
  for (const auto& one : cases) {
    PassRig rig;
    rig.passes.assign({PassRig::mirror('a', false)});
    std::vector<int64_t> delays_ms;
    for (; delays_ms.size() < 10; rig.now = rig.next) {
      REQUIRE(rig.tick() == "mirror a;");
      rig.end('a', one.took, Error{one.error, "failed"});
      REQUIRE(rig.tick() == "");
      delays_ms.push_back((rig.next - rig.now).ms());
    }
    CHECK(delays_ms.front() == one.first_delay.ms());
    CHECK(delays_ms.back() == one.tenth_delay.ms());
  }
}

TEST_CASE("a mirror is updated while the move to its node waits for another move") {
  PassRig rig;
  rig.passes.assign({PassRig::mirror('a', true), PassRig::mirror('b', true)});
  CHECK(rig.tick() == "move a;mirror b;");
  rig.end('b', seconds(1));
  CHECK(rig.tick() == "");
  CHECK((rig.next < rig.now + minutes(5)));
  rig.now = rig.next;
  CHECK(rig.tick() == "mirror b;");
  rig.end('a', seconds(1));
  CHECK(rig.tick() == "");
  CHECK(rig.passes.move_reports().empty());
  rig.end('b', seconds(1));
  CHECK(rig.tick() == "move b;");
}

TEST_CASE("a requested pass or comparison follows the running pass, and does not cancel it") {
  for (const auto counter :
       {&MirrorSettings::requested_passes, &MirrorSettings::requested_comparisons}) {
    PassRig rig;
    wire::OutgoingMirror mirror = PassRig::mirror('a', false);
    rig.passes.assign({mirror});
    REQUIRE(rig.tick() == "mirror a;");
    ++(mirror.settings.*counter);
    rig.passes.assign({mirror});
    CHECK(rig.tick() == "");
    rig.end('a', seconds(1));
    CHECK(rig.tick() == "mirror a;");
  }
}

TEST_CASE("a shutdown waits for one pass that begins after it, and for a limited time") {
  PassRig rig;
  rig.passes.assign({PassRig::mirror('a', false)});
  REQUIRE(rig.tick() == "mirror a;");
  const Instant deadline = rig.now + kLastPassTimeout;
  rig.passes.set_shut_down(rig.now, true);
  CHECK(rig.tick() == "");
  rig.now = rig.next;
  CHECK(rig.tick() == "other;");  // cancels the earlier pass, which still succeeds
  rig.end('a', seconds(1));
  CHECK(rig.tick() == "mirror a;");
  CHECK(rig.passes.awaited_nodes().size() == 1);
  CHECK((rig.next == deadline));

  size_t failures = 1;
  SUBCASE("it fails") { rig.end('a', seconds(1), unavailable("no link")); }
  SUBCASE("it hangs") { rig.now = deadline; }
  SUBCASE("it succeeds") {
    rig.end('a', seconds(1));
    failures = 0;
  }
  SUBCASE("the other node is still busy with the earlier pass") {
    rig.end('a', milliseconds(5), conflict("busy"));
    CHECK(rig.tick() == "");
    CHECK(rig.passes.awaited_nodes().size() == 1);
    rig.now = rig.next;
    CHECK(rig.tick() == "mirror a;");
    rig.end('a', seconds(1));
    failures = 0;
  }
  SUBCASE("the board stays on") {
    rig.passes.set_shut_down(rig.now, false);
    rig.end('a', seconds(1));
    failures = 0;
  }
  CHECK(rig.tick() == "");
  CHECK(rig.passes.awaited_nodes().empty());
  CHECK(rig.passes.failures().size() == failures);
}

TEST_CASE("the volumes of a move share one pass, which is repeated until all are handed over") {
  const wire::OutgoingMirror first = PassRig::mirror('a', true);
  wire::OutgoingMirror second = PassRig::mirror('b', false);
  second.move = first.move;
  for (size_t handed_over = 0; handed_over <= 2; ++handed_over) {
    std::vector<VolumeSummary> volumes{{"a", WallTime{1}}, {"b", WallTime{1}}};
    for (size_t i = 0; i < handed_over; ++i) volumes[i].handed_over = first.move->id;
    MirrorPasses passes;
    passes.assign({first, second});
    std::vector<Effect> effects;
    passes.tick({}, volumes, [](const std::string&) { return false; }, effects);
    CHECK(effects.size() == (handed_over < 2 ? 1 : 0));
    passes.changed({}, first.id, std::nullopt);
    CHECK(passes.move_reports().size() == 2 * effects.size());
  }
}

}  // namespace
}  // namespace es::agent
