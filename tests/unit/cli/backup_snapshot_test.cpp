// Real trees go through a snapshot, a sealed file and a tar archive, and come back as they were.

#include <doctest.h>

#include "platform/linux/mirrors/snapshot_sender.h"
#include "platform/linux/mirrors/volume_archive.h"
#include "services/client/backup/saved_volumes.h"
#include "services/client/backup/snapshot_writer.h"
#include "tests/unit/cli/memory_backup.h"
#include "tests/unit/linux_mirrors/trees.h"

namespace es::client::backup {
namespace {

// The volumes "data" and "wal", and their writers.
struct SavedGroup final : mirrors::Writers {
  Duration pause_limit() const override { return minutes(10); }
  Result<std::optional<Instant>> pause() override {
    before_pause();
    is_paused = true;
    return std::optional(kNever);
  }
  Status resume() override {
    is_paused = false;
    at_instant = mirrors::describe_tree(data) + mirrors::describe_tree(wal);
    return resumed;
  }

  SharedBackup back_up(const SharedBackup& base) {
    Part part{PartKind::kVolumes};
    std::string indexes;
    for (const char* name : {"data", "wal"}) {
      part.add_volume({.name = name, .base_part = base ? 1u : 0u});
      if (!base) continue;
      const ListedPart& listed = base->parts()[1];
      indexes += layers::read_all(*base->open(listed, listed.end.ranges.at(name)), 1 << 24).value();
    }
    layers::StringSource request(indexes + mirrors::frame({mirrors::Record::kCommit}));
    file.clear();
    BackupWriter out = begin_backup(file, base);
    SnapshotWriter snapshot(out, part);
    const auto sink = [&](std::string_view bytes) {
      CHECK_FALSE(is_paused);
      while_reader_waits();
      snapshot.write(bytes);
      return Status();
    };
    const os::Cancellation never;
    mirrors::SnapshotSender sender(
        sink, mirrors::read_base_indexes(request, {"data", "wal"}).value(), never);
    REQUIRE((sender.add_volume("data", data).ok() && sender.add_volume("wal", wal).ok()));
    REQUIRE(snapshot.finish(sender.finish(sender.send_in_use(*this, spool + "/file")), {}).ok());
    REQUIRE(out.finish().ok());
    return verified(file, base).value();
  }

  static std::string restored(const SharedBackup& backup) {
    const ListedPart& listed = backup->parts()[1];
    if (!listed.end.error.empty()) return listed.end.error;
    layers::TempDir target;
    std::string text;
    for (const SavedVolume& volume : listed.part.volumes) {
      const std::string path = target.make(volume.name);
      const Status unpacked = mirrors::unpack_volume(*open_volume(*backup, listed, volume).value(),
                                                     layers::RootedDir::open(path).value());
      text += unpacked.ok() ? mirrors::describe_tree(path) : unpacked.error().message;
    }
    return text;
  }

  layers::TempDir directory;
  const std::string data = directory.make("data");
  const std::string wal = directory.make("wal");
  const std::string spool = directory.make("spool");
  std::function<void()> before_pause = [] {};
  std::function<void()> while_reader_waits = [] {};
  Status resumed;
  bool is_paused = false;
  std::string at_instant;  // both trees, during the last pause
  std::string file;        // of the last backup
};

TEST_CASE("slow: full and differential files have a changing group as of its pause") {
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    Prng random(seed);
    SavedGroup group;
    const auto change = [&](int count) {
      mirrors::mutate(group.data, random, count);
      mirrors::mutate(group.wal, random, count);
    };
    group.before_pause = group.while_reader_waits = [&] { change(8); };
    change(150);
    const SharedBackup full = group.back_up(nullptr);
    REQUIRE(group.restored(full) == group.at_instant);
    for (int run = 0; run < 4; ++run) {
      change(15);
      const SharedBackup difference = group.back_up(full);
      REQUIRE(group.restored(difference) == group.at_instant);
    }
  }
}

TEST_CASE("a differential file has the changed blocks, and no data of a renamed file") {
  Prng random(1);
  SavedGroup group;
  mirrors::write_at(group.data + "/table", 0, mirrors::noise(random, 900'000));
  mirrors::write_at(group.wal + "/1", 0, mirrors::noise(random, 900'000));
  const SharedBackup full = group.back_up(nullptr);
  mirrors::write_at(group.data + "/table", 200'000, "a row");
  std::filesystem::rename(group.wal + "/1", group.wal + "/2");
  const SharedBackup difference = group.back_up(full);
  CHECK(group.file.size() < mirrors::kBlockBytes + 2'000);
  CHECK(group.restored(difference) == group.at_instant);
}

TEST_CASE("a frozen round that exceeds the memory waits on the disk, and not for the reader") {
  Prng random(1);
  SavedGroup group;
  group.before_pause = [&] {
    mirrors::write_at(group.data + "/table", 0,
                      mirrors::noise(random, mirrors::kSpoolMemoryBytes * 5 / 4));
  };
  const SharedBackup full = group.back_up(nullptr);
  CHECK(group.restored(full) == group.at_instant);
  CHECK(std::filesystem::is_empty(group.spool));
}

TEST_CASE("a snapshot that fails late says why, and is no base") {
  Prng random(1);
  SavedGroup group;
  mirrors::write_at(group.data + "/table", 0, mirrors::noise(random, 900'000));
  group.resumed = conflict("a task has opened the volume");
  const SharedBackup full = group.back_up(nullptr);
  CHECK(full->parts()[1].end.error == "a task has opened the volume");
  CHECK(full->parts()[1].end.ranges.empty());
}

TEST_CASE("a snapshot that could not be restored is an error of its part") {
  using Record = mirrors::Record;
  const Record select{Record::kSnapshotVolume, "db"};
  const Record create{Record::kCreate, "file", "", S_IFREG};
  const Record commit{Record::kCommit};
  const Record index{.kind = Record::kSnapshotIndex, .path = "db", .data = std::string(32, 'k')};
  const std::pair<std::vector<Record>, const char*> cases[] = {
      {{select, create, commit}, ""},
      {{select, create}, "cut off"},
      {{create, commit}, "malformed"},
      {{{Record::kSnapshotVolume, "other"}, commit}, "malformed"},
      {{select, commit, create}, "malformed"},
      {{select, {Record::kCreate, "no/parent", "", S_IFREG}, commit}, "does not fit"},
      {{select, create, {Record::kWrite, "file", "", 0, 0, 1, "x"}, commit}, "does not fit"},
      {{select, {Record::kCreate, "link", "gone", mirrors::kHardLink}, commit}, "does not fit"},
      {{select, create, commit, index, {Record::kDone}}, "malformed"},
      {{select, {Record::kArchive}, {Record::kArchiveData}, commit}, "its end is missing"}};
  for (const auto& [records, fault] : cases) {
    std::string file;
    BackupWriter out = begin_backup(file, nullptr);
    const Part part{.kind = PartKind::kVolumes, .volumes = {{"db"}}};
    SnapshotWriter snapshot(out, part);
    for (const Record& record : records) snapshot.write(mirrors::frame(record));
    REQUIRE((snapshot.finish({}, {}).ok() && out.finish().ok()));
    const std::string error = verified(file).value()->parts()[1].end.error;
    CHECK(error == out.parts()[1].end.error);  // a later run sees only what the file says
    CHECK_MESSAGE((*fault == 0 ? error.empty() : error.find(fault) != error.npos), error);
  }
}

}  // namespace
}  // namespace es::client::backup
