#pragma once
// RebuiltLayer: the tar archive of a layer, from its frames (segment.h). A subclass gets the
// frames. The bytes are not verified: compare the diff ID.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "platform/linux/layers/byte_source.h"
#include "platform/linux/layers/chunk_index.h"

namespace es::layers {

class RebuiltLayer : public ByteSource {
 public:
  // `index` may be null if no frame omits chunks.
  explicit RebuiltLayer(std::shared_ptr<const ChunkIndex> index) : index_(std::move(index)) {
    if (index_) chunks_.emplace(*index_);
  }

  // Holds one segment. Errors: those of frame() and of decode_frame().
  Result<std::string_view> next() final;

 protected:
  // Returns the frame of a segment. The numbers count from 0 to the last segment. If an omitted
  // chunk cannot be read, the same number is requested once more, with `may_omit` false.
  virtual Result<std::string> frame(uint64_t number, bool may_omit) = 0;

 private:
  std::shared_ptr<const ChunkIndex> index_;
  std::optional<ChunkReader> chunks_;
  uint64_t next_number_ = 0;
  Segment segment_;
  size_t returned_bytes_ = 0;  // of `segment_`
};

}  // namespace es::layers
