#include "core/wire/bytes.h"

#include <bit>
#include <cstring>
#include <utility>

namespace es::wire {

namespace {

constexpr size_t kMaxVarintBytes = 10;

// Each field begins with one or two numbers, and a Result for each of them would double the cost of
// decoding. Returns false, and consumes nothing, if the number is truncated or above 64 bits.
inline bool take_varint(std::string_view& bytes, uint64_t& value) {
  const char* const first = bytes.data();
  const size_t size = bytes.size();
  value = 0;
  for (size_t i = 0; i < size; ++i) {
    const auto byte = static_cast<uint8_t>(first[i]);
    if (i == kMaxVarintBytes - 1 && byte > 1) break;
    value |= uint64_t{byte & 0x7fu} << 7 * i;
    if (byte >= 0x80) continue;
    bytes.remove_prefix(i + 1);
    return true;
  }
  return false;
}

Error bad_varint(std::string_view bytes) {
  return corrupt(bytes.size() < kMaxVarintBytes ? "truncated number" : "number above 64 bits");
}

}  // namespace

Writer Writer::counter() {
  Writer writer;
  writer.only_counts_ = true;
  return writer;
}

// The string doubles its capacity by itself. Small steps leave the remaining pages untouched, so
// they take no memory.
constexpr size_t kGrowthBytes = 112;

bool Writer::grow() {
  if (!only_counts_) buffer_.resize(size_ + kGrowthBytes);
  return !only_counts_;
}

std::string Writer::take() && {
  buffer_.resize(size_);
  return std::move(buffer_);
}

void Writer::raw(std::string_view bytes) {
  if (size_ + bytes.size() <= buffer_.size()) {
    bytes.copy(buffer_.data() + size_, bytes.size());
  } else if (!only_counts_) {
    // The next grow() must fit, or it would move a whole chunk of a stream once more.
    buffer_.reserve(size_ + bytes.size() + kGrowthBytes);
    buffer_.replace(size_, buffer_.npos, bytes);
  }
  size_ += bytes.size();
}

// Each ID is two such numbers, and -Os would not unroll a loop over their bytes.
void Writer::big_endian(uint64_t value) {
  static_assert(std::endian::native == std::endian::little);
  value = __builtin_bswap64(value);
  raw({reinterpret_cast<const char*>(&value), sizeof value});
}

// Most runs are shorter than 128 bytes, so begin_run() reserves one byte for the length. For a
// longer run, end_run() moves the bytes. This costs less than writing the run elsewhere and copying
// it.
size_t Writer::begin_run() {
  byte(0);
  return size_;
}

void Writer::end_run(size_t begin) {
  const size_t length = size_ - begin;
  for (size_t rest = length >> 7; rest != 0; rest >>= 7) byte(0);
  if (only_counts_) return;
  const size_t end = std::exchange(size_, begin - 1);
  if (end - length != begin) std::memmove(&buffer_[end - length], &buffer_[begin], length);
  varint(length);
  size_ = end;
}

Result<uint64_t> Reader::varint() {
  uint64_t value = 0;
  if (take_varint(rest_, value)) return value;
  return bad_varint(rest_);
}

Result<Tag> Reader::tag() {
  uint64_t raw = 0;
  if (!take_varint(rest_, raw)) return bad_varint(rest_);
  const uint64_t number = raw >> 3;
  if (number == 0 || number >= (1u << 29)) return corrupt("invalid field number");
  switch (raw & 7) {
    case 0:
    case 1:
    case 2:
    case 5:
      return Tag{static_cast<uint32_t>(number), static_cast<WireType>(raw & 7)};
    default:
      return corrupt("field of an unknown wire type");
  }
}

Result<uint64_t> Reader::big_endian() {
  if (rest_.size() < 8) return corrupt("truncated number");
  uint64_t value = 0;
  std::memcpy(&value, rest_.data(), sizeof value);
  rest_.remove_prefix(8);
  return __builtin_bswap64(value);
}

Result<Reader> Reader::sub() {
  uint64_t length = 0;
  if (!take_varint(rest_, length)) return bad_varint(rest_);
  if (length > rest_.size()) return corrupt("field longer than its message");
  Reader inner = *this;
  inner.rest_ = rest_.substr(0, static_cast<size_t>(length));
  rest_.remove_prefix(static_cast<size_t>(length));
  return inner;
}

Status Reader::skip(WireType type) {
  size_t length = 0;
  switch (type) {
    case WireType::kVarint:
      ES_CHECK(varint());
      break;
    case WireType::kBytes:
      ES_CHECK(sub());
      break;
    case WireType::kFixed64:
      length = 8;
      break;
    case WireType::kFixed32:
      length = 4;
      break;
  }
  if (rest_.size() < length) return corrupt("truncated field");
  rest_.remove_prefix(length);
  return {};
}

std::string_view Reader::rest() { return std::exchange(rest_, {}); }

}  // namespace es::wire
