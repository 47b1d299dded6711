#include "platform/linux/layers/delta_writer.h"

#include "core/base/big_endian.h"
#include "platform/linux/layers/rooted_dir.h"
#include "platform/linux/layers/tar_segmenter.h"

namespace es::layers {

namespace {

Result<LayerSummary> summarize_layer(ByteSource& blob) {
  HashedSource packed(blob);
  Decompressor decompressor(packed);
  HashedSource tar(decompressor);
  TarSegmenter segmenter(tar);
  std::string chunks;
  for (bool is_last = false; !is_last;) {
    ES_TRY(const Segment segment, segmenter.next_segment());
    if (tar.bytes() > LayerLimits().max_bytes) return over_limit("a layer is larger than 8 GiB");
    chunks += chunk_list(segment);
    is_last = segment.is_last;
  }
  return LayerSummary{packed.digest(), tar.digest(), std::move(chunks)};
}

}  // namespace

Result<std::vector<LayerSummary>> summarize_layers(ByteSource& archive) {
  Decompressor plain(archive);
  TarReader tar(plain);
  std::vector<LayerSummary> layers;
  for (TarEntry entry;;) {
    ES_TRY(const bool has_entry, tar.next(entry));
    if (!has_entry) break;
    if (entry.kind != TarEntry::Kind::kFile) continue;
    ArchiveFile file(tar);
    ES_TRY(const ArchiveFile::Type type, file.type());
    if (type == ArchiveFile::Type::kDocument && entry.size > ArchiveLimits().max_document_bytes)
      return over_limit("a JSON document in the archive is larger than 4 MiB");
    if (type != ArchiveFile::Type::kLayer) continue;
    if (layers.size() == ArchiveLimits().max_files)
      return over_limit("the archive has too many files");
    ES_TRY(layers.emplace_back(), summarize_layer(file));
  }
  ES_CHECK(skip_all(plain));
  return layers;
}

void DeltaBase::add_layer(const std::string& diff_id, std::string_view list) {
  const bool is_new = layers_.insert(diff_id).second;
  const size_t count = list.size() / kChunkHashBytes;
  if (!is_new || count == 0 || chunk_count_ + count > ChunkIndex::kMaxChunks) return;
  chunk_count_ += count;
  chunk_sources_ += diff_id;
  for (size_t i = 0; i < count; ++i)
    chunks_.insert(read_big_endian(list.substr(i * kChunkHashBytes, kChunkHashBytes)));
}

std::string delta_record(DeltaRecord type, std::string_view content) {
  std::string record(1, static_cast<char>(type));
  append_big_endian(content.size(), 4, record);
  record += content;
  return record;
}

struct DeltaWriter::OpenLayer {
  explicit OpenLayer(TarReader& archive) : file(archive) {}

  ArchiveFile file;
  Decompressor tar{file};
  TarSegmenter segmenter{tar};
};

DeltaWriter::DeltaWriter(ByteSource& archive, std::vector<LayerSummary> layers,
                         const DeltaBase& base)
    : plain_(archive), layers_(std::move(layers)), base_(base), records_(kDeltaMagic) {
  records_ += delta_record(DeltaRecord::kBase, base.chunk_sources());
}

DeltaWriter::~DeltaWriter() = default;

Status DeltaWriter::add_entry() {
  TarEntry entry;
  ES_TRY(const bool has_entry, tar_.next(entry));
  if (!has_entry) {
    has_ended_ = true;
    records_ += delta_record(DeltaRecord::kEnd, {});
    return skip_all(plain_);
  }
  ES_TRY(std::string path, RootedDir::clean(entry.path));
  path += '\0';
  if (is_link(entry)) {
    ES_TRY(const std::string target, linked_path(entry));
    records_ += delta_record(DeltaRecord::kLink, path + target);
  }
  if (entry.kind != TarEntry::Kind::kFile) return {};
  auto opened = std::make_unique<OpenLayer>(tar_);
  ES_TRY(const ArchiveFile::Type type, opened->file.type());
  if (type == ArchiveFile::Type::kDocument) {
    ES_TRY(const std::string text, read_all(opened->file, ArchiveLimits().max_document_bytes));
    records_ += delta_record(DeltaRecord::kDocument, path + text);
  } else if (type == ArchiveFile::Type::kLayer) {
    if (next_layer_ == layers_.size()) return invalid("the archive changed while it was read");
    const LayerSummary& layer = layers_[next_layer_++];
    if (!base_.has_layer(layer.diff_id)) layer_ = std::move(opened);
    records_ += delta_record(layer_ ? DeltaRecord::kLayer : DeltaRecord::kStoredLayer,
                             path + layer.blob_digest + layer.diff_id);
  }
  return {};
}

Status DeltaWriter::add_frame() {
  ES_TRY(Segment segment, layer_->segmenter.next_segment());
  if (segment.is_last) layer_.reset();
  const std::string omitted = base_.select(chunk_list(segment));
  records_ += delta_record(DeltaRecord::kFrame, encode_frame(std::move(segment), omitted));
  return {};
}

Result<std::string_view> DeltaWriter::next() {
  while (returned_bytes_ == records_.size() && !has_ended_) {
    records_.clear();
    returned_bytes_ = 0;
    ES_CHECK(layer_ ? add_frame() : add_entry());
  }
  const auto part = std::string_view(records_).substr(returned_bytes_, kMaxChunkBytes);
  returned_bytes_ += part.size();
  return part;
}

}  // namespace es::layers
