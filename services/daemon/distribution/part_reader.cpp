#include "services/daemon/distribution/part_reader.h"

#include <algorithm>

#include "services/shared/images/image_source.h"

namespace es::daemon::distribution {

namespace {

std::string chunk_of(std::string_view document, uint64_t offset) {
  const auto start = static_cast<size_t>(std::min<uint64_t>(offset, document.size()));
  return std::string(document.substr(start, wire::kBlobChunkBytes));
}

}  // namespace

void PartReader::put_arrival(const void* owner, Arrival arrival) {
  const std::lock_guard lock(mutex_);
  arrivals_[owner] = std::move(arrival);
}

void PartReader::remove_arrival(const void* owner) {
  const std::lock_guard lock(mutex_);
  arrivals_.erase(owner);
}

// Looks at the arrivals first: a blob leaves them only after it has entered the store.
Result<std::string> PartReader::read(const PartKey& key) {
  Arrival source{key.digest};
  {
    const std::lock_guard lock(mutex_);
    for (const auto& [owner, one] : arrivals_) {
      if (one.digest != key.digest) continue;
      if (one.document.empty())
        source = one;
      else if (key.part == wire::BlobPart::kChunk)
        return chunk_of(one.document, key.position);
    }
  }
  switch (key.part) {
    case wire::BlobPart::kChunk: {
      ES_TRY(const std::string document, store_.blob(key.digest, images::kMaxDocumentBytes));
      return chunk_of(document, key.position);
    }
    case wire::BlobPart::kPresence:
      if (source.recipe_path.empty()) ES_CHECK(store_.layer_summary(key.digest));
      return std::string();
    case wire::BlobPart::kChunkList:
    case wire::BlobPart::kFrame:
      return read_segment(key, source);
  }
  return not_found("this version does not know that part");
}

Result<std::string> PartReader::read_segment(const PartKey& key, const Arrival& source) {
  OpenLayer layer{source};
  const auto open = std::ranges::find_if(open_, [&](const OpenLayer& one) {
    return one.source.digest == source.digest && one.source.recipe_path == source.recipe_path &&
           one.source.is_complete == source.is_complete;
  });
  if (open != open_.end()) {
    layer.segments = std::move(open->segments);
    open_.erase(open);
  } else {
    ES_TRY(layer.segments, open_segments(source));
  }
  Result<layers::Segment> segment = layer.segments->read(key.position);
  if (segment.ok() || segment.error().code == Errc::kUnavailable) keep_open(std::move(layer));
  // This marks the layer, so that it is repaired, and no longer offered.
  if (!segment.ok() && segment.error().code == Errc::kCorrupt &&
      !store_.damaged_layers().contains(key.digest))
    (void)store_.verify_layer(key.digest, {});
  if (!segment.ok()) return segment.error();
  if (key.part == wire::BlobPart::kChunkList) return layers::chunk_list(*segment);
  std::string frame = layers::encode_frame(std::move(*segment), key.omitted);
  frame.shrink_to_fit();  // the cache counts its size
  return frame;
}

// A complete layer is read before it is synced, so that the next node does not wait for this card.
Result<std::unique_ptr<layers::SegmentReader>> PartReader::open_segments(
    const Arrival& source) const {
  if (source.recipe_path.empty()) return store_.layer_segments(source.digest);
  auto recipe = layers::Recipe::open_unfinished(source.recipe_path, source.extents);
  if (!recipe.ok()) return unavailable("the layer has not begun, or is being moved into the store");
  return std::make_unique<layers::SegmentReader>(
      std::make_unique<layers::TarSplitReader>(std::move(*recipe), store_.packs_dir()),
      source.is_complete);
}

void PartReader::keep_open(OpenLayer layer) {
  if (open_.size() >= kMaxOpenLayers) open_.pop_front();
  open_.push_back(std::move(layer));
}

}  // namespace es::daemon::distribution
