#include "platform/linux/mirrors/record_reader.h"

#include "core/base/big_endian.h"
#include "core/wire/codec.h"

namespace es::mirrors {

void RecordParser::add(std::string_view bytes) {
  input_.erase(0, std::exchange(consumed_bytes_, 0));
  input_ += bytes;
}

Result<std::optional<LocatedRecord>> RecordParser::next() {
  constexpr size_t kHeadBytes = 4;
  const std::string_view rest = std::string_view(input_).substr(consumed_bytes_);
  if (rest.size() < kHeadBytes) return std::optional<LocatedRecord>();
  const auto size = static_cast<size_t>(read_big_endian(rest.substr(0, kHeadBytes)));
  if (size == 0 || size > kMaxRecordBytes) return corrupt("a record has an invalid length");
  if (rest.size() < kHeadBytes + size) return std::optional<LocatedRecord>();
  wire::Budget budget(4 * kMaxRecordBytes);
  ES_TRY(Record record, wire::decode<Record>(rest.substr(kHeadBytes, size), budget));
  if (record.kind == 0) return corrupt("a record has no kind");
  consumed_bytes_ += kHeadBytes + size;
  const uint64_t begin = std::exchange(position_, position_ + kHeadBytes + size);
  return std::optional(LocatedRecord{std::move(record), {begin, position_}});
}

Result<LocatedRecord> RecordReader::next() {
  for (;;) {
    ES_TRY(std::optional<LocatedRecord> record, parser_.next());
    if (record) return *std::move(record);
    ES_TRY(const std::string_view bytes, source_.next());
    if (bytes.empty() && parser_.is_within_record()) return corrupt("a record is cut off");
    if (bytes.empty()) return LocatedRecord();
    parser_.add(bytes);
  }
}

}  // namespace es::mirrors
