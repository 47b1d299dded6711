// Segments, frames, the chunk index, delta archives and block archives.

#include <doctest.h>

#include <thread>

#include "core/base/prng.h"
#include "platform/linux/layers/block_archive.h"
#include "platform/linux/layers/block_archive_writer.h"
#include "platform/linux/layers/delta_writer.h"
#include "platform/linux/layers/rebuilt_layer.h"
#include "platform/linux/layers/tar_segmenter.h"
#include "tests/unit/linux_layers/stored_layers.h"
#include "tests/unit/linux_layers/tar_builder.h"
#include "tests/unit/linux_layers/temp_dir.h"

namespace es::layers {
namespace {

// Versions differ in one small file, in the end of a large one, and in all names.
std::string app_layer(int version) {
  const std::string name = "v" + std::to_string(version);
  return TarBuilder()
      .file(name + "/note", std::string(50, 'n') + name)
      .file(name + "/small", incompressible(1, 3'000))
      .hard_link(name + "/link", name + "/small")
      .file(name + "/large", incompressible(2, 20 * kFileChunkBytes) + name)
      .finish();
}

Result<ArchiveContents> read_into(const StoredLayers& node, const std::string& archive) {
  TextSource source(archive);
  return read_whole_or_delta_archive(source, node.store, {});
}

class TransferredLayer final : public RebuiltLayer {
 public:
  TransferredLayer(const LayerStore& from, const std::string& diff_id, const LayerStore& to)
      : RebuiltLayer(to.chunk_index()),
        known_(to.chunk_index()),
        segments_(from.layer_segments(diff_id).value()) {}

  size_t frame_bytes = 0;

 private:
  Result<std::string> frame(uint64_t number, bool may_omit) override {
    ES_TRY(Segment segment, segments_->read(number));
    const std::string omitted = may_omit ? known_->select(chunk_list(segment)) : "";
    const std::string encoded = encode_frame(std::move(segment), omitted);
    frame_bytes += encoded.size();
    return encoded;
  }

  std::shared_ptr<const ChunkIndex> known_;
  std::unique_ptr<SegmentReader> segments_;
};

std::string delta_of(const std::string& archive, const std::string& base_archive) {
  TextSource base_source(base_archive);
  const auto base_layers = summarize_layers(base_source).value();
  DeltaBase base;
  for (const LayerSummary& layer : base_layers) base.add_layer(layer.diff_id, layer.chunk_list);
  TextSource first(archive);
  TextSource second(archive);
  DeltaWriter writer(second, summarize_layers(first).value(), base);
  return read_all(writer, 1 << 24).value();
}

TEST_CASE("a stored layer and its tar archive have the same segments") {
  if (!is_root()) return;
  const auto after_file = [](size_t size) {
    return TarBuilder().file("first", std::string(size, 'x'));
  };
  const struct {
    const char* name;
    std::string tar;
  } cases[] = {
      {"no bytes", ""},
      {"a border inside a chunk", app_layer(1)},
      {"a border at the end of a file", after_file(kSegmentBytes - 512).finish()},
      {"a border at the start of a file",
       after_file(kSegmentBytes - 1024).file("next", std::string(99, 'y')).finish()},
      {"a border at the end", after_file(kSegmentBytes - 1536).finish()},
      {"the last chunk crosses a border", after_file(kSegmentBytes).unfinished()},
      {"bytes after the end", after_file(1).finish() + std::string(2 * kSegmentBytes, 'z')},
      {"a whiteout with content", TarBuilder().file(".wh.gone", std::string(99, 'w')).finish()},
      {"a sparse file", TarBuilder()
                            .pax({{"GNU.sparse.size", "9000"},
                                  {"GNU.sparse.numblocks", "1"},
                                  {"GNU.sparse.map", "4096,512"}})
                            .file("sparse", std::string(512, 's'))
                            .finish()},
  };
  for (const auto& one : cases) {
    CAPTURE(one.name);
    StoredLayers node;
    const auto reader = node.store.layer_segments(node.add(one.tar)).value();
    CHECK(reader->read(UINT64_MAX)->is_last);
    TextSource source(one.tar);
    TarSegmenter segmenter(source);
    std::string rebuilt;
    for (uint64_t number = 0;; ++number) {
      const Segment stored = reader->read(number).value();
      const Segment cut = segmenter.next_segment().value();
      CHECK(chunk_list(stored) == chunk_list(cut));
      REQUIRE((stored.bytes == cut.bytes && stored.is_last == cut.is_last));
      rebuilt += decode_frame(encode_frame(stored), nullptr).value().bytes;
      if (stored.is_last) break;
    }
    CHECK((rebuilt == one.tar));
  }
}

TEST_CASE("a layer is rebuilt from the files of another one, even if those are damaged") {
  if (!is_root()) return;
  StoredLayers sender;
  StoredLayers receiver;
  const std::string tar = app_layer(2);
  const std::string diff_id = sender.add(tar);
  const std::string base = receiver.add(app_layer(1));
  const auto transferred_bytes = [&] {
    TransferredLayer layer(sender.store, diff_id, receiver.store);
    CHECK((read_all(layer, tar.size()).value() == tar));
    return layer.frame_bytes;
  };
  CHECK(transferred_bytes() < 1'000);
  SUBCASE("a block is damaged") { damage(receiver.pack_path(base), 200'000); }
  SUBCASE("the recipe is damaged") { damage(receiver.recipe_path(base), -12); }
  CHECK(transferred_bytes() > kSegmentBytes);
  REQUIRE(receiver.store.keep_only({}, {}).ok());
  CHECK(count_files(receiver.directory.path() + "/recipes") == 0);
}

TEST_CASE("the chunk index reads no content") {
  if (!is_root()) return;
  StoredLayers node;
  std::filesystem::remove(node.pack_path(node.add(app_layer(1))));
  CHECK(node.store.chunk_index()->hashes().size() > 20 * kChunkHashBytes);
}

TEST_CASE(
    "a node sends a file that a later entry has replaced, and nothing from outside the layer") {
  if (!is_root()) return;
  // 1:5 is /dev/zero, which can be read like a disk.
  for (const TarBuilder::Header& replacement :
       {TarBuilder::Header{.name = "file", .type = '3', .device_major = 1, .device_minor = 5},
        {.name = "file", .type = '2', .target = "/etc/passwd"},
        {.name = "file", .type = '6'},
        {.name = "file"}}) {
    CAPTURE(replacement.type);
    StoredLayers node;
    const std::string tar =
        TarBuilder().file("file", std::string(40, 'x')).add(replacement).finish();
    const std::string diff_id = node.add(tar);
    CHECK(node.store.layer_segments(diff_id).value()->read(0)->bytes == tar);
    CHECK(node.archive(diff_id) == tar);
  }
}

// Holds back the end of a layer until three of its segments can be read.
class ObservedSource final : public ByteSource {
 public:
  ObservedSource(const std::string& tar, const LayerStore& store, const NewLayer& files)
      : tar_(tar, 100'000), store_(store), files_(files) {}

  Result<std::string_view> next() override {
    ES_TRY(const std::string_view chunk, tar_.next());
    const Instant deadline = os::steady_now() + seconds(60);
    do {
      read_segment();
    } while (chunk.empty() && count < 3 && os::steady_now() < deadline);
    return chunk;
  }

  std::string bytes;
  uint64_t count = 0;

 private:
  void read_segment() {
    std::this_thread::yield();
    auto recipe = Recipe::open_unfinished(files_.recipe_path, files_.extents);
    if (!recipe.ok()) return;
    const auto segment =
        SegmentReader(std::make_unique<TarSplitReader>(std::move(*recipe), store_.packs_dir()),
                      false)
            .read(count);
    if (segment.ok()) {
      bytes += segment->bytes;
      ++count;
    } else if (segment.error().code != Errc::kUnavailable) {
      FAIL_CHECK(segment.error().message);
    }
  }

  TextSource tar_;
  const LayerStore& store_;
  const NewLayer& files_;
};

TEST_CASE("the segments of an unfinished layer are final as soon as they can be read") {
  if (!is_root()) return;
  const StoredLayers node;
  const auto files = node.store.begin_layer().value();
  const std::string tar = TarBuilder()
                              .file("small", "1")
                              .file("file", incompressible(1, 4 * kSegmentBytes - 9'000))
                              .finish();
  ObservedSource source(tar, node.store, *files);
  REQUIRE(pack_blob(source, node.store, files, {}).ok());
  CHECK(source.count == 3);
  CHECK(tar.starts_with(source.bytes));
}

TEST_CASE("a delta archive has the contents of the whole one, or fails") {
  if (!is_root()) return;
  const std::string shared = TarBuilder().file("shared", incompressible(5, 9'000)).finish();
  const auto archive = [&](int version) {
    return TarBuilder()
        .file("a/layer.tar", shared)
        .file("./b/layer.tar", app_layer(version))
        .symlink("c/layer.tar", "../a/layer.tar")
        .file("manifest.json", "[]")
        .finish();
  };
  const std::string delta = delta_of(archive(2), archive(1));
  CHECK(delta.size() < 2'000);

  StoredLayers node;
  CHECK(read_into(node, delta).error().code == Errc::kNotFound);
  node.add(shared);
  CHECK(read_into(node, delta).error().code == Errc::kNotFound);
  node.add(app_layer(1));
  const ArchiveContents whole = read_into(node, archive(2)).value();
  const ArchiveContents rebuilt = read_into(node, delta).value();
  CHECK(rebuilt.documents == whole.documents);
  CHECK(rebuilt.links == whole.links);
  for (const auto& [path, layer] : whole.layers) {
    CHECK(rebuilt.layers.at(path).diff_id == layer.diff_id);
    CHECK(rebuilt.layers.at(path).blob_digest == layer.blob_digest);
    CHECK(rebuilt.layers.at(path).stats.content_bytes == layer.stats.content_bytes);
  }
  for (const size_t size : {size_t{20}, delta.size() / 2, delta.size() - 5, delta.size() - 1})
    CHECK(read_into(node, delta.substr(0, size)).error().code == Errc::kInvalid);
  CHECK_FALSE(read_into(node, delta + "x").ok());
}

TEST_CASE("a delta may rely on a file that its base has replaced") {
  if (!is_root()) return;
  const auto layer = [](const char* last) {
    return TarBuilder().file("twice", incompressible(1, 99)).file("twice", last).finish();
  };
  StoredLayers node;
  node.add(layer("1"));
  CHECK(read_into(node, delta_of(TarBuilder().file("layer", layer("2")).finish(),
                                 TarBuilder().file("layer", layer("1")).finish()))
            .ok());
}

TEST_CASE("frames that would make no progress, or are not frames, are refused") {
  CHECK(decode_frame(encode_frame({"short", {}, false}), nullptr).error().code == Errc::kInvalid);
  CHECK(decode_frame("", nullptr).error().code == Errc::kInvalid);
  const Segment segment{std::string(64, 'x'), {{0, 64}}, true};
  CHECK(decode_frame(encode_frame(segment, "\xff\xff"), nullptr).error().code == Errc::kNotFound);
}

struct BlocksInMemory final : BlockSource {
  Status fetch(std::vector<Block> blocks) override {
    for (const Block& block : blocks) {
      if (fetched.insert(block.offset).second) fetched_bytes += block.size_bytes;
    }
    return {};
  }
  Result<std::string> read(const Block& block) override {
    const std::string content = bytes.substr(static_cast<size_t>(block.offset), block.size_bytes);
    REQUIRE((fetched.contains(block.offset) && block.matches(content)));
    return content;
  }

  std::string bytes;
  std::set<uint64_t> fetched;
  size_t fetched_bytes = 0;
};

TEST_CASE("a node reads only the blocks that it lacks, and gets the same layer") {
  if (!is_root()) return;
  const struct {
    int stored_version;  // 0: none
    size_t max_bytes;
  } cases[] = {{0, 21 * kFileChunkBytes}, {1, 6'000}, {2, 300}};
  for (const auto& one : cases) {
    CAPTURE(one.stored_version);
    StoredLayers node;
    DeltaBase base;
    if (one.stored_version != 0) {
      const std::string diff_id = node.add(app_layer(one.stored_version));
      base.add_layer(diff_id, node.store.chunk_index()->hashes());
    }
    const std::string tar = TarBuilder().file("layer", app_layer(2)).file("index", "{}").finish();
    TextSource source(tar);
    auto owner = std::make_unique<BlocksInMemory>();
    BlocksInMemory& blocks = *owner;
    const auto root = write_block_archive(source, [&](std::string_view bytes) {
      blocks.bytes += bytes;
      return Status();
    });
    const BlockArchive archive = BlockArchive::open(std::move(owner), root.value()).value();
    REQUIRE(archive.fetch(base).ok());
    CHECK(blocks.fetched_bytes <= one.max_bytes);
    const auto contents = read_into(node, read_all(*archive.delta(base), 1 << 24).value()).value();
    CHECK(contents.documents.at("index") == "{}");
    CHECK(contents.layers.at("layer").diff_id == digest_of(app_layer(2)));
  }
}

TEST_CASE("blocks share a request if that costs few bytes") {
  const struct {
    uint32_t block_count;  // of 10,000 bytes
    uint32_t gap_bytes;
    size_t request_count;
  } cases[] = {{0, 0, 0}, {9, 2'000, 1}, {9, 3'000, 9}, {1000, 3'000, 64}, {1000, 50'000, 900}};
  for (const auto& one : cases) {
    std::vector<Block> blocks;
    for (uint64_t i = 0; i < one.block_count; ++i)
      blocks.push_back({i * (10'000 + one.gap_bytes), 10'000});
    const auto runs = coalesce(blocks);
    CHECK(runs.size() == one.request_count);
    size_t count = 0;
    for (const auto& run : runs) count += run.size();
    CHECK(count == blocks.size());
  }
}

}  // namespace
}  // namespace es::layers
