#include "platform/linux/mirrors/paged_map.h"

#include <doctest.h>

#include "platform/linux/mirrors/tree_walk.h"
#include "platform/linux/os/directory.h"
#include "tests/unit/linux_mirrors/trees.h"

namespace es::mirrors {
namespace {

using Model = std::map<std::string, std::string>;

Model rows_of(const PagedTexts& map) {
  Model rows;
  for (const auto& [key, value] : map.rows()) rows.emplace(key, value);
  return rows;
}

// Takes the cache of the process, so that each other spill must use its file early.
PagedTexts fill_cache() {
  PagedTexts map(std::make_shared<Spill>());
  for (size_t i = 0; i <= kMaxCachedPageBytes / kPageBytes; ++i)
    map.put(bytes_of(i), std::string(kPageBytes, 'x'));
  return map;
}

// Returns the path of a file without a name that this process has in the directory.
std::string spill_file_in(const std::string& directory) {
  for (const std::string& name : os::list_names("/proc/self/fd").value_or({})) {
    if (os::link_target(AT_FDCWD, "/proc/self/fd/" + name).starts_with(directory + "/"))
      return "/proc/self/fd/" + name;
  }
  return {};
}

TEST_CASE("a paged map is a map, also beyond its memory, and a copy keeps its rows") {
  const PagedTexts others = fill_cache();
  const layers::TempDir directory;
  Prng random(1);
  PagedTexts map(std::make_shared<Spill>(directory.path()));
  Model model;
  const auto any_key = [&] { return std::to_string(random.below(9'000)); };
  for (int round = 0; round < 6; ++round) {
    const PagedTexts copy = map;
    const Model copied = model;
    for (int i = 0; i < 5'000; ++i) {
      const std::string key = any_key();
      const uint64_t what = random.below(round < 4 ? 1'000 : 60);
      const KeyRange range =
          what == 0 ? KeyRange{key, key.substr(0, 2) + "a"} : KeyRange::only(key);
      if (what < 50) {
        map.erase(range);
        model.erase(model.lower_bound(range.begin), model.lower_bound(*range.end));
      } else {
        map.put(key, model[key] = noise(random, random.below(what == 50 ? 3 * kPageBytes : 900)));
      }
      const std::string other = any_key();
      REQUIRE(map.find(other) ==
              (model.contains(other) ? std::optional(model[other]) : std::nullopt));
    }
    REQUIRE(map.size() == model.size());
    REQUIRE((rows_of(map) == model));
    REQUIRE((rows_of(copy) == copied));
  }
  CHECK(map.spill()->status().ok());
  CHECK_FALSE(spill_file_in(directory.path()).empty());
  CHECK(std::filesystem::is_empty(directory.path()));
}

TEST_CASE("a small map needs no file, and a large one notices a disk that loses a page") {
  const PagedTexts others = fill_cache();
  const layers::TempDir directory;
  PagedTexts map(std::make_shared<Spill>(directory.path()));
  for (int i = 0; i < 4'000; ++i) {
    map.put(std::to_string(i), std::string(1'000, 'x'));
    if (i == 400) CHECK(spill_file_in(directory.path()).empty());
  }
  for (off_t at = 100; at < 4'000'000; at += static_cast<off_t>(kPageBytes))
    write_at(spill_file_in(directory.path()), at, "rot");
  CHECK(rows_of(map).size() < 4'000);
  CHECK(map.spill()->status().error().message.ends_with("has lost the list of its files"));
}

TEST_CASE("without a disk, a map stays in memory up to a limit") {
  PagedTexts map(std::make_shared<Spill>("/nonexistent"));
  for (int i = 0; i < 3'000; ++i) {
    map.put(std::to_string(i), std::string(kPageBytes, 'x'));
    if (i == 1'500) CHECK(map.spill()->status().ok());
  }
  CHECK(map.spill()->status().error().message.starts_with("the list of its files needs room"));
}

TEST_CASE("a walk has the paths in the order of their bytes") {
  const layers::TempDir directory;
  Prng random(1);
  mutate(directory.path(), random, 400);
  const layers::RootedDir root = layers::RootedDir::open(directory.path()).value();
  std::vector<std::string> paths;
  TreeWalk walk(root, std::make_shared<Spill>());
  while (const WalkedFile* const file = walk.next().value())
    paths.push_back(file->path.empty() ? "" : "/" + file->path);
  CHECK(paths == paths_below(directory.path()));
}

}  // namespace
}  // namespace es::mirrors
