#include "platform/linux/layers/block_archive.h"

#include <algorithm>
#include <utility>

#include "core/base/big_endian.h"
#include "core/base/text.h"
#include "platform/linux/layers/tar_segmenter.h"

namespace es::layers {

namespace {

constexpr size_t kDiffIdBytes = 7 + 64;
// Their references take 3 MiB.
constexpr size_t kMaxBlocksPerFetch = 1 << 16;

Error invalid_block() {
  return invalid("the images have an invalid block; create the bundle again");
}

// A segment, and the data blocks that a node needs for it.
struct SegmentPlan {
  struct Data {
    Block block;
    size_t first_chunk = 0;
    size_t chunk_count = 0;
  };
  SparseSegment sparse;
  std::vector<Data> needed;
  std::string omitted;  // the chunks of the other blocks, as for encode_frame()
};

Result<SegmentPlan> plan_segment(BlockSource& source, const Block& block,
                                 const KnownChunks& known) {
  ES_TRY(const std::string bytes, source.read(block));
  std::string_view rest = bytes;
  std::vector<SegmentPlan::Data> all;
  size_t total_count = 0;
  for (;;) {
    if (rest.size() < 2 || total_count > kMaxSegmentChunks) return invalid_block();
    const auto count = static_cast<size_t>(read_big_endian(rest.substr(0, 2)));
    rest.remove_prefix(2);
    if (count == 0) break;
    ES_TRY(const Block data, Block::take(rest));
    all.push_back({data, total_count, count});
    total_count += count;
  }
  SegmentPlan plan;
  ES_TRY(plan.sparse, decode_sparse_frame(rest));
  if (plan.sparse.segment.chunks.size() != total_count) return invalid_block();
  plan.omitted.resize(total_count / 8 + 1);
  for (const SegmentPlan::Data& data : all) {
    const size_t end = data.first_chunk + data.chunk_count;
    bool is_known = true;
    for (size_t i = data.first_chunk; is_known && i < end; ++i)
      is_known = known.contains(
          read_big_endian({&plan.sparse.chunk_list[i * kChunkHashBytes], kChunkHashBytes}));
    for (size_t i = data.first_chunk; is_known && i < end; ++i)
      plan.omitted[i / 8] = static_cast<char>(plan.omitted[i / 8] | 1 << i % 8);
    if (!is_known) plan.needed.push_back(data);
  }
  return plan;
}

Status read_needed_chunks(BlockSource& source, SegmentPlan& plan) {
  Segment& segment = plan.sparse.segment;
  for (const SegmentPlan::Data& data : plan.needed) {
    const auto chunks = std::span(segment.chunks).subspan(data.first_chunk, data.chunk_count);
    size_t size_bytes = 0;
    for (const Segment::Chunk& chunk : chunks) size_bytes += chunk.size;
    ES_TRY(const std::string compressed, source.read(data.block));
    ES_TRY(const std::string content, zstd_decompress(compressed, size_bytes));
    if (content.size() != size_bytes) return invalid_block();
    size_t at = 0;
    for (const Segment::Chunk& chunk : chunks)
      at += content.copy(&segment.bytes[chunk.offset], chunk.size, at);
  }
  return {};
}

}  // namespace

Result<BlockArchive> BlockArchive::open(std::unique_ptr<BlockSource> source, const Block& root) {
  ES_CHECK(source->fetch({root}));
  ES_TRY(const std::string compressed, source->read(root));
  ES_TRY(const std::string bytes, zstd_decompress(compressed, kMaxBlockBytes));
  BlockArchive archive;
  archive.source_ = std::move(source);
  for (std::string_view rest = bytes; !rest.empty();) {
    if (archive.records_.size() == ArchiveLimits().max_files)
      return invalid("the archive has too many files");
    const auto size = static_cast<size_t>(read_big_endian(rest.substr(1, 4)));
    if (rest.size() < 5 || size > rest.size() - 5) return invalid_block();
    Record& record = archive.records_.emplace_back();
    record.type = static_cast<DeltaRecord>(rest[0]);
    record.content = rest.substr(5, size);
    rest.remove_prefix(5 + size);
    if (record.type == DeltaRecord::kDocument || record.type == DeltaRecord::kLink) continue;
    std::string_view value = cut_at(record.content, '\0').second;
    if (record.type != DeltaRecord::kLayer ||
        value.size() != 2 * kDiffIdBytes + kBlockReferenceBytes)
      return invalid_block();
    record.diff_id = value.substr(kDiffIdBytes, kDiffIdBytes);
    value.remove_prefix(2 * kDiffIdBytes);
    ES_TRY(record.block, Block::take(value));
    record.content.resize(size - kBlockReferenceBytes);
  }
  return archive;
}

std::vector<std::string_view> BlockArchive::documents() const {
  std::vector<std::string_view> texts;
  for (const Record& record : records_) {
    if (record.type == DeltaRecord::kDocument) texts.push_back(cut_at(record.content, '\0').second);
  }
  return texts;
}

bool BlockArchive::has_new_layers(const DeltaBase& base) const {
  return std::ranges::any_of(records_, [&](const Record& one) { return one.is_new_layer(base); });
}

Result<std::vector<Block>> BlockArchive::segments_of(const Record& layer) const {
  ES_TRY(const std::string references, source_->read(layer.block));
  std::vector<Block> segments;
  for (std::string_view rest = references; !rest.empty();) {
    ES_TRY(segments.emplace_back(), Block::take(rest));
  }
  return segments;
}

Status BlockArchive::fetch_segments(const DeltaBase& base) const {
  std::vector<Block> blocks;
  uint64_t segment_count = 0;
  for (const Record& record : records_) {
    if (!record.is_new_layer(base)) continue;
    blocks.push_back(record.block);
    segment_count += record.block.size_bytes / kBlockReferenceBytes;
  }
  if (segment_count > kMaxArchiveSegments) return invalid_block();
  ES_CHECK(source_->fetch(std::exchange(blocks, {})));
  for (const Record& record : records_) {
    if (!record.is_new_layer(base)) continue;
    ES_TRY(const std::vector<Block> segments, segments_of(record));
    blocks.insert(blocks.end(), segments.begin(), segments.end());
  }
  return source_->fetch(std::move(blocks));
}

Result<std::vector<LayerSummary>> BlockArchive::fetch(const DeltaBase& base) const {
  ES_CHECK(fetch_segments(base));
  std::vector<LayerSummary> added;
  size_t chunk_count = 0;
  std::vector<Block> blocks;
  for (const Record& record : records_) {
    if (!record.is_new_layer(base)) continue;
    added.push_back({{}, record.diff_id, {}});
    ES_TRY(const std::vector<Block> segments, segments_of(record));
    for (const Block& segment : segments) {
      ES_TRY(const SegmentPlan plan, plan_segment(*source_, segment, base));
      chunk_count += plan.sparse.segment.chunks.size();
      if (chunk_count <= ChunkIndex::kMaxChunks) added.back().chunk_list += plan.sparse.chunk_list;
      for (const SegmentPlan::Data& data : plan.needed) blocks.push_back(data.block);
      if (blocks.size() >= kMaxBlocksPerFetch) ES_CHECK(source_->fetch(std::exchange(blocks, {})));
    }
  }
  ES_CHECK(source_->fetch(std::move(blocks)));
  return added;
}

class BlockArchive::Delta final : public ByteSource {
 public:
  Delta(const BlockArchive& archive, const DeltaBase& base)
      : archive_(archive),
        base_(base),
        bytes_(std::string(kDeltaMagic) + delta_record(DeltaRecord::kBase, base.chunk_sources())) {}

