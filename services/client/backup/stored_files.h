#pragma once
// StoredFiles: reads files that a node sends from its disk. It asks ahead for as much as the reader
// has taken since its last seek, so at most half is wasted. The node reads and sends that while the
// reader works.

#include <deque>
#include <functional>
#include <memory>
#include <string>

#include "platform/linux/os/message_socket.h"
#include "services/client/backup/sealed_stream.h"

namespace es::client::backup {

// Errors of all functions: those of the socket.
class StoredFiles {
 public:
  // Returns the message that asks the node for these bytes.
  using Request = std::function<std::string(uint64_t offset, uint64_t size_bytes)>;

  // `node` outlives this object, which outlives the functions that it returns.
  explicit StoredFiles(const os::MessageSocket& node) : node_(node) {}

  ReadAt open(Request request);
  // Receives what was asked for. Call it before any other use of the socket.
  Status settle();

 private:
  struct File;

  Result<std::string> read(const std::shared_ptr<File>& file, uint64_t offset, size_t size_bytes);
  Status receive_chunk();

  const os::MessageSocket& node_;
  std::shared_ptr<File> asking_;     // the file of the replies that have not ended
  std::deque<uint64_t> reply_ends_;  // the offset up to which each of them may go
};

}  // namespace es::client::backup
