// States of a move or a promotion that last too briefly for a scenario.

#include "core/volumes/moves.h"

#include <doctest.h>

#include "core/state/volume_bindings.h"
#include "core/volumes/inventory.h"

namespace es::orchestrator {
namespace {

using namespace volumes;

// The volume "data" has two complete mirrors.
struct MirroredCopy {
  static constexpr NodeId kOwner{{1, 1}}, kFirst{{1, 2}}, kSecond{{1, 3}};

  MirroredCopy() {
    Cluster cluster;
    cluster.id = ClusterId{{2, 1}};
    cluster.feature_level = kFeatureLevel;
    REQUIRE_FALSE(tables.apply(1, {{}, WallTime{5}, {cluster}}).refused);
    copy.id = VolumeCopyId{{3, 1}};
    copy.name = "data";
    copy.node_id = kOwner;
    copy.state = CopyState::kBound;
    copy.mirrors = {{VolumeMirrorId{{4, 1}}, kFirst, true},
                    {VolumeMirrorId{{4, 2}}, kSecond, true}};
  }

  state::Tables tables;
  state::Draft draft{tables};
  VolumeCopy copy;
  Prng prng{1};
};

TEST_CASE("a promotion leaves another mirror to be overwritten only if that is older") {
  const struct {
    std::optional<Duration> promoted_age;
    std::optional<Duration> other_age;
    size_t mirrors_left;
  } cases[] = {{seconds(1), seconds(9), 1},
               {seconds(9), seconds(1), 0},
               {seconds(1), {}, 0},
               {{}, seconds(9), 0},
               {{}, {}, 0}};
  for (const auto& one : cases) {
    MirroredCopy rig;
    rig.copy.mirrors[0].age_at_loss = one.promoted_age;
    rig.copy.mirrors[1].age_at_loss = one.other_age;
    promote_mirror(rig.draft, rig.copy, rig.copy.mirrors[0], WallTime{9}, rig.prng);
    CHECK(state::copy_on(rig.draft, "data", MirroredCopy::kFirst)->mirrors.size() ==
          one.mirrors_left);
  }
}

TEST_CASE("of two mirrors without an age, the later one is the newest") {
  const MirroredCopy rig;
  CHECK(state::newest_mirror(rig.copy) == &rig.copy.mirrors[1]);
}

TEST_CASE("a move whose pass has ended is no longer caught up, so its tasks go on") {
  MirroredCopy rig;
  const VolumeMoveId move{{5, 1}};
  rig.copy.move = VolumeMove{move, MirroredCopy::kFirst};
  rig.draft.put(rig.copy);
  for (const bool is_reported : {true, true, false, true}) {
    wire::VolumeInventory inventory;
    inventory.volumes.push_back({"data", WallTime{1}});
    if (is_reported) inventory.moves.push_back({move, "data"});
    record_mirrors(rig.draft, MirroredCopy::kOwner, inventory);
    CHECK((rig.draft.find<VolumeCopy>(rig.copy.id)->move->phase == MovePhase::kCaughtUp) ==
          is_reported);
  }
}

}  // namespace
}  // namespace es::orchestrator
