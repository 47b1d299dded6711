#pragma once
// Splits bytes that do not come from a socket into the records that frame() has made.

#include <optional>

#include "platform/linux/layers/byte_source.h"
#include "platform/linux/mirrors/blocks.h"
#include "platform/linux/mirrors/record.h"

namespace es::mirrors {

struct LocatedRecord {
  Record record;
  Extent frame;  // its bytes, counted from the first one that was parsed
};

// For bytes that arrive in a callback.
class RecordParser {
 public:
  // Pre: next() has taken all complete records.
  void add(std::string_view bytes);
  // Returns nothing until the next record is complete. Errors: kCorrupt, kLimit.
  Result<std::optional<LocatedRecord>> next();
  bool is_within_record() const { return consumed_bytes_ < input_.size(); }

 private:
  std::string input_;
  size_t consumed_bytes_ = 0;  // of input_
  uint64_t position_ = 0;      // of the next record
};

class RecordReader {
 public:
  // `source` outlives this object.
  explicit RecordReader(layers::ByteSource& source) : source_(source) {}

  // Returns a record without a kind at the end. Errors: kCorrupt; kLimit; those of the source.
  Result<LocatedRecord> next();

 private:
  layers::ByteSource& source_;
  RecordParser parser_;
};

}  // namespace es::mirrors
