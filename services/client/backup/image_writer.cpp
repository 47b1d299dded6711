#include "services/client/backup/image_writer.h"

#include <algorithm>
#include <charconv>

#include "core/base/big_endian.h"

namespace es::client::backup {

namespace {

// The layout of a header of tar. An archive that this file misreads is still stored unchanged, because
// only bytes with a matching digest become a reference.
constexpr size_t kTarBlockBytes = 512;
constexpr size_t kTarSizeOffset = 124;
constexpr size_t kTarSizeBytes = 12;
constexpr std::string_view kBlobDirectory = "blobs/sha256/";
constexpr size_t kDigestDigits = 64;

uint64_t member_size(std::string_view header) {
  const std::string_view number = header.substr(kTarSizeOffset, kTarSizeBytes);
  if (number.front() == '\x80') return read_big_endian(number.substr(kTarSizeBytes - 7));
  uint64_t size = 0;
  std::from_chars(number.data(), number.data() + number.size(), size, 8);
  return size;
}

}  // namespace

Status ImageWriter::write(std::string_view bytes) {
  while (!bytes.empty()) {
    const bool is_header = position_ >= header_position_;
    uint64_t end = is_header ? header_position_ + kTarBlockBytes : header_position_;
    if (blob_) end = blob_->range.position + blob_->range.size_bytes;
    const std::string_view next =
        bytes.substr(0, static_cast<size_t>(std::min<uint64_t>(bytes.size(), end - position_)));
    bytes.remove_prefix(next.size());
    position_ += next.size();
    if (!blob_ || !blob_->is_in_base) ES_CHECK(out_.write(next));
    if (blob_) hash_->add(next);
    if (is_header) header_ += next;
    if (position_ < end) continue;
    if (blob_) end_blob();
    if (is_header) ES_CHECK(begin_member());
  }
  return {};
}

Status ImageWriter::begin_member() {
  const std::string header = std::exchange(header_, {});
  const uint64_t size = member_size(header);
  header_position_ = position_ + size + -size % kTarBlockBytes;
  if (size == 0 || !header.starts_with(kBlobDirectory)) return {};
  blob_ = {"sha256:" + header.substr(kBlobDirectory.size(), kDigestDigits), {position_, size}};
  hash_.emplace();
  for (uint32_t number = 0; number < base_parts_.size(); ++number) {
    const Ranges& ranges = base_parts_[number].end.ranges;
    if (!ranges.contains(blob_->digest)) continue;
    blob_->is_in_base = true;
    return out_.write_reference({number, ranges.at(blob_->digest)});
  }
  return {};
}

void ImageWriter::end_blob() {
  if ("sha256:" + crypto::to_hex(hash_->finish()) != blob_->digest)
    has_wrong_digest_ = true;
  else if (base_parts_.empty() && blobs_.size() < kMaxPartRanges)
    blobs_[blob_->digest] = blob_->range;
  blob_.reset();
}

Result<Ranges> ImageWriter::finish() const {
  if (has_wrong_digest_ || blob_) return invalid("a layer that it has sent has another digest");
  return blobs_;
}

}  // namespace es::client::backup
