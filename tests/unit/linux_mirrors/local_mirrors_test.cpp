// The Mirrors port between two nodes: what it reports, and what is on their disks.

#include "platform/linux/mirrors/local_mirrors.h"

#include "platform/linux/os/directory.h"
#include "tests/unit/linux_mirrors/trees.h"

namespace es::mirrors {

namespace {

using Change = ports::MirrorChange;
constexpr VolumeMirrorId kMirror{{0, 1}};
constexpr VolumeMoveId kMove{{0, 2}};

struct MirrorNode final : ports::Mirrors::Listener, volumes::Freezer {
  MirrorNode(loop::Loop& on, uint64_t number) : loop(on), id{{0, number}} {
    volumes.watch([this](std::vector<VolumeSummary> all) {
      inventory = std::move(all);
      seen += " volumes:" + std::to_string(inventory.size());
    });
    restart();
  }
  void restart() {
    local.reset();
    local.emplace(MirrorPorts{loop, volumes, *this, id,
                              [this](NodeId, VolumeMirrorId mirror, Done<os::FileHandle> done) {
                                done(peer->local->accept(id, mirror));
                              },
                              Logger()});
    seen.clear();
    local->watch(this);
    await("mirrors:");
  }
  // Returns what was reported since the last call.
  std::string await(const std::string& text) {
    loop.run_until(loop.now() + seconds(30), [&] { return seen.find(text) != seen.npos; });
    CAPTURE(seen);
    REQUIRE(seen.find(text) != seen.npos);
    return std::exchange(seen, {});
  }
  Volume create(const Volume& volume) {
    volumes.create(volume, [&](const auto&) { seen += " created"; });
    await("created");
    return store.find(volume.name).value();
  }

  void mirrors_changed(std::vector<MirrorSummary> all) override {
    mirrors = std::move(all);
    seen += " mirrors:" + std::to_string(mirrors.size());
  }
  void pass_caught_up(VolumeMirrorId) override { seen += " caught-up"; }
  void pass_ended(VolumeMirrorId, Status status) override {
    seen += " ended:" + (status.ok() ? "ok" : status.error().message);
  }
  uint64_t freeze(std::vector<std::string>, Duration, Done<Instant> done) override {
    seen += " frozen";
    done(kNever);
    return 1;
  }
  std::vector<int> processes_with(const std::string&) const override { return {}; }
  Status thaw(uint64_t) override {
    seen += " thawed";
    return {};
  }

  loop::Loop& loop;
  const NodeId id;
  MirrorNode* peer = nullptr;
  layers::TempDir directory;
  const volumes::VolumeStore store{directory.path()};
  std::string seen;
  std::vector<VolumeSummary> inventory;
  std::vector<MirrorSummary> mirrors;
  volumes::LocalVolumes volumes{loop, directory.path(), Logger()};
  std::optional<LocalMirrors> local;
};

struct TwoMirrorNodes {
  TwoMirrorNodes() {
    a.peer = &b;
    b.peer = &a;
    mutate(a.store.data_path("db"), random, 30);
    b.local->accept_passes({{kMirror, a.id}});
  }
  loop::Loop loop;
  Prng random{1};
  MirrorNode a{loop, 1};
  MirrorNode b{loop, 2};
  Volume volume = a.create({"db", {{"app", "shop"}}, {}});
  ports::MirrorPass pass{kMirror, b.id, "db", volume.created_at, seconds(60)};
};

// The volumes "db" and "wal" are a group, whose mirrors have the word "old".
struct MirroredGroup : TwoMirrorNodes {
  static constexpr VolumeMirrorId kSecond{{0, 2}};

