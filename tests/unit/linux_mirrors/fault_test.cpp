// Passes that are cut off, crashes while a journal is applied, and hostile peers.

#include "core/wire/codec.h"
#include "platform/linux/mirrors/hello.h"
#include "platform/linux/mirrors/tree_writer.h"
#include "platform/linux/os/file.h"
#include "tests/unit/linux_mirrors/trees.h"

namespace es::mirrors {

namespace {

// Returns the records of one round.
std::vector<Record> changes_of(MirroredTree& tree) {
  std::vector<Record> records;
  const layers::RootedDir root = layers::RootedDir::open(tree.source).value();
  const auto collect = [&](Record record) {
    records.push_back(std::move(record));
    return Status();
  };
  TreeDiffer differ(root, tree.index, collect, tree.cancellation);
  differ.renames_directories = true;
  REQUIRE(differ.run(true).ok());
  return records;
}

std::string greeting(const MirroredTree& tree) {
  return frame({.kind = Record::kHello,
                .data = wire::encode(Hello{{{tree.id, tree.origin, tree.index.key}}})});
}

// Runs `reader` on a socket that delivers `bytes`, and then ends.
template <class Reader>
auto fed_with(const std::string& bytes, Reader reader) {
  SocketPair sockets;
  std::thread peer([&] {
    send(sockets.far.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    shutdown(sockets.far.get(), SHUT_WR);
    for (char ignored[4096]; read(sockets.far.get(), ignored, sizeof ignored) > 0;) {
    }
  });
  auto result = reader(sockets.near.get());
  sockets.near = {};
  peer.join();
  return result;
}

bool is_received(const MirroredTree& tree, const std::string& bytes) {
  return fed_with(bytes, [&](int socket) { return tree.receive(socket).ok(); });
}

// Sets up the disk as a power cut after so many changes of a journal leaves it.
void crash_in_replay(const MirroredTree& tree, const std::vector<Record>& records, size_t applied) {
  const layers::RootedDir root = layers::RootedDir::open(tree.mirror.data_path()).value();
  TreeWriter writer(root);
  std::vector<std::string> files(1);
  for (size_t i = 0; i < records.size(); ++i) {
    if (records[i].kind != Record::kBarrier) {
      files.back() += frame(records[i]);
      if (i < applied) REQUIRE(writer.apply(records[i]).ok());
    } else {
      if (i < applied) files.back().clear();
      files.emplace_back();
    }
  }
  std::filesystem::create_directory(tree.group.pending_path());
  for (size_t i = 0; i < files.size(); ++i) {
    if (!files[i].empty())
      write_at(tree.group.pending_path() + "/" + std::to_string(i + 1), 0, files[i]);
  }
  REQUIRE(tree.group.commit({MirrorState{tree.origin, "next"}}).ok());
}

}  // namespace

TEST_CASE("a pass that is cut off anywhere leaves the previous copy") {
  Prng random(7);
  MirroredTree tree;
  mutate(tree.source, random, 30);
  REQUIRE(tree.pass() == "ok");
  const std::string previous = tree.copy();
  mutate(tree.source, random, 15);
  std::string bytes = greeting(tree);
  std::vector<Record> records = changes_of(tree);
  records.push_back({.kind = Record::kCommit});
  for (const Record& record : records) {
    const std::string framed = frame(record);
    for (const size_t part : {size_t{0}, size_t{2}, framed.size() - 1})
      REQUIRE(!is_received(tree, bytes + framed.substr(0, part)));
    REQUIRE(tree.copy() == previous);
    REQUIRE(tree.is_complete());
    bytes += framed;
  }
  REQUIRE(is_received(tree, bytes));
  CHECK(tree.copy() == tree.original());
}

TEST_CASE("slow: a journal that renames directories is completed after a crash at any rename") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    for (size_t applied = 0, count = 0; applied <= count; ++applied) {
      CAPTURE(seed);
      CAPTURE(applied);
      Prng random(seed);
      MirroredTree tree;
      for (const char* name : {"a/a/a", "a/b", "b/a", "c"})
        tree.directory.make(std::string("source/") + name);
      mutate(tree.source, random, 15);
      REQUIRE(tree.pass() == "ok");
      shuffle_directories(tree.source, random);
      const std::vector<Record> records = changes_of(tree);
      count = static_cast<size_t>(std::ranges::count(records, Record::kRename, &Record::kind));
      crash_in_replay(tree, records, applied);
      REQUIRE(tree.group.recover(tree.cancellation).ok());
      REQUIRE(tree.copy() == tree.original());
    }
  }
}

