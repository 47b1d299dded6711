#pragma once
// Writer and Reader for varints, tags and length-delimited fields in protobuf's encoding. A Reader
// never reads beyond the end and allocates nothing. It does not trust its input.

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "core/base/result.h"

namespace es::wire {

enum class WireType : uint8_t { kVarint = 0, kFixed64 = 1, kBytes = 2, kFixed32 = 5 };

struct Tag {
  uint32_t number = 0;  // 1..2^29-1
  WireType type = WireType::kVarint;
};

constexpr uint64_t zigzag(int64_t n) {
  return (static_cast<uint64_t>(n) << 1) ^ static_cast<uint64_t>(n >> 63);
}
constexpr int64_t unzigzag(uint64_t n) {
  return static_cast<int64_t>(n >> 1) ^ -static_cast<int64_t>(n & 1);
}

// Above every feature level (core/model/feature_level.h).
constexpr uint32_t kEveryLevel = UINT32_MAX;

class Writer {
 public:
  // Omits fields above the feature level `level`.
  explicit Writer(uint32_t level = kEveryLevel) : level_(level) {}
  // A writer that keeps no bytes, and only knows their size().
  static Writer counter();

  uint32_t level() const { return level_; }
  // The lowest feature level that can read everything written so far.
  uint32_t needed_level() const { return needed_level_; }
  void needs(uint32_t level) { needed_level_ = std::max(needed_level_, level); }

  void varint(uint64_t value) {
    for (; value >= 0x80; value >>= 7) byte(value | 0x80);
    byte(value);
  }
  void tag(uint32_t number, WireType type) {
    varint((uint64_t{number} << 3) | static_cast<uint64_t>(type));
  }
  void big_endian(uint64_t value);
  void raw(std::string_view bytes);
  // Everything written between these two calls becomes a length-delimited run. Runs can be nested.
  size_t begin_run();
  void end_run(size_t begin);

  size_t size() const { return size_; }
  std::string_view bytes() const { return std::string_view(buffer_).substr(0, size_); }
  std::string take() &&;

 private:
  void byte(uint64_t value) {
    if (size_ < buffer_.size() || grow()) buffer_[size_] = static_cast<char>(value);
    ++size_;
  }
  bool grow();  // false: this writer only counts

  std::string buffer_;  // begins with the bytes
  size_t size_ = 0;
  bool only_counts_ = false;
  uint32_t level_;
  uint32_t needed_level_ = 0;
};

// How much memory a decoded message may still use. Counts long texts, and each element of lists and
// maps, but not short texts and the members of a struct. So the decoder refuses a message with many
// empty structs before they fill the memory.
class Budget {
 public:
  explicit Budget(size_t bytes) : left_(bytes) {}
  // Errors: kLimit.
  Status take(size_t bytes) {
    if (bytes > left_)
      return Error{Errc::kLimit, "message that takes more memory than its sender may use"};
    left_ -= bytes;
    return {};
  }
  size_t left() const { return left_; }

 private:
  size_t left_;
};

class Reader {
 public:
  // Omit the budget only for data from this node, and for small data.
  explicit Reader(std::string_view bytes, Budget* budget = nullptr)
      : rest_(bytes), budget_(budget) {}
  // A strict reader: refuses unknown data instead of skipping it. Everything up to the feature
  // level `level` is known.
  Reader(std::string_view bytes, Budget* budget, uint32_t level)
      : rest_(bytes), budget_(budget), level_(level), is_strict_(true) {}

  uint32_t level() const { return level_; }
  bool is_strict() const { return is_strict_; }

  // Takes `bytes` of memory from the budget. Errors: kLimit.
  Status take(size_t bytes) { return budget_ == nullptr ? Status() : budget_->take(bytes); }

  bool done() const { return rest_.empty(); }
  std::string_view rest_view() const { return rest_; }

  // The following functions consume one item. Errors: kCorrupt if it is truncated or malformed.
  Result<uint64_t> varint();
  Result<Tag> tag();
  Result<uint64_t> big_endian();
  // Consumes the next length-delimited run, and returns a reader for it.
  Result<Reader> sub();
  Status skip(WireType type);
  // Consumes and returns the remaining bytes.
  std::string_view rest();

 private:
  std::string_view rest_;
  Budget* budget_;
  uint32_t level_ = kEveryLevel;
  bool is_strict_ = false;
};

}  // namespace es::wire
