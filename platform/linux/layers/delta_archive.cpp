#include "platform/linux/layers/delta_archive.h"

#include "core/base/big_endian.h"
#include "core/base/text.h"
#include "core/model/image_reference.h"
#include "platform/linux/layers/layer_conversion.h"
#include "platform/linux/layers/layer_packer.h"
#include "platform/linux/layers/rebuilt_layer.h"
#include "platform/linux/layers/rooted_dir.h"

namespace es::layers {

namespace {

constexpr size_t kDigestTextBytes = 7 + 64;

Error damaged_delta() { return invalid("the delta archive is damaged or incomplete"); }

// Reads records, or passes on its input if that is not a delta archive.
class RecordSource final : public ByteSource {
 public:
  struct Record {
    DeltaRecord type;
    std::string content;
  };

  explicit RecordSource(ByteSource& from) : from_(&from) {}

  // Consumes the magic if it is there.
  Result<bool> is_delta() {
    ES_TRY(start_, take(kDeltaMagic.size()));
    if (start_ != kDeltaMagic) return false;
    start_.clear();
    return true;
  }

  Result<Record> next_record(size_t max_bytes) {
    ES_TRY(const std::string head, take(5));
    if (head.size() < 5) return damaged_delta();
    const auto size = static_cast<size_t>(read_big_endian(std::string_view(head).substr(1)));
    if (size > max_bytes) return damaged_delta();
    ES_TRY(std::string content, take(size));
    if (content.size() < size) return damaged_delta();
    return Record{static_cast<DeltaRecord>(head[0]), std::move(content)};
  }

  Result<std::string_view> next() override {
    if (!std::exchange(has_returned_start_, true) && !start_.empty())
      return std::string_view(start_);
    return rest_.empty() ? from_->next() : std::exchange(rest_, {});
  }

 private:
  // Returns fewer bytes at the end.
  Result<std::string> take(size_t size) {
    std::string bytes;
    bytes.reserve(size);
    while (bytes.size() < size) {
      if (rest_.empty()) {
        ES_TRY(rest_, from_->next());
        if (rest_.empty()) break;
      }
      const std::string_view part = rest_.substr(0, size - bytes.size());
      bytes += part;
      rest_.remove_prefix(part.size());
    }
    return bytes;
  }

  ByteSource* from_;
  std::string start_;
  bool has_returned_start_ = false;
  std::string_view rest_;  // of the last bytes from `from_`
};

class DeltaLayer final : public RebuiltLayer {
 public:
  DeltaLayer(RecordSource& records, std::shared_ptr<const ChunkIndex> index)
      : RebuiltLayer(std::move(index)), records_(&records) {}

 private:
  Result<std::string> frame(uint64_t /*number*/, bool may_omit) override {
    if (!may_omit)
      return not_found("a file that it omits is not on this node, or has changed on the disk");
    ES_TRY(RecordSource::Record record, records_->next_record(kMaxFrameBytes));
    if (record.type != DeltaRecord::kFrame) return damaged_delta();
    return std::move(record.content);
  }

  RecordSource* records_;
};

class DeltaReader {
 public:
  DeltaReader(RecordSource& records, const LayerStore& store, const ArchiveLimits& limits)
      : records_(records), store_(store), limits_(limits) {}

  Result<ArchiveContents> run();

 private:
  Status add(DeltaRecord type, const std::string& path, std::string_view value);
  Result<PackedLayer> stored_layer(const std::string& diff_id) const;
  Result<PackedLayer> rebuild_layer(const std::string& diff_id);

