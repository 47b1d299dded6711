#include "platform/linux/layers/rebuilt_layer.h"

namespace es::layers {

Result<std::string_view> RebuiltLayer::next() {
  for (bool may_omit = true; returned_bytes_ == segment_.bytes.size() && !segment_.is_last;) {
    std::string().swap(segment_.bytes);  // frees it before the next one is allocated
    returned_bytes_ = 0;
    ES_TRY(const std::string encoded, frame(next_number_, may_omit));
    auto segment = decode_frame(encoded, chunks_ ? &*chunks_ : nullptr);
    if (segment.ok()) {
      segment_ = std::move(*segment);
      ++next_number_;
    } else if (segment.error().code != Errc::kNotFound || !std::exchange(may_omit, false)) {
      return std::move(segment).error();
    }
  }
  const auto part = std::string_view(segment_.bytes).substr(returned_bytes_, kMaxChunkBytes);
  returned_bytes_ += part.size();
  return part;
}

}  // namespace es::layers
