// Which changes of a volume keep a failed version from going back.

#include "platform/linux/volumes/changed_files.h"

#include <sys/stat.h>

#include <cstdlib>

#include "tests/unit/linux_layers/temp_dir.h"

namespace es::volumes {

namespace {

WallTime touched_at(const std::string& path) {
  struct stat info{};
  REQUIRE(std::system(("touch " + path).c_str()) == 0);
  REQUIRE(stat(path.c_str(), &info) == 0);
  return WallTime{seconds(info.st_mtim.tv_sec).ns + info.st_mtim.tv_nsec};
}

// The kernel stamps files with a clock that advances in ticks.
WallTime await_next_tick(const std::string& probe) {
  const WallTime last = touched_at(probe);
  while (touched_at(probe) == last) continue;
  return last;
}

}  // namespace

TEST_CASE("creating, writing, renaming and deleting are changes; owners and modes are none") {
  const std::pair<const char*, bool> cases[] = {
      {"cat base/table link > /dev/null", true},
      {"chmod -R go-rwx .", true},
      {"chown -R $(id -u) .", true},
      {"echo row >> ../elsewhere", true},  // A link is not followed.
      {"echo row >> base/table", false},
      {"printf R | dd of=base/table conv=notrunc status=none", false},
      {"truncate -s 0 base/table", false},
      {"touch base/new", false},
      {"touch base/lock && rm base/lock", false},
      {"mkdir base/new", false},
      {"ln -s table base/new", false},
      {"mv base/table base/renamed", false},
      {"rm base/table", false},
      {"cd .. && rm -r data", false},
  };
  for (const auto& [command, is_unchanged] : cases) {
    CAPTURE(std::string(command));
    const layers::TempDir directory;
    const std::string data = directory.make("data");
    const auto run = [&](const std::string& script) {
      REQUIRE(std::system(("cd " + data + " && " + script).c_str()) == 0);
    };
    run("mkdir base && echo row > base/table && touch ../elsewhere && ln -s ../elsewhere link");
    const WallTime since = await_next_tick(directory.path() + "/probe");
    run(command);
    CHECK(is_unchanged_since(data, since, os::Cancellation()) == is_unchanged);
  }
}

TEST_CASE("a check that was cancelled has found nothing out") {
  const layers::TempDir directory;
  const std::string data = directory.make("data");
  const WallTime since = await_next_tick(directory.path() + "/probe");
  os::Cancellation cancellation;
  CHECK(is_unchanged_since(data, since, cancellation));
  cancellation.cancel();
  CHECK_FALSE(is_unchanged_since(data, since, cancellation));
}

}  // namespace es::volumes
