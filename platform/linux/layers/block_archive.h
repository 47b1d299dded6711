#pragma once
// BlockArchive: an image archive as a hash tree of blocks, of which a node reads only those that it
// needs (docs/internals/formats/block-archive.md). Errors of all functions: kInvalid; those of the
// source.

#include <memory>
#include <string>
#include <vector>

#include "platform/linux/layers/block.h"
#include "platform/linux/layers/delta_writer.h"

namespace es::layers {

// Of all layers together. A reader holds a reference to each.
constexpr size_t kMaxArchiveSegments = 1 << 16;

class BlockArchive {
 public:
  // Fetches and reads the root block.
  static Result<BlockArchive> open(std::unique_ptr<BlockSource> source, const Block& root);

  // The texts of the JSON documents, valid as long as this object.
  std::vector<std::string_view> documents() const;
  bool has_new_layers(const DeltaBase& base) const;

  // Fetches all that a node with `base` lacks. Returns the new layers, without their blobs'
  // digests, and with no more chunks than an index holds.
  Result<std::vector<LayerSummary>> fetch(const DeltaBase& base) const;
  // Returns the delta archive for that node. This object and `base` must outlive it. Pre: fetch()
  // has succeeded with this base, or with a part of it.
  std::unique_ptr<ByteSource> delta(const DeltaBase& base) const;
  // Fetches and reads all layers. Returns them as summarize_layers() does, but without their blobs'
  // digests.
  Result<std::vector<LayerSummary>> summarize() const;

 private:
  class Delta;
  class LayerTar;
  struct Record {
    DeltaRecord type = DeltaRecord::kDocument;
    std::string content;  // as in a delta archive
    std::string diff_id;  // of a layer
    Block block;          // of a layer

    bool is_new_layer(const DeltaBase& base) const {
      return type == DeltaRecord::kLayer && !base.has_layer(diff_id);
    }
  };

  Result<std::vector<Block>> segments_of(const Record& layer) const;
  Status fetch_segments(const DeltaBase& base) const;

  std::unique_ptr<BlockSource> source_;
  std::vector<Record> records_;
};

}  // namespace es::layers
