#include "platform/linux/layers/byte_source.h"

#include <algorithm>

#include "platform/linux/os/file.h"

namespace es::layers {

Result<std::string_view> FilePart::next() {
  if (rest_ == 0) return std::string_view();
  ES_TRY(chunk_, os::read_rest(file_.get(), "a file", std::min<uint64_t>(rest_, 64 << 10)));
  rest_ -= chunk_.size();
  return std::string_view(chunk_);
}

Result<std::string_view> JoinedChunks::next() {
  constexpr size_t kMinJoinedBytes = 64 << 10;
  for (joined_.clear(); !has_ended_ && joined_.size() < kMinJoinedBytes;) {
    ES_TRY(const std::string_view chunk, from_.next());
    if (joined_.empty() && chunk.size() >= kMinJoinedBytes) return chunk;
    has_ended_ = chunk.empty();
    joined_ += chunk;
  }
  return std::string_view(joined_);
}

Result<std::string_view> HashedSource::next() {
  ES_TRY(const std::string_view chunk, from_->next());
  hash_.add(chunk);
  bytes_ += chunk.size();
  return chunk;
}

std::string HashedSource::digest() { return "sha256:" + crypto::to_hex(hash_.finish()); }

Result<std::string_view> VerifiedSource::next() {
  if (!matches_) {
    ES_TRY(const std::string_view chunk, hashed_.next());
    if (!chunk.empty()) return chunk;
    matches_ = hashed_.digest() == digest_;
  }
  if (*matches_) return std::string_view();
  return mismatch_;
}

Result<std::string> read_all(ByteSource& from, size_t max_bytes) {
  std::string bytes;
  for (;;) {
    ES_TRY(const std::string_view chunk, from.next());
    if (chunk.empty()) return bytes;
    if (bytes.size() + chunk.size() > max_bytes)
      return over_limit("more than " + std::to_string(max_bytes) + " bytes");
    bytes += chunk;
  }
}

Status skip_all(ByteSource& from) {
  for (;;) {
    ES_TRY(const std::string_view chunk, from.next());
    if (chunk.empty()) return {};
  }
}

std::string digest_of(std::string_view bytes) {
  return "sha256:" + crypto::to_hex(crypto::sha256(bytes));
}

}  // namespace es::layers
