#include "services/client/backup/stored_files.h"

#include <algorithm>

namespace es::client::backup {

namespace {

constexpr uint64_t kMinAheadBytes = 4 << 10;
// At least half of this is in flight, which is more than the window of a stream.
constexpr uint64_t kMaxAheadBytes = 1 << 20;

}  // namespace

struct StoredFiles::File {
  Request request;
  std::deque<std::string> chunks = {};
  uint64_t begin = 0;  // the offsets of `chunks`
  uint64_t end = 0;
  uint64_t asked_end = 0;
  uint64_t sought = 0;  // where the reader has begun to go straight on
  bool is_at_end = false;
};

ReadAt StoredFiles::open(Request request) {
  return std::bind_front(&StoredFiles::read, this, std::make_shared<File>(std::move(request)));
}

Status StoredFiles::settle() {
  while (!reply_ends_.empty()) ES_CHECK(receive_chunk());
  return {};
}

Status StoredFiles::receive_chunk() {
  ES_TRY(std::string chunk, node_.receive());
  File& file = *asking_;
  if (chunk.empty()) {
    file.is_at_end = file.is_at_end || file.end < reply_ends_.front();
    reply_ends_.pop_front();
    return {};
  }
  file.end += chunk.size();
  if (file.is_at_end || file.end > reply_ends_.front())
    return corrupt("the node has sent too much");
  file.chunks.push_back(std::move(chunk));
  return {};
}

Result<std::string> StoredFiles::read(const std::shared_ptr<File>& shared, uint64_t offset,
                                      size_t size_bytes) {
  File& file = *shared;
  const bool is_seek = offset < file.begin || offset > file.asked_end;
  if (is_seek || asking_ != shared) ES_CHECK(settle());
  asking_ = shared;
  if (is_seek) file = {std::move(file.request), {}, offset, offset, offset, offset};
  const uint64_t end = offset + size_bytes;
  const uint64_t ahead_bytes = std::clamp(end - file.sought, kMinAheadBytes, kMaxAheadBytes);
  if (!file.is_at_end && file.asked_end < end + ahead_bytes / 2) {
    const uint64_t from = std::exchange(file.asked_end, end + ahead_bytes);
    ES_CHECK(node_.send(file.request(from, file.asked_end - from)));
    reply_ends_.push_back(file.asked_end);
  }
  while (file.end < end && !reply_ends_.empty()) ES_CHECK(receive_chunk());
  while (!file.chunks.empty() && file.begin + file.chunks.front().size() <= offset) {
    file.begin += file.chunks.front().size();
    file.chunks.pop_front();
  }
  std::string bytes;
  bytes.reserve(size_bytes);
  auto skipped_bytes = static_cast<size_t>(offset - file.begin);
  for (auto chunk = file.chunks.begin(); chunk != file.chunks.end() && bytes.size() < size_bytes;
       ++chunk)
    bytes.append(*chunk, std::exchange(skipped_bytes, 0), size_bytes - bytes.size());
  return bytes;
}

}  // namespace es::client::backup
