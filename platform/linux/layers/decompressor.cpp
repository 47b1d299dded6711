#include "platform/linux/layers/decompressor.h"

#include <zlib.h>
#include <zstd.h>

#include <atomic>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "platform/linux/os/cancellation.h"

namespace es::layers {

// Reads the input in chunks, starting with the bytes that were read to detect the method.
Result<std::string_view> Decompressor::input() {
  first_ = std::exchange(start_, {});
  return first_.empty() ? from_->next() : std::string_view(first_);
}

class Decompressor::Gzip final : public ByteSource {
 public:
  explicit Gzip(Decompressor& owner) : owner_(owner), out_(kMaxChunkBytes) {
    ES_ASSERT(inflateInit2(&stream_, 15 + 16) == Z_OK);  // a gzip header, the largest window
    ES_ASSERT(inflateValidate(&stream_, owner.crc_ == Crc::kChecked) == Z_OK);
  }
  ~Gzip() override { inflateEnd(&stream_); }

  Result<std::string_view> next() override {
    stream_.next_out = out_.data();
    stream_.avail_out = static_cast<uInt>(out_.size());
    while (stream_.avail_out == out_.size()) {
      if (stream_.avail_in == 0) {
        ES_TRY(const std::string_view chunk, owner_.input());
        if (chunk.empty() && between_members_) return std::string_view();
        if (chunk.empty()) return invalid("the gzip data ends too early");
        stream_.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(chunk.data()));
        stream_.avail_in = static_cast<uInt>(chunk.size());
      }
      ES_CHECK(inflate_some());
    }
    const size_t produced = out_.size() - stream_.avail_out;
    return std::string_view(reinterpret_cast<const char*>(out_.data()), produced);
  }

 private:
  Status inflate_some() {
    if (between_members_) ES_ASSERT(inflateReset(&stream_) == Z_OK);
    const int code = inflate(&stream_, Z_NO_FLUSH);
    between_members_ = code == Z_STREAM_END;
    return code == Z_OK || between_members_ ? Status() : invalid("the gzip data is damaged");
  }

  Decompressor& owner_;
  z_stream stream_{};
  std::vector<Bytef> out_;
  bool between_members_ = false;
};

class Decompressor::Zstd final : public ByteSource {
 public:
  explicit Zstd(Decompressor& owner)
      : owner_(owner), context_(ZSTD_createDCtx()), out_(kMaxChunkBytes) {
    ES_ASSERT(context_ != nullptr);
    // 128 MB, the default of `zstd`, because a frame may ask for gigabytes. The buffer grows to the
    // window of a frame, but not beyond the frame's content. This object frees it.
    ES_ASSERT(!ZSTD_isError(ZSTD_DCtx_setParameter(context_, ZSTD_d_windowLogMax, 27)));
  }
  ~Zstd() override {
    ZSTD_freeDCtx(context_);
    all_bytes_ -= bytes_;
    image_bytes_ -= reserved_bytes_;
  }

  Result<std::string_view> next() override {
    ZSTD_outBuffer out{out_.data(), out_.size(), 0};
    while (out.pos == 0) {
      if (in_.pos == in_.size && !flushing_) {
        ES_TRY(const std::string_view chunk, owner_.input());
        if (chunk.empty() && between_frames_) return std::string_view();
        if (chunk.empty()) return invalid("the zstd data ends too early");
        in_ = {chunk.data(), chunk.size(), 0};
      }
      const size_t code = ZSTD_decompressStream(context_, &out, &in_);
      if (ZSTD_isError(code))
        return invalid(std::string("the zstd data is damaged: ") + ZSTD_getErrorName(code));
      ES_CHECK(count_memory());
      between_frames_ = code == 0;
      flushing_ = code != 0 && out.pos == out.size;  // there may be more output without more input
    }
    return std::string_view(out_.data(), out.pos);
  }

 private:
  // Counts a window when its frame begins: it is allocated then, but not filled yet.
  Status count_memory() {
    const size_t bytes = ZSTD_sizeof_DCtx(context_);
    if (bytes == bytes_) return {};
    if (owner_.budget_ == Budget::kImages) ES_CHECK(reserve_for_image(bytes));
    all_bytes_ += bytes - std::exchange(bytes_, bytes);
    if (all_bytes_ <= kMaxZstdBytes) return {};
    return over_limit("the zstd windows of all current loads need more than " +
                      std::to_string(kMaxZstdBytes >> 20) + " MiB");
  }

  // Two decoders that each hold a part may wait for each other, so the wait has an end.
  Status reserve_for_image(size_t bytes) {
    constexpr Duration kBudgetTimeout = minutes(2);
    if (bytes <= reserved_bytes_) return {};
    if (bytes > kMaxImageZstdBytes)
      return over_limit(
          "its zstd window is larger than 32 MiB; compress it again without --long and --ultra, or "
          "with gzip");
    const size_t more_bytes = bytes - reserved_bytes_;
    for (const Instant deadline = os::steady_now() + kBudgetTimeout; os::steady_now() < deadline;) {
      size_t used_bytes = image_bytes_;
      if (used_bytes + more_bytes > kMaxImageZstdBytes) {
        ES_CHECK(os::Cancellation().sleep(milliseconds(50)));
      } else if (image_bytes_.compare_exchange_strong(used_bytes, used_bytes + more_bytes)) {
        reserved_bytes_ = bytes;
        return {};
      }
    }
    return unavailable("other images take the memory that its zstd window needs; try again");
  }

  static inline std::atomic<size_t> all_bytes_{0};
  static inline std::atomic<size_t> image_bytes_{0};
  size_t reserved_bytes_ = 0;  // of image_bytes_
  Decompressor& owner_;
  size_t bytes_ = 0;
  ZSTD_DCtx* context_;
  ZSTD_inBuffer in_{nullptr, 0, 0};
  std::vector<char> out_;
  bool between_frames_ = false;
  bool flushing_ = false;
};

Decompressor::Decompressor(ByteSource& from, Crc crc, Budget budget)
    : from_(&from), crc_(crc), budget_(budget) {}
Decompressor::~Decompressor() = default;

Status Decompressor::choose_method() {
  while (start_.size() < 6) {
    ES_TRY(const std::string_view chunk, from_->next());
    if (chunk.empty()) break;
    start_ += chunk;
  }
  if (start_.starts_with("\x1f\x8b"))
    method_ = std::make_unique<Gzip>(*this);
  else if (start_.starts_with("\x28\xb5\x2f\xfd"))
    method_ = std::make_unique<Zstd>(*this);
  else if (start_.starts_with("BZh"))
    return invalid("bzip2 is not supported; use gzip, zstd or no compression");
  else if (start_.starts_with("\xfd"
                              "7zXZ"))
    return invalid("xz is not supported; use gzip, zstd or no compression");
  has_chosen_ = true;
  return {};
}

Result<bool> Decompressor::is_compressed() {
  if (!has_chosen_) ES_CHECK(choose_method());
  return method_ != nullptr;
}

Result<std::string_view> Decompressor::next() {
  if (!has_chosen_) ES_CHECK(choose_method());
  return method_ ? method_->next() : input();
}

}  // namespace es::layers
