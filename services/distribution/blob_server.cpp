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
      pause_(loop, [this] { serve_next(); }),
      idle_(loop, [this] { open_.clear(); }),
      reader_(std::move(post), 1) {}

void BlobServer::receive(NodeId from, const wire::BlobRequest& request, bool is_coming) {
  if (is_coming)
    return static_cast<void>(
        link_.send(from, {wire::BlobPiece{request.request, {}, true, true}}, {}));
  if (waiting_.size() >= kMaxWaiting || !is_digest(request.digest)) return;
  waiting_.emplace_back(from, request);
  if (waiting_.size() == 1) serve_next();
}

void BlobServer::serve_next() {
  if (waiting_.empty()) return idle_.after(seconds(30));
  idle_.cancel();
  if (loop_.now() < free_at_) return pause_.at(free_at_);
  reader_.start<std::string>(
      [this, request = waiting_.front().second](const loop::Job&) { return read(request); },
      [this](Result<std::string> bytes) { send_piece(std::move(bytes)); });
}

void BlobServer::send_piece(Result<std::string> bytes) {
  constexpr Duration kBurst = milliseconds(20);  // makes up for timers that are late
  wire::BlobPiece piece{waiting_.front().second.request, {}, !bytes.ok(), false};
  piece.bytes = std::move(bytes).value_or("");
  sent_bytes_ += piece.bytes.size();
  free_at_ = std::max(free_at_, loop_.now() - kBurst) +
             seconds(static_cast<int64_t>(piece.bytes.size())) / bytes_per_second_;
  static_cast<void>(link_.send(waiting_.front().first, {std::move(piece)}, {}));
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
                              wire::kBlobPieceBytes);
    ES_TRY(auto archive, store_.layer_archive(request.digest));
    ES_CHECK(archive->skip(request.offset));
    if (open_.size() >= kMaxOpen) open_.pop_front();
    layer = open_.insert(open_.end(), {request.digest, request.offset, std::move(archive)});
  }
  OpenLayer taken = std::move(*layer);
  open_.erase(layer);
  ES_TRY(const std::string_view piece, taken.archive->next());
  taken.offset += piece.size();
  if (piece.size() == wire::kBlobPieceBytes) open_.push_back(std::move(taken));
  return std::string(piece);
}

}  // namespace es::distribution
