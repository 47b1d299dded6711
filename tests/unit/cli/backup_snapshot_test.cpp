// Real trees go through a snapshot, a sealed file and a tar archive, and come back as they were.

#include <doctest.h>

#include <chrono>
#include <thread>

#include "core/state/backup_groups.h"
#include "platform/linux/mirrors/archive_changes.h"
#include "platform/linux/mirrors/snapshot_sender.h"
#include "platform/linux/mirrors/volume_archive.h"
#include "services/client/backup/saved_volumes.h"
#include "services/client/backup/snapshot_writer.h"
#include "tests/unit/cli/memory_backup.h"
#include "tests/unit/linux_mirrors/trees.h"
#include "tests/unit/skip.h"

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
        sink, mirrors::read_base_indexes(request, {"data", "wal"}, host).value(), host, never);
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
  mirrors::SnapshotHost host{spool, 1};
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

TEST_CASE("slow: a differential file reads only the files that have changed, except after a boot") {
  Prng random(1);
  SavedGroup group;
  mirrors::write_at(group.data + "/film", 0, mirrors::noise(random, 5'000'000));
  const os::FileHandle directory(open(group.data.c_str(), O_RDONLY));
  if (skipped_unless(mirrors::has_reliable_change_times(directory.get()),
                     "this file system has no reliable ctime"))
    return;
  const auto is_trusted = [](const SharedBackup& full) {
    const auto index = full->open(full->parts()[1], full->parts()[1].end.ranges.at("data"));
    for (mirrors::RecordReader records(*index);;) {
      const mirrors::Record record = records.next().value().record;
      if (record.path == "film") return record.changed_at != WallTime();
    }
  };
  // A younger file is read again whenever another program keeps the disk busy.
  std::this_thread::sleep_for(
      std::chrono::nanoseconds((mirrors::kSettlingDelay * mirrors::kBusyDiskDelays).ns));
  SharedBackup full = group.back_up(nullptr);
  while (!is_trusted(full)) full = group.back_up(nullptr);
  const auto read_bytes = [] {
    return std::stoull(os::read_small_file("/proc/thread-self/io").value().substr(7));
  };
  for (const uint64_t boot : {1u, 3u}) {
    group.host.boot = boot;
    mirrors::write_at(group.wal + "/1", 0, mirrors::noise(random, 100));
    const auto before = read_bytes();
    const SharedBackup difference = group.back_up(full);
    // The test itself reads the film once, to describe the tree during the pause.
    CHECK((read_bytes() - before) / 5'000'000 == (boot == 1 ? 1 : 2));
    CHECK(group.restored(difference) == group.at_instant);
  }
}

TEST_CASE("an earlier file opens that has a large volume as an archive") {
  using Record = mirrors::Record;
  SavedGroup group;
  mirrors::write_at(group.data + "/table", 0, "rows");
  const layers::RootedDir root = layers::RootedDir::open(group.data).value();
  mirrors::VolumeArchive archive(root, [] { return Status(); });
  const std::string tar = layers::read_all(archive, 1 << 20).value();
  for (const bool is_whole : {true, false}) {
    std::string file;
    BackupWriter out = begin_backup(file, nullptr);
    REQUIRE(out.begin_part({.kind = PartKind::kVolumes, .volumes = {{"db"}}}).ok());
    const std::string data = tar.substr(0, tar.size() - (is_whole ? 0 : 1'024));
    for (const Record& record : {Record{Record::kSnapshotVolume, "db"}, Record{Record::kArchive},
                                 Record{.kind = Record::kArchiveData, .data = data},
                                 Record{Record::kArchiveData}, Record{Record::kCommit}})
      REQUIRE(out.write(mirrors::frame(record)).ok());
    REQUIRE((out.end_part({}).ok() && out.finish().ok()));
    const std::string restored = SavedGroup::restored(verified(file).value());
    CHECK((is_whole ? restored == mirrors::describe_tree(group.data)
                    : restored.ends_with("its end is missing")));
  }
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
      {{select, {Record::kArchive}, {Record::kArchiveData}, commit}, "upgrade that"}};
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

TEST_CASE("slow: an import takes more directories than it can keep in memory") {
  constexpr size_t kParentBytes = 4'000;
  constexpr size_t kCount = mirrors::kMaxWaitingDirectoryBytes / kParentBytes + 100;
  SavedTree tree;
  std::string parent;
  for (size_t number = 0; number < kCount; ++number) {
    const bool is_parent = parent.size() < kParentBytes;
    const std::string path = parent + (is_parent ? std::string(249, 'd') : std::to_string(number));
    REQUIRE(tree.apply({mirrors::Record::kCreate, path, "", S_IFDIR}, std::nullopt).ok());
    if (is_parent) parent = path + "/";
  }
  size_t finished = 0;
  const auto count = [&](const mirrors::Record&) { return ++finished, Status(); };
  const auto no_data = [](const WriteLocation&) { return Result<const mirrors::Record*>(nullptr); };
  CHECK(mirrors::read_changes(*std::move(tree).into_archive({}, no_data), nullptr, count).ok());
  CHECK(finished == kCount + 1);
}

TEST_CASE("the groups of a backup are the volumes of one node that services write together") {
  // Each letter is a volume that the service mounts; a capital one is read-only. Another node has "d".
  const std::pair<std::vector<std::string>, const char*> cases[] = {{{}, "a b c d "},
                                                                    {{"ac"}, "ac b d "},
                                                                    {{"ac", "bc"}, "abc d "},
                                                                    {{"aC", "bC"}, "a b c d "},
                                                                    {{"ad"}, "a b c d "}};
  for (const auto& [services, expected] : cases) {
    state::Tables tables;
    for (const std::string& letters : services) {
      TaskSpec task;
      for (const char letter : letters) {
        Mount& mount = task.container.mounts.emplace_back();
        mount.type = MountType::kVolume;
        mount.source = static_cast<char>(std::tolower(letter));
        mount.read_only = mount.source[0] != letter;
      }
      Service service;
      service.id = ServiceId{{1, tables.index() + 1}};
      service.spec.name = letters;
      service.spec.task = std::move(task);
      REQUIRE_FALSE(tables.apply(tables.index() + 1, {{}, WallTime{5}, {service}}).refused);
    }
    std::vector<state::Ref<VolumeCopy>> copies;
    for (const std::string name : {"a", "b", "c", "d"}) {
      VolumeCopy copy;
      copy.name = name;
      copy.node_id = NodeId{{1, name == "d" ? 2u : 1u}};
      copies.push_back(std::make_shared<const VolumeCopy>(copy));
    }
    std::string groups;
    for (const auto& group : state::backup_groups(tables, copies)) {
      for (const auto& copy : group) groups += copy->name;
      groups += " ";
    }
    CHECK(groups == expected);
  }
}

}  // namespace
}  // namespace es::client::backup