  RecordSource& records_;
  const LayerStore& store_;
  const ArchiveLimits& limits_;
  std::vector<std::string> base_;
  std::shared_ptr<const ChunkIndex> index_;
  ArchiveContents contents_;
};

Result<PackedLayer> DeltaReader::stored_layer(const std::string& diff_id) const {
  const auto summary = store_.layer_summary(diff_id);
  if (!summary.ok() || store_.damaged_layers().contains(diff_id))
    return not_found("this node does not have the layer " + diff_id.substr(7, 12));
  PackedLayer layer;
  layer.diff_id = diff_id;
  layer.stats.content_bytes = summary->content_bytes;
  return layer;
}

Result<PackedLayer> DeltaReader::rebuild_layer(const std::string& diff_id) {
  if (!index_ && !base_.empty()) {
    // Only packs are in the index, and a bundle may follow its board's upgrade at once.
    for (const std::string& one : base_) {
      const Status packed = pack_object_layer(store_, one, limits_.layer, os::Cancellation());
      if (!packed.ok() && packed.error().code != Errc::kCorrupt) return packed.error();
    }
    index_ = store_.chunk_index(base_);
  }
  ES_TRY(auto files, store_.begin_layer());
  DeltaLayer tar(records_, index_);
  ES_TRY(PackedLayer layer, pack_blob(tar, store_, std::move(files), limits_.layer));
  if (layer.diff_id == diff_id) return layer;
  return not_found("with the files on this node, the layer does not match its digest");
}

Status DeltaReader::add(DeltaRecord type, const std::string& path, std::string_view value) {
  if (contents_.documents.size() + contents_.layers.size() + contents_.links.size() >=
      limits_.max_files)
    return over_limit("the archive has too many files");
  if (type == DeltaRecord::kLink) {
    ES_TRY(contents_.links[path], RootedDir::clean(value));
    return {};
  }
  if (contents_.documents.contains(path) || contents_.layers.contains(path))
    return invalid("is listed twice in the archive");
  if (type == DeltaRecord::kDocument) {
    contents_.documents_bytes += value.size();
    if (value.size() > limits_.max_document_bytes ||
        contents_.documents_bytes > limits_.max_documents_bytes)
      return over_limit("too many bytes of JSON");
    contents_.documents[path] = value;
    return {};
  }
  const std::string_view blob_digest = value.substr(0, kDigestTextBytes);
  const std::string diff_id(value.substr(blob_digest.size()));
  const bool is_stored = type == DeltaRecord::kStoredLayer;
  if ((!is_stored && type != DeltaRecord::kLayer) || !is_digest(diff_id)) return damaged_delta();
  ES_TRY(PackedLayer layer, is_stored ? stored_layer(diff_id) : rebuild_layer(diff_id));
  layer.blob_digest = blob_digest;
  contents_.layers[path] = std::move(layer);
  return {};
}

Result<ArchiveContents> DeltaReader::run() {
  const size_t max_bytes = RootedDir::kMaxPathBytes + 1 + limits_.max_document_bytes;
  for (bool is_first = true;; is_first = false) {
    ES_TRY(const RecordSource::Record record, records_.next_record(max_bytes));
    if (record.type == DeltaRecord::kEnd) break;
    if (record.type == DeltaRecord::kBase && is_first) {
      for (size_t at = 0; at < record.content.size(); at += kDigestTextBytes)
        base_.push_back(record.content.substr(at, kDigestTextBytes));
      continue;
    }
    const auto [name, value] = cut_at(record.content, '\0');
    ES_TRY(const std::string path, RootedDir::clean(name));
    if (const Status added = add(record.type, path, value); !added.ok())
      return prefixed("image archive, " + path.substr(0, 200) + ": ", added.error());
  }
  // The sender may still fail, if it verifies what it has read.
  ES_TRY(const std::string_view rest, records_.next());
  if (!rest.empty()) return damaged_delta();
  return std::move(contents_);
}

}  // namespace

Result<ArchiveContents> read_whole_or_delta_archive(ByteSource& archive, const LayerStore& store,
                                                    const ArchiveLimits& limits) {
  RecordSource records(archive);
  ES_TRY(const bool is_delta, records.is_delta());
  if (!is_delta) return read_archive(records, store, limits);
  return DeltaReader(records, store, limits).run();
}

}  // namespace es::layers