  MirroredGroup() {
    pass.companions = {{kSecond, b.id, "wal", a.create({"wal", {}, {}}).created_at, seconds(60)}};
    b.local->accept_passes({{kMirror, a.id}, {kSecond, a.id}});
    write("old");
    REQUIRE(run(pass) == " frozen thawed ended:ok");
  }
  void write(const char* word) const {
    for (const char* name : {"db", "wal"}) write_at(a.store.data_path(name) + "/word", 0, word);
  }
  // The receiver may still be busy with the previous pass.
  std::string run(const ports::MirrorPass& request) {
    for (;;) {
      a.local->start_pass(request);
      if (std::string seen = a.await("ended:"); !seen.ends_with("still busy with this mirror"))
        return seen;
    }
  }
  std::string path_of(VolumeMirrorId mirror) const {
    return b.volumes.mirrors_path() + "/" + mirror.to_string();
  }
  std::string promoted_word(VolumeMirrorId mirror, const std::string& name) {
    b.local->change({Change::Kind::kPromote, mirror, name, WallTime{5}});
    b.await("volumes:" + std::to_string(b.inventory.size() + 1));
    return os::read_small_file(b.store.data_path(name) + "/word").value_or("");
  }
};

}  // namespace

TEST_CASE_FIXTURE(MirroredGroup,
                  "a group has one log and one stamp, which no member loses in a power cut") {
  write("new");
  REQUIRE(run(pass).ends_with("ok"));
  CHECK(os::exists(path_of(kMirror) + "/log"));
  CHECK_FALSE(os::exists(path_of(kSecond) + "/log"));
  CHECK(volumes::read_stamp(a.store.directory_of("db")) == 2);
  CHECK(volumes::read_stamp(a.store.directory_of("wal")) == 1);
  for (const VolumeMirrorId id : {kMirror, kSecond})
    write_at(path_of(id) + "/_data/word", 0, "old");
  b.restart();
  std::string expected = "new";
  SUBCASE("the second is promoted first") {}
  SUBCASE("the first is removed") {
    b.local->change({Change::Kind::kRemove, kMirror});
    b.await("mirrors:1");
  }
  SUBCASE("the second leaves the group") {
    write((expected = "own").c_str());
    b.local->accept_passes({{kSecond, a.id}});
    REQUIRE(run(pass.companions.front()).ends_with("ok"));
    CHECK(promoted_word(kMirror, "db") == "new");
  }
  CHECK(promoted_word(kSecond, "wal") == expected);
}

TEST_CASE_FIXTURE(
    MirroredGroup,
    "the mirrors of a group get the data of one instant, or keep that of the one before") {
  write("new");
  write_at(a.store.data_path("wal") + "/segment", 0, "a new file needs a journal");
  std::string obstacle;
  std::string expected = "old";
  SUBCASE("a failure of the commit") { obstacle = path_of(kMirror) + "/journal"; }
  SUBCASE("a failure after it") {
    obstacle = path_of(kSecond) + "/merged";
    write_at(a.store.directory_of("wal") + "/merged", 0, "1 x\n");
    expected = "new";
  }
  SUBCASE("an export of the second") {
    std::shared_ptr<LocalMirrors::Hold> hold;
    loop.run_until(loop.now() + seconds(30),
                   [&] { return (hold = b.local->hold(kSecond, "wal", {})) != nullptr; });
    CHECK(run(pass).ends_with("the mirror is being exported"));
  }
  SUBCASE("the second has another source") {
    b.local->accept_passes({{kMirror, a.id}});
    CHECK(run(pass).ends_with("it does not expect this copy yet"));
  }
  SUBCASE("a damage of the first") {
    REQUIRE(volumes::write_stamp(a.store.directory_of("db"), 0).ok());
    CHECK(run(pass).ends_with("in volume db"));
    b.restart();
    CHECK(b.mirrors.at(1).damage.has_value());
  }
  if (!obstacle.empty()) {
    REQUIRE(os::make_directories(obstacle + "/x", 0700).ok());
    CHECK_FALSE(run(pass).ends_with("ended:ok"));
    REQUIRE(os::remove_tree(obstacle).ok());
  }
  CHECK(promoted_word(kSecond, "wal") == expected);
  CHECK(promoted_word(kMirror, "db") == expected);
}

TEST_CASE_FIXTURE(TwoMirrorNodes, "a volume moves, and its source becomes its mirror") {
  pass.move = kMove;
  a.local->start_pass(pass);
  CHECK(a.await("caught-up") == " caught-up");
  b.await("mirrors:1");
  mutate(a.store.data_path("db"), random, 10);
  const std::string data = describe_tree(a.store.data_path("db"));
  a.local->finish_pass(kMirror);
  CHECK(a.await("ended:") == " volumes:1 ended:ok");
  CHECK(a.inventory.at(0).handed_over == kMove);
  CHECK(!a.store.attach(Mount{MountType::kVolume, "db", "/data"}, a.directory.path()).ok());
  b.await("mirrors:1");

  for (int repeat = 0; repeat < 2; ++repeat) {
    b.local->change({Change::Kind::kPromote, kMirror, "db", WallTime{5}});
    CHECK(b.await("mirrors:0") == (repeat == 0 ? " volumes:1 mirrors:0" : " mirrors:0"));
    a.local->change({Change::Kind::kDemote, kMirror, "db"});
    a.await(repeat == 0 ? " mirrors:1 volumes:0" : " mirrors:1");
  }
  Volume moved = b.store.find("db").value();
  CHECK(std::exchange(moved.record, {}).lineage.data == volume.record.lineage.data);
  CHECK(moved == Volume{"db", volume.labels, {}, WallTime{5}});
  CHECK(describe_tree(b.store.data_path("db")) == data);
  a.restart();
  CHECK(a.mirrors.at(0).is_complete);
  CHECK(a.mirrors.at(0).age.has_value());

  // It needs no copy, and can come back.
  a.local->accept_passes({{kMirror, b.id}});
  b.local->start_pass({kMirror, a.id, "db", WallTime{5}, seconds(60)});
  CHECK(b.await("ended:") == " ended:ok");
  a.local->change({Change::Kind::kSetAside, kMirror, "db.old"});
  a.await("volumes:1");
  CHECK(a.inventory.at(0).handed_over.empty());
  CHECK(a.store.find("db.old")->set_aside->original_name == "db");
  CHECK(describe_tree(a.store.data_path("db.old")) == data);
}

// If its card hangs in the commit, the move fails, and the leader must still know the mirror to remove it.
TEST_CASE_FIXTURE(TwoMirrorNodes, "a new mirror is listed before its first pass commits") {
  pass.move = kMove;
  a.local->start_pass(pass);
  a.await("caught-up");
  b.await("mirrors:1");
  CHECK(b.mirrors.at(0).name == "db");
  CHECK_FALSE(b.mirrors.at(0).is_complete);
}

TEST_CASE_FIXTURE(TwoMirrorNodes, "a mirror is made under a freeze, and removed") {
  a.local->start_pass(pass);
  CHECK(a.await("ended:") == " frozen thawed ended:ok");
  b.restart();
  CHECK(b.mirrors.at(0).name == "db");
  CHECK(b.mirrors.at(0).is_complete);
  b.local->change({Change::Kind::kRemove, kMirror});
  b.await("mirrors:0");
  CHECK(layers::count_files(b.volumes.mirrors_path()) == 0);
}

TEST_CASE_FIXTURE(TwoMirrorNodes, "a volume that was handed over can be taken back") {
  pass.move = kMove;
  a.local->start_pass(pass);
  a.local->finish_pass(kMirror);
  a.await("ended:ok");
  a.local->change({Change::Kind::kTakeBack, {}, "db"});
  a.await("volumes:1");
  CHECK(a.inventory.at(0).handed_over.empty());
}

TEST_CASE_FIXTURE(TwoMirrorNodes, "passes that must not succeed") {
  pass.move = kMove;
  std::string expected;
  std::function<void()> interrupt;
  SUBCASE("another node is the source") {
    b.local->accept_passes({{kMirror, NodeId{{0, 3}}}});
    expected = "it does not expect this copy";
  }
  SUBCASE("the volume is new") {
    pass.created_at = WallTime{1};
    expected = "the volume on this node was abandoned, or created again";
  }
  SUBCASE("the volume has options") {
    pass.volume = a.create({"bound", {}, {{"o", "bind"}, {"device", "/x"}, {"type", "none"}}}).name;
    expected = "it has driver options";
  }
  SUBCASE("it is cancelled") {
    interrupt = [&] { a.local->cancel_pass(kMirror); };
    expected = "cancelled";
  }
  SUBCASE("the source loses its right") {
    interrupt = [&] {
      b.local->accept_passes({});
      b.await("mirrors:1");
      a.local->finish_pass(kMirror);
    };
    expected = "the connection was lost";
  }
  SUBCASE("the volume is abandoned meanwhile") {
    interrupt = [&] {
      a.volumes.set_aside("db", "db.abandoned", {.original_name = "db"});
      a.local->finish_pass(kMirror);
    };
    expected = "get db: no such volume";
  }
  a.local->start_pass(pass);
  if (interrupt) {
    a.await("caught-up");
    b.await("mirrors:1");
    interrupt();
  }
  a.await("ended:" + expected);
  CHECK(a.inventory.back().handed_over.empty());
  b.restart();
  CHECK((b.mirrors.empty() || !b.mirrors.at(0).is_complete));
}

}  // namespace es::mirrors