  Result<std::string_view> next() override {
    if (returned_bytes_ == bytes_.size()) {
      ES_TRY(bytes_, next_record());
      returned_bytes_ = 0;
    }
    const auto part = std::string_view(bytes_).substr(returned_bytes_, kMaxChunkBytes);
    returned_bytes_ += part.size();
    return part;
  }

 private:
  // Returns an empty string after the last one.
  Result<std::string> next_record() {
    if (next_segment_ < segments_.size()) {
      ES_TRY(SegmentPlan plan, plan_segment(*archive_.source_, segments_[next_segment_++], base_));
      ES_CHECK(read_needed_chunks(*archive_.source_, plan));
      const std::string frame =
          encode_frame(std::move(plan.sparse.segment), plan.omitted, plan.sparse.chunk_list);
      return delta_record(DeltaRecord::kFrame, frame);
    }
    const size_t number = next_record_++;
    if (number > archive_.records_.size()) return std::string();
    if (number == archive_.records_.size()) return delta_record(DeltaRecord::kEnd, {});
    const Record& record = archive_.records_[number];
    if (record.type != DeltaRecord::kLayer) return delta_record(record.type, record.content);
    if (!record.is_new_layer(base_)) return delta_record(DeltaRecord::kStoredLayer, record.content);
    ES_TRY(segments_, archive_.segments_of(record));
    next_segment_ = 0;
    return delta_record(DeltaRecord::kLayer, record.content);
  }

  const BlockArchive& archive_;
  const DeltaBase& base_;
  std::string bytes_;
  size_t returned_bytes_ = 0;  // of `bytes_`
  size_t next_record_ = 0;
  std::vector<Block> segments_;  // of the last new layer
  size_t next_segment_ = 0;
};

std::unique_ptr<ByteSource> BlockArchive::delta(const DeltaBase& base) const {
  return std::make_unique<Delta>(*this, base);
}

class BlockArchive::LayerTar final : public ByteSource {
 public:
  LayerTar(BlockSource& source, std::vector<Block> segments)
      : source_(source), segments_(std::move(segments)) {}

  Result<std::string_view> next() override {
    if (rest_.empty() && next_segment_ < segments_.size()) {
      ES_TRY(SegmentPlan plan, plan_segment(source_, segments_[next_segment_++], DeltaBase()));
      ES_CHECK(read_needed_chunks(source_, plan));
      bytes_ = std::move(plan.sparse.segment.bytes);
      rest_ = bytes_;
    }
    const std::string_view part = rest_.substr(0, kMaxChunkBytes);
    rest_.remove_prefix(part.size());
    return part;
  }

 private:
  BlockSource& source_;
  const std::vector<Block> segments_;
  size_t next_segment_ = 0;
  std::string bytes_;
  std::string_view rest_;  // of `bytes_`
};

// Only the tar archive shows whether a node can read the files of a layer back.
Result<std::vector<LayerSummary>> BlockArchive::summarize() const {
  ES_CHECK(fetch(DeltaBase()));
  std::vector<LayerSummary> summaries;
  for (const Record& record : records_) {
    if (record.type != DeltaRecord::kLayer) continue;
    ES_TRY(std::vector<Block> segments, segments_of(record));
    LayerTar tar(*source_, std::move(segments));
    TarSegmenter segmenter(tar);
    std::string chunks;
    for (bool is_last = false; !is_last;) {
      ES_TRY(const Segment segment, segmenter.next_segment());
      chunks += chunk_list(segment);
      is_last = segment.is_last;
    }
    summaries.push_back({{}, record.diff_id, std::move(chunks)});
  }
  return summaries;
}

}  // namespace es::layers