TEST_CASE("slow: a journal is completed after a crash at any of its changes") {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    for (size_t applied = 0, count = 1; applied <= count; ++applied) {
      CAPTURE(seed);
      CAPTURE(applied);
      Prng random(seed);
      MirroredTree tree;
      mutate(tree.source, random, 40);
      REQUIRE(tree.pass() == "ok");
      std::vector<Record> records;
      for (int round = 0; round < 2; ++round) {
        mutate(tree.source, random, 12);
        for (Record& record : changes_of(tree)) records.push_back(std::move(record));
        records.push_back({.kind = Record::kBarrier});
      }
      count = records.size();
      crash_in_replay(tree, records, std::min(applied, count));
      REQUIRE(tree.state().generation == "next");
      REQUIRE(tree.group.recover(tree.cancellation).ok());
      REQUIRE(tree.copy() == tree.original());
      REQUIRE(tree.state().generation == "next");
    }
  }
}

TEST_CASE("a hostile sender reaches nothing outside the mirror") {
  using R = Record;
  const layers::TempDir outside;
  write_at(outside.path() + "/file", 0, "safe");
  const std::string before = describe_tree(outside.path());
  const R to_directory{R::kCreate, "d", outside.path(), S_IFLNK};
  const R to_file{R::kCreate, "f", outside.path() + "/file", S_IFLNK};
  const R file{R::kCreate, "x", "", S_IFREG};
  const struct {
    const char* name;
    std::vector<R> records;
    bool is_valid = false;
  } cases[] = {
      {"absolute path", {{R::kRemove, outside.path()}}},
      {"dots", {{R::kRemove, "../mirror"}}},
      {"the root", {{R::kRemove, ""}}},
      {"create through a link", {to_directory, {R::kCreate, "d/new", "", S_IFREG}}},
      {"remove through a link", {to_directory, {R::kRemove, "d/file"}}},
      {"write to a link", {to_file, {R::kWrite, "f", "", 0, 0, 1, "x"}}},
      {"resize a link", {to_file, {R::kResize, "f"}}},
      {"hard link through a link", {to_directory, {R::kCreate, "h", "d/file", kHardLink}}},
      {"rename from outside", {to_directory, {R::kRename, "h", "d/file"}}},
      {"rename to outside", {to_directory, file, {R::kRename, "d/new", "x"}}},
      {"write to a pipe", {{R::kCreate, "p", "", S_IFIFO}, {R::kWrite, "p", "", 0, 0, 1, "x"}}},
      {"no zstd", {file, {R::kWrite, "x", "", 0, 0, 100, "x"}}},
      {"huge write", {file, {R::kWrite, "x", "", 0, 0, uint64_t{1} << 40, "x"}}},
      {"huge offset", {file, {R::kWrite, "x", "", 0, UINT64_MAX, 1, "x"}}},
      {"unknown volume", {{.kind = R::kRemove, .path = "x", .volume = 1}}},
      {"unknown kind", {{99, "x"}}},
      {"attributes of a link",
       {to_file,
        {.kind = R::kSetAttributes, .path = "f", .attributes = {0777, getuid(), getgid()}}},
       true},
  };
  for (const auto& one : cases) {
    for (const bool has_journal : {false, true}) {
      INFO(std::string(one.name), has_journal ? ", by the journal" : "");
      MirroredTree tree;
      if (has_journal) REQUIRE(tree.pass() == "ok");
      std::string bytes = greeting(tree);
      for (const R& record : one.records) bytes += frame(record);
      CHECK(is_received(tree, bytes + frame({R::kCommit})) == one.is_valid);
      CHECK(describe_tree(outside.path()) == before);
      // The mirror is not stuck.
      REQUIRE(tree.pass() == "ok");
      CHECK(tree.copy() == tree.original());
    }
  }
}

TEST_CASE("a hostile receiver gets an error, and cannot put control characters into it") {
  using R = Record;
  const std::string hello = frame({R::kHello});
  const std::string hash(sizeof(crypto::KeyedHash), 'h');
  const std::pair<std::string, const char*> cases[] = {
      {"", "the connection was lost"},
      {"\xff\xff\xff\xff", "invalid length"},
      {frame({R::kDone}), "malformed reply"},
      {hello + frame({.kind = R::kIndexEntry, .path = "../x", .data = hash}), "malformed reply"},
      {hello + frame({.kind = R::kIndexEntry, .path = "x"}), "malformed reply"},
      {hello + frame({.kind = R::kIndexBlocks, .data = std::string(20, 'x')}), "malformed reply"},
      {frame({.kind = R::kError, .data = "a\x1b[2J"}), "on the receiving node, a?[2J"},
  };
  for (const auto& [bytes, expected] : cases) {
    MirroredTree tree;
    const Result<SentPass> sent = fed_with(bytes, [&](int socket) { return tree.send(socket); });
    REQUIRE(!sent.ok());
    CAPTURE(sent.error().message);
    CHECK(sent.error().message.find(expected) != std::string::npos);
  }
}

}  // namespace es::mirrors
