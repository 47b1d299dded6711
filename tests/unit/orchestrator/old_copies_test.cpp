// Which old copies the leader deletes, and whose report of a damage it believes.

#include "core/volumes/old_copies.h"

#include <doctest.h>

#include "core/base/text.h"
#include "core/state/volume_bindings.h"
#include "core/volumes/inventory.h"

namespace es::orchestrator {
namespace {

using namespace volumes;

// The volume "db" has a mirror on kHolder.
struct SiteWithMirror {
  static constexpr NodeId kOwner{{1, 1}}, kHolder{{1, 2}}, kOther{{1, 3}};

  SiteWithMirror(bool mirror_lacks_room, bool disk_is_low) {
    Cluster cluster;
    cluster.id = ClusterId{{2, 1}};
    cluster.feature_level = kFeatureLevel;
    commit(cluster);
    for (const NodeId id : {kOwner, kHolder, kOther}) {
      Node node;
      node.id = id;
      node.description.board.lacks_room = disk_is_low;
      commit(node);
    }
    VolumeCopy volume = copy_of("db", kOwner);
    volume.state = CopyState::kBound;
    volume.mirror = MirrorSettings{seconds(10)};
    volume.mirrors = {{VolumeMirrorId{{4, 1}}, kHolder, true}};
    volume.mirrors[0].lacks_room = mirror_lacks_room;
    commit(volume);
  }

  VolumeCopy copy_of(const std::string& name, NodeId node) {
    VolumeCopy copy;
    copy.id = VolumeCopyId{{3, index}};
    copy.name = name;
    copy.node_id = node;
    copy.presence = CopyPresence::kPresent;
    return copy;
  }
  template <class T>
  void commit(const T& object) {
    REQUIRE_FALSE(tables.apply(++index, {{}, WallTime{5}, {object}}).refused);
  }

  state::Tables tables;
  uint64_t index = 0;
};

struct OldCopyRow {
  const char* name;
  uint64_t promotion_number;
  SetAside set_aside;
  uint64_t replica = 1;
};

// Returns the names of those that are discarded. They were reported in this order.
std::string discarded_of(SiteWithMirror& site, const std::vector<OldCopyRow>& rows) {
  for (const OldCopyRow& row : rows) {
    VolumeCopy copy = site.copy_of(row.name, SiteWithMirror::kHolder);
    copy.ancestor = VolumeCopyId{{5, row.replica}};
    copy.set_aside = row.set_aside;
    copy.promotion_number = row.promotion_number;
    if (row.promotion_number != 0) copy.group = "db";
    site.commit(copy);
  }
  state::Draft draft(site.tables);
  discard_old_copies(draft, *draft.node(SiteWithMirror::kHolder));
  std::vector<std::string> names;
  for (const auto& copy : draft.all<VolumeCopy>()) {
    if (copy->is_discarded()) names.push_back(copy->name);
  }
  return joined_with(names, " ");
}

TEST_CASE("which old copies give way") {
  using enum SetAsideReason;
  const SetAside db{kFormerOwner, "db"}, wal{kFormerOwner, "wal"};
  const SetAside damaged{kFormerOwner, "db", VolumeDamage()};
  const SetAside abandoned{kAbandoned, "db"}, replaced{kReplaced, "db"};
  const SetAside displaced{kDisplaced, "db"};
  const struct {
    const char* name;
    std::vector<OldCopyRow> copies;
    const char* for_a_mirror;
    const char* on_a_low_disk;
  } cases[] = {
      {"the only one", {{"a", 1, db}}, "", ""},
      {"three owners", {{"a", 1, db}, {"b", 2, db}, {"c", 3, db}}, "a b", "b"},
      {"another replica", {{"a", 1, db}, {"b", 2, db, 2}}, "", ""},
      {"a late return", {{"a", 1, db}, {"b", 3, db}, {"c", 2, db}}, "a c", ""},
      {"damage", {{"a", 1, db}, {"b", 2, damaged}, {"c", 3, db}}, "a", ""},
      {"a copy that no promotion has made", {{"a", 1, db}, {"b", 0, db}}, "", ""},
      {"other reasons", {{"a", 0, abandoned}, {"b", 0, replaced}, {"c", 1, db}}, "", "b"},
      {"displaced files", {{"a", 0, abandoned}, {"b", 0, displaced}, {"c", 1, db}}, "", ""},
      {"between displaced files",
       {{"a", 0, displaced}, {"b", 0, replaced}, {"c", 0, displaced}},
       "",
       ""},
      {"a group", {{"a", 1, db}, {"b", 1, wal}, {"c", 2, db}, {"d", 2, wal}}, "a b", ""},
      {"half a newer group", {{"a", 1, db}, {"b", 1, wal}, {"c", 2, db}}, "", ""},
  };
  for (const auto& one : cases) {
    CAPTURE(std::string(one.name));
    SiteWithMirror roomy(false, false), without_room(true, false), low(false, true);
    CHECK(discarded_of(roomy, one.copies).empty());
    CHECK(discarded_of(without_room, one.copies) == one.for_a_mirror);
    CHECK(discarded_of(low, one.copies) == one.on_a_low_disk);
  }
}

TEST_CASE("only the node of its mirror declares a volume damaged, until that copy is gone") {
  for (const NodeId reporter : {SiteWithMirror::kHolder, SiteWithMirror::kOther}) {
    const SiteWithMirror site(false, false);
    state::Draft draft(site.tables);
    Prng prng{1};
    const auto is_damaged = [&] {
      return state::sound_copy_of(draft, *draft.copies_named("db").front()) != nullptr;
    };
    VolumeSummary kept{"kept"};
    kept.set_aside = SetAside{SetAsideReason::kFormerMirror, "db",
                              VolumeDamage{SiteWithMirror::kOwner, "has lost a file"}};
    record_inventory(draft, reporter, {kept}, prng);
    CHECK(is_damaged() == (reporter == SiteWithMirror::kHolder));
    record_inventory(draft, reporter, {}, prng);
    CHECK_FALSE(is_damaged());
  }
}

}  // namespace
}  // namespace es::orchestrator
