#include "platform/linux/layers/block_archive_writer.h"

#include <map>

#include "core/base/big_endian.h"
#include "platform/linux/layers/block_archive.h"
#include "platform/linux/layers/rooted_dir.h"
#include "platform/linux/layers/tar_segmenter.h"

namespace es::layers {

namespace {

// Small chunks share a block up to this size. Each would compress badly by itself, but a node that
// lacks one fetches them all. Readers do not depend on the value.
constexpr size_t kGroupedChunkBytes = 32 << 10;

// Writes all blocks of one level of the tree together, so that a reader gets them in one request.
class BlockArchiveWriter {
 public:
  explicit BlockArchiveWriter(const std::function<Status(std::string_view)>& write)
      : write_(write) {}

  Status add_entry(TarReader& tar, const TarEntry& entry);
  Result<Block> finish();

 private:
  struct Layer {
    std::string record;                 // without the reference to its block
    std::vector<std::string> segments;  // their blocks
    std::string references;             // to those
  };

  Result<Block> put(std::string_view bytes);
  Result<std::string> put_chunks(Segment segment);
  Status add_layer(const std::string& path, ByteSource& blob);

  const std::function<Status(std::string_view)>& write_;
  uint64_t size_bytes_ = 0;
  std::map<crypto::Digest, uint64_t> offsets_;  // equal blocks are written once
  std::vector<Layer> layers_;
  size_t segment_count_ = 0;
  std::string records_;
};

Result<Block> BlockArchiveWriter::put(std::string_view bytes) {
  const auto [known, is_new] = offsets_.emplace(crypto::sha256(bytes), size_bytes_);
  if (is_new) {
    ES_CHECK(write_(bytes));
    size_bytes_ += bytes.size();
  }
  return Block{known->second, static_cast<uint32_t>(bytes.size()), known->first};
}

// Returns the block of the segment.
Result<std::string> BlockArchiveWriter::put_chunks(Segment segment) {
  const std::vector<Segment::Chunk>& chunks = segment.chunks;
  std::string block;
  for (size_t next = 0; next < chunks.size();) {
    const size_t first = next;
    std::string content;
    do {
      content.append(segment.bytes, chunks[next].offset, chunks[next].size);
    } while (++next < chunks.size() && content.size() + chunks[next].size <= kGroupedChunkBytes);
    ES_TRY(const Block data, put(zstd_compress(content)));
    append_big_endian(next - first, 2, block);
    block += data.reference();
  }
  append_big_endian(0, 2, block);
  const std::string all(chunks.size() / 8 + 1, '\xff');
  return block + encode_frame(std::move(segment), all);
}

Status BlockArchiveWriter::add_layer(const std::string& path, ByteSource& blob) {
  HashedSource packed(blob);
  Decompressor decompressor(packed);
  HashedSource tar(decompressor);
  TarSegmenter segmenter(tar);
  Layer& layer = layers_.emplace_back();
  for (bool is_last = false; !is_last;) {
    ES_TRY(Segment segment, segmenter.next_segment());
    if (tar.bytes() > LayerLimits().max_bytes) return over_limit("a layer is larger than 8 GiB");
    if (++segment_count_ > kMaxArchiveSegments)
      return over_limit("the layers have more than 64 GiB; make several archives");
    is_last = segment.is_last;
    ES_TRY(layer.segments.emplace_back(), put_chunks(std::move(segment)));
  }
  layer.record = path + packed.digest() + tar.digest();
  return {};
}

Status BlockArchiveWriter::add_entry(TarReader& tar, const TarEntry& entry) {
  const ArchiveLimits limits;
  if (layers_.size() >= limits.max_files || records_.size() > limits.max_documents_bytes)
    return over_limit("the archive has too many files");
  ES_TRY(std::string path, RootedDir::clean(entry.path));
  path += '\0';
  if (is_link(entry)) {
    ES_TRY(const std::string target, linked_path(entry));
    records_ += delta_record(DeltaRecord::kLink, path + target);
  }
  if (entry.kind != TarEntry::Kind::kFile) return {};
  ArchiveFile file(tar);
  ES_TRY(const ArchiveFile::Type type, file.type());
  if (type == ArchiveFile::Type::kLayer) return add_layer(path, file);
  if (type != ArchiveFile::Type::kDocument) return {};
  if (entry.size > limits.max_document_bytes)
    return over_limit("a JSON document in the archive is larger than 4 MiB");
  ES_TRY(const std::string text, read_all(file, limits.max_document_bytes));
  records_ += delta_record(DeltaRecord::kDocument, path + text);
  return {};
}

Result<Block> BlockArchiveWriter::finish() {
  for (Layer& layer : layers_) {
    for (const std::string& segment : layer.segments) {
      ES_TRY(const Block block, put(segment));
      layer.references += block.reference();
    }
  }
  for (const Layer& layer : layers_) {
    ES_TRY(const Block block, put(layer.references));
    records_ += delta_record(DeltaRecord::kLayer, layer.record + block.reference());
  }
  return put(zstd_compress(records_));
}

}  // namespace

Result<Block> write_block_archive(ByteSource& archive,
                                  const std::function<Status(std::string_view)>& write) {
  Decompressor plain(archive);
  TarReader tar(plain);
  BlockArchiveWriter writer(write);
  for (TarEntry entry;;) {
    ES_TRY(const bool has_entry, tar.next(entry));
    if (!has_entry) break;
    ES_CHECK(writer.add_entry(tar, entry));
  }
  ES_CHECK(skip_all(plain));
  return writer.finish();
}

}  // namespace es::layers
