#include "platform/linux/mirrors/record_stream.h"

#include <utility>

#include "core/base/big_endian.h"
#include "core/base/unset_bytes.h"
#include "core/wire/codec.h"

namespace es::mirrors {

namespace {

constexpr size_t kStreamBufferBytes = 64 << 10;
constexpr size_t kLengthBytes = 4;
// The links between nodes detect a dead peer much earlier. A live one is silent while it reads the
// largest volume from the slowest card.
constexpr Duration kSilenceTimeout = hours(2);

Error connection_lost() { return unavailable("the connection was lost"); }

}  // namespace

RecordStream::RecordStream(int descriptor, const os::Cancellation& cancellation)
    : socket_(descriptor, kSilenceTimeout, &cancellation) {}

Status RecordStream::send(const Record& record) {
  const std::string encoded = wire::encode(record);
  append_big_endian(encoded.size(), kLengthBytes, output_);
  if (output_.size() + encoded.size() >= kStreamBufferBytes) return flush_with(encoded);
  output_ += encoded;
  return {};
}

Status RecordStream::flush_with(std::string_view more) {
  Status written = socket_.write_framed(output_, more, {});
  if (written.ok()) sent_bytes_ += output_.size() + more.size();
  output_.clear();
  return written;
}

// Returns false if the stream ends before so many bytes are there.
Result<bool> RecordStream::fill(size_t size) {
  while (input_.size() - consumed_bytes_ < size) {
    input_.erase(0, std::exchange(consumed_bytes_, 0));
    const size_t before = input_.size();
    resize_unset(input_, before + kStreamBufferBytes);
    const Result<size_t> added = socket_.read_some({&input_[before], kStreamBufferBytes});
    input_.resize(before + (added.ok() ? *added : 0));
    if (!added.ok()) return added.error();
    if (*added == 0) return false;
  }
  return true;
}

Result<Record> RecordStream::receive() {
  ES_CHECK(flush());
  ES_TRY(const bool has_length, fill(kLengthBytes));
  if (!has_length) return input_.empty() ? Result<Record>(Record()) : connection_lost();
  const auto size = static_cast<size_t>(read_big_endian({&input_[consumed_bytes_], kLengthBytes}));
  consumed_bytes_ += kLengthBytes;
  if (size == 0 || size > kMaxRecordBytes) return corrupt("a record has an invalid length");
  ES_TRY(const bool is_whole, fill(size));
  if (!is_whole) return connection_lost();
  const std::string_view bytes(&input_[consumed_bytes_], size);
  consumed_bytes_ += size;
  wire::Budget budget(4 * kMaxRecordBytes);
  return wire::decode<Record>(bytes, budget);
}

}  // namespace es::mirrors
