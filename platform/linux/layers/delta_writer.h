#pragma once
// Converts an image archive into a delta archive (delta_archive.h). That takes two passes: the diff
// ID of a layer, which decides whether it is sent, is known only at its end.

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "platform/linux/layers/archive_file.h"
#include "platform/linux/layers/decompressor.h"
#include "platform/linux/layers/delta_archive.h"
#include "platform/linux/layers/segment.h"

namespace es::layers {

struct LayerSummary {
  std::string blob_digest;
  std::string diff_id;
  std::string chunk_list;  // of all segments; empty if a node cannot read its files back
};

// The first pass: returns the layers in the order of the archive, and reads it to its end. Errors:
// kInvalid, kLimit; those of the source.
Result<std::vector<LayerSummary>> summarize_layers(ByteSource& archive);

// What the receiver of a delta archive has.
class DeltaBase final : public KnownChunks {
 public:
  // Ignores the chunks if a ChunkIndex could not hold them with the earlier ones.
  void add_layer(const std::string& diff_id, std::string_view chunk_list);

  bool contains(uint64_t hash) const override { return chunks_.contains(hash); }
  bool has_layer(const std::string& diff_id) const { return layers_.contains(diff_id); }
  // The diff IDs of the layers with chunks, without separators.
  const std::string& chunk_sources() const { return chunk_sources_; }

 private:
  std::set<std::string> layers_;
  std::set<uint64_t> chunks_;
  size_t chunk_count_ = 0;  // with duplicates
  std::string chunk_sources_;
};

// Returns a record of a delta archive.
std::string delta_record(DeltaRecord type, std::string_view content);

// The second pass.
class DeltaWriter final : public ByteSource {
 public:
  // `layers`: from the first pass over the same archive. `archive` and `base` must outlive this.
  DeltaWriter(ByteSource& archive, std::vector<LayerSummary> layers, const DeltaBase& base);
  ~DeltaWriter() override;

  // Errors: kInvalid, kLimit; those of the source.
  Result<std::string_view> next() override;

 private:
  struct OpenLayer;
  Status add_entry();
  Status add_frame();

  Decompressor plain_;
  TarReader tar_{plain_};
  std::vector<LayerSummary> layers_;
  size_t next_layer_ = 0;
  const DeltaBase& base_;
  std::unique_ptr<OpenLayer> layer_;  // whose frames are next
  std::string records_;
  size_t returned_bytes_ = 0;  // of `records_`
  bool has_ended_ = false;
};

}  // namespace es::layers
