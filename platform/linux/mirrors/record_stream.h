#pragma once
// RecordStream: records on a stream socket, or from a file. Its functions block.

#include <cstdint>
#include <string>

#include "platform/linux/mirrors/record.h"
#include "platform/linux/os/blocking_socket.h"

namespace es::mirrors {

// Errors of all functions: kUnavailable if the other side is gone; kPrecondition if cancelled.
class RecordStream {
 public:
  // Both arguments outlive this object.
  RecordStream(int descriptor, const os::Cancellation& cancellation);

  // May keep the record in a buffer until flush() or receive().
  Status send(const Record& record);
  Status flush() { return flush_with({}); }
  // Returns a record without a kind at the end. Errors: also kCorrupt and kLimit.
  Result<Record> receive();

  uint64_t sent_bytes() const { return sent_bytes_; }

 private:
  Status flush_with(std::string_view more);
  Result<bool> fill(size_t size);

  const os::BlockingSocket socket_;
  std::string output_;
  std::string input_;
  size_t consumed_bytes_ = 0;  // of input_
  uint64_t sent_bytes_ = 0;
};

}  // namespace es::mirrors
