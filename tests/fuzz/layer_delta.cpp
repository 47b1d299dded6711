// Frames, delta archives, and tar archives that are cut into segments. For any bytes, each reader
// ends with a result or an error message; segments always add up to their archive.

#include <unistd.h>
#include <zstd.h>

#include "platform/linux/layers/delta_archive.h"
#include "platform/linux/layers/layer_packer.h"
#include "platform/linux/layers/tar_segmenter.h"
#include "tests/fuzz/input.h"
#include "tests/fuzz/scratch_directory.h"
#include "tests/unit/linux_layers/tar_builder.h"

namespace {

using namespace es;
using namespace es::layers;

// Has one layer, whose file has 100 times the letter x.
struct ScratchStore {
  ScratchStore() {
    StringSource tar(
        TarBuilder()
            .add({.name = "file", .uid = geteuid(), .gid = getegid()}, std::string(100, 'x'))
            .finish());
    const auto layer = pack_blob(tar, store, store.begin_layer().value(), {1 << 20, 200, 0});
    ES_ASSERT(store.add_layer(layer.value()).ok());
    index = store.chunk_index();
  }

  fuzz::ScratchDirectory directory;
  LayerStore store = LayerStore::open(directory.path()).value();
  std::shared_ptr<const ChunkIndex> index;
};

void check_frame(std::string_view frame, const ChunkIndex& index) {
  ChunkReader chunks(index);
  const auto segment = decode_frame(frame, &chunks);
  ES_ASSERT(segment.ok() ? segment->bytes.size() <= kMaxSegmentBytes
                         : !segment.error().message.empty());
}

void check_segments(const std::string& tar, const ChunkIndex& index) {
  TextSource source(tar, 700);
  auto segment = TarSegmenter(source).next_segment();
  if (!segment.ok() || !segment->is_last) return;
  const std::string omitted = index.select(chunk_list(*segment));
  ChunkReader chunks(index);
  ES_ASSERT(decode_frame(encode_frame(std::move(*segment), omitted), &chunks)->bytes == tar);
}

void check_archive(const std::string& records, const LayerStore& store) {
  TextSource source(std::string(kDeltaMagic) + records, 11);
  ArchiveLimits limits;
  limits.layer = {1 << 20, 200, 0};
  limits.max_files = 64;
  const auto contents = read_whole_or_delta_archive(source, store, limits);
  ES_ASSERT(contents.ok() || !contents.error().message.empty());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static const ScratchStore scratch;
  const std::string bytes(fuzz::Input(data, size).view());
  check_frame(bytes, *scratch.index);
  // Also as the content of a frame, which changes to compressed data rarely reach.
  std::string frame(ZSTD_compressBound(size), '\0');
  frame.resize(ZSTD_compress(frame.data(), frame.size(), data, size, 1));
  check_frame(frame, *scratch.index);
  check_segments(bytes, *scratch.index);
  check_archive(bytes, scratch.store);
  return 0;
}
