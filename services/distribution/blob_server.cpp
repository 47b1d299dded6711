#include "services/distribution/blob_server.h"

#include <algorithm>

#include "core/model/image_reference.h"
#include "services/images/image_source.h"

namespace es::distribution {

BlobServer::BlobServer(loop::Loop& loop, loop::Post post, ClusterLink& link,
                       const layers::LayerStore& store, int64_t bytes_per_second)
    : loop_(loop),
      link_(link),
      store_(store),
      bytes_per_second_(bytes_per_second),
      rate_timer_(loop, [this] { serve_next(); }),
      idle_timer_(loop, [this] { open_.clear(); }),
      reader_(std::move(post), 1) {}

void BlobServer::receive(NodeId from, const wire::BlobRequest& request, bool is_coming) {
  if (is_coming)
    return static_cast<void>(
        link_.send(from, {wire::BlobChunk{request.request, {}, true, true}}, {}));
  if (waiting_.size() >= kMaxQueuedRequests || !is_digest(request.digest)) return;
  waiting_.emplace_back(from, request);
  if (waiting_.size() == 1) serve_next();
}

void BlobServer::serve_next() {
  if (waiting_.empty()) return idle_timer_.after(seconds(30));
  idle_timer_.cancel();
  if (loop_.now() < next_send_at_) return rate_timer_.at(next_send_at_);
  reader_.start<std::string>(
      [this, request = waiting_.front().second](const loop::Job&) { return read(request); },
      [this](Result<std::string> bytes) { send_chunk(std::move(bytes)); });
}

void BlobServer::send_chunk(Result<std::string> bytes) {
  // Unused sending time that is carried over, so that late timers do not lower the rate.
  constexpr Duration kMaxBurst = milliseconds(20);
  wire::BlobChunk chunk{waiting_.front().second.request, {}, !bytes.ok(), false};
  chunk.bytes = std::move(bytes).value_or("");
  sent_bytes_ += chunk.bytes.size();
  next_send_at_ = std::max(next_send_at_, loop_.now() - kMaxBurst) +
                  seconds(static_cast<int64_t>(chunk.bytes.size())) / bytes_per_second_;
  static_cast<void>(link_.send(waiting_.front().first, {std::move(chunk)}, {}));
  waiting_.pop_front();
  serve_next();
}

Result<std::string> BlobServer::read(const wire::BlobRequest& request) {
  auto layer = std::ranges::find_if(open_, [&](const OpenLayer& one) {
    return one.diff_id == request.digest && one.offset == request.offset;
  });
  if (layer == open_.end()) {
    if (const auto document = store_.blob(request.digest, images::kMaxDocumentBytes); document.ok())
      return document->substr(std::min<uint64_t>(request.offset, document->size()),
                              wire::kBlobChunkBytes);
    ES_TRY(auto archive, store_.layer_archive(request.digest));
    ES_CHECK(archive->skip(request.offset));
    if (open_.size() >= kMaxOpenLayers) open_.pop_front();
    layer = open_.insert(open_.end(), {request.digest, request.offset, std::move(archive)});
  }
  OpenLayer taken = std::move(*layer);
  open_.erase(layer);
  ES_TRY(const std::string_view chunk, taken.archive->next());
  taken.offset += chunk.size();
  if (chunk.size() == wire::kBlobChunkBytes) open_.push_back(std::move(taken));
  return std::string(chunk);
}

}  // namespace es::distribution
