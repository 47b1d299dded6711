#include "core/orchestrator/repairs.h"

#include <doctest.h>

#include "tests/unit/orchestrator/small_cluster.h"

namespace es::orchestrator {

TEST_CASE("a repair keeps its text, and any typing error in a mark is refused") {
  const std::string mark = MarkedVolume{"shop_db", 0x3fa9c1, 1, 2}.to_string();
  for (const std::string& text :
       {"promote " + mark, "move " + mark + " pi-3", "restore latest " + mark + " " + mark,
        "restore edgeswarm-a-7-x.backup " + mark}) {
    CAPTURE(text);
    const auto repair = VolumeRepair::parse("volume  " + text);
    REQUIRE(repair.ok());
    CHECK(repair->to_string() == text);
  }
  for (const std::string& text : std::vector<std::string>{
           "", "promote", "promote shop_db", "rm " + mark, "promote " + mark + " pi-3",
           "move " + mark, "move " + mark + " --force", "restore ../../etc/passwd " + mark,
           "restore other.backup " + mark, "promote " + std::string(2'000, 'a')}) {
    CAPTURE(text);
    CHECK_FALSE(VolumeRepair::parse(text).ok());
  }
  for (size_t i = 0; i < mark.size(); ++i) {
    CAPTURE(i);
    CHECK_FALSE(MarkedVolume::parse(std::string(mark).erase(i, 1)).ok());
  }
}

TEST_CASE("a repair means only the copy that its report has shown") {
  struct Row {
    const char* what;
    uint64_t outages_then;  // An odd count means that the copy is stranded.
    uint64_t outages_now;
    bool has_moved;
    bool is_meant;
  };
  for (const Row& row : {Row{"in use, and nothing has happened", 0, 0, false, true},
                         Row{"in use, and stranded since", 0, 1, false, true},
                         Row{"still stranded", 1, 1, false, true},
                         Row{"stranded, and in use again", 1, 2, false, false},
                         Row{"stranded, used, and stranded again", 1, 3, false, false},
                         Row{"moved", 0, 0, true, false}, Row{"promoted", 1, 1, true, false}}) {
    CAPTURE(row.what);
    SmallCluster cluster;
    VolumeCopy copy;
    Prng prng(1);
    copy.id = VolumeCopyId::draw(prng);
    copy.name = "db";
    copy.node_id = cluster.add_node("pi-1");
    copy.state = CopyState::kBound;
    copy.created_at = WallTime{1'000};
    copy.outage_count = row.outages_then;
    const MarkedVolume marked = marked_volume({}, copy);
    copy.outage_count = row.outages_now;
    if (row.has_moved) copy.created_at = WallTime{2'000};
    state::Draft draft(cluster.tables());
    draft.put(copy);
    CHECK(find_marked_copy(draft, marked).ok() == row.is_meant);
  }
}

}  // namespace es::orchestrator
