// The comparison of two copies, and the changes of a record.

#include "core/volumes/comparison.h"

#include <doctest.h>

#include "core/model/volume_copy.h"

namespace es::volumes {
namespace {

std::string text_of(const LineageVerdict& verdict) {
  return std::string(to_string(verdict.kinship)) + " by " + std::string(to_string(verdict.rule));
}

TEST_CASE("each rule of the comparison") {
  const struct {
    const char* name;
    Lineage copy;
    Lineage other;
    const char* verdict;
    const char* reverse;
  } cases[] = {
      {"two replicas", {1, {10}, true}, {2, {10}, true}, "unrelated by data", "unrelated by data"},
      {"two copies without a record", {}, {}, "unrelated by data", "unrelated by data"},
      {"a new owner, and an old one with a higher stamp",
       {1, {11, 10}, true, 2},
       {1, {10}, true, 9},
       "descendant by generations",
       "ancestor by generations"},
      {"a used volume, and its backup from before any task",
       {1, {10}, true},
       {1, {}},
       "descendant by generations",
       "ancestor by generations"},
      {"two restores of one backup",
       {1, {11, 10}, true},
       {1, {12, 10}, true},
       "diverged by generations",
       "diverged by generations"},
      {"a mirror, and an older backup",
       {1, {10}, false, 5},
       {1, {10}, false, 4},
       "descendant by stamps",
       "ancestor by stamps"},
      {"a backup, and a card that has gone back",
       {1, {10}, false, 5},
       {1, {10}, true, 4},
       "descendant by stamps",
       "ancestor by stamps"},
      {"a volume, and its backup",
       {1, {10}, true, 5},
       {1, {10}, false, 5},
       "descendant by original",
       "ancestor by original"},
      {"a volume without a stamp, and its backup",
       {1, {10}, true},
       {1, {10}, false, 5},
       "descendant by original",
       "ancestor by original"},
      {"a mirror, and a backup of it",
       {1, {10}, false, 5},
       {1, {10}, false, 5},
       "same by equal-stamps",
       "same by equal-stamps"},
      {"a mirror, and a backup without a stamp",
       {1, {10}, false, 5},
       {1, {10}},
       "same by no-stamps",
       "same by no-stamps"}};
  for (const auto& one : cases) {
    CAPTURE(one.name);
    CHECK(text_of(compare(one.copy, one.other)) == one.verdict);
    CHECK(text_of(compare(one.other, one.copy)) == one.reverse);
  }
}

TEST_CASE("the strongest rule speaks for a group") {
  using enum Kinship;
  using enum LineageRule;
  const LineageVerdict newer{kDescendant, kStamps};
  CHECK(text_of(combine(newer, {kAncestor, kOriginal})) == "descendant by stamps");
  CHECK(text_of(combine({kAncestor, kGenerations}, newer)) == "ancestor by generations");
  CHECK(text_of(combine(newer, {kAncestor, kStamps})) == "diverged by stamps");
  CHECK(text_of(combine({}, newer)) == "descendant by stamps");
}

TEST_CASE("a generation begins only when a task first opens a copy") {
  const CopyUser user{{"db", 1}, image_hash("db:1")};
  const CopyRecord first = opened_by({{1}}, user, 10);
  CHECK(opened_by(first, user, 20) == first);
  CHECK((opened_by(first, {user.claim, image_hash("db:2")}, 20).users ==
         std::vector<CopyUser>{{user.claim, image_hash("db:2")}}));
  CopyRecord record = first;
  for (uint64_t moves = 1; moves <= kMaxGenerations; ++moves) {
    CHECK(
        text_of(compare(record.lineage, snapshot_of(first.lineage, 0))).starts_with("descendant"));
    record.lineage = snapshot_of(record.lineage, 0);
    record = opened_by(record, user, 100 * moves);
  }
  CHECK(record.lineage.generations.size() == kMaxGenerations);
  CHECK(text_of(compare(record.lineage, first.lineage)) == "diverged by generations");
}

TEST_CASE("an old backup and an upgraded board derive records that agree") {
  VolumeCopy saved;
  saved.id = {{1, 100}};
  saved.claims = {{"db", 1}};
  VolumeCopy moved = saved;
  moved.id = {{2, 200}};
  moved.ancestor = saved.id;
  const CopyRecord on_board = completed_by(opened_by({}, {{"web", 1}, 7}, 10), record_of(moved));
  CHECK(text_of(compare(on_board.lineage, lineage_of(saved))) == "descendant by generations");
  CHECK(on_board.users.size() == 2);
  CHECK(completed_by(on_board, record_of(saved)) == on_board);
}

}  // namespace
}  // namespace es::volumes
