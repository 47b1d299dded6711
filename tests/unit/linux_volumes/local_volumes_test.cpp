// What the node learns about its named volumes, and when.

#include "platform/linux/volumes/local_volumes.h"

#include "tests/unit/linux_layers/temp_dir.h"

namespace es::volumes {

TEST_CASE("each change of the named volumes is reported once, before its result") {
  const layers::TempDir directory;
  loop::Loop event_loop;
  LocalVolumes local(event_loop, directory.path() + "/volumes", Logger());
  std::string seen;
  local.watch([&](const std::vector<VolumeSummary>& all) {
    seen += "[";
    for (const VolumeSummary& one : all) seen += " " + one.name;
    seen += " ]";
  });
  const auto done = [&](const auto& result) { seen += result.ok() ? "ok" : "failed"; };
  const std::vector<Mount> mounts{Mount{MountType::kVolume, "db", "/data"}};
  local.create({"taken", {{kAnonymousLabel, ""}}, {}}, done);
  local.attach(TaskId(), mounts, directory.make("root"), done);
  local.attach(TaskId(), mounts, directory.make("root"), done);
  local.attach(TaskId(), {Mount{MountType::kVolume, "taken", "/data"}}, directory.make("root"),
               done);
  local.set_aside("db", "db.abandoned-1", {.original_name = "db"});
  bool is_removed = false;
  local.remove({"taken"}, [&](const auto&) { is_removed = true; });
  REQUIRE(event_loop.run_until(event_loop.now() + seconds(10), [&] { return is_removed; }));
  CHECK(seen == "[ ]ok[ db ]okok[ db taken ]ok[ db.abandoned-1 taken ][ db.abandoned-1 ]");
}

}  // namespace es::volumes
