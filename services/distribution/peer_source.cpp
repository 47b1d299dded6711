#include "services/distribution/peer_source.h"

#include <algorithm>

namespace es::distribution {

namespace {

// How long all senders may be unreachable in the middle of an image. Must exceed kReplyTimeout
// (exchange.cpp), or a request that timed out would never be repeated.
constexpr Duration kOutageTimeout = minutes(1);
// Also the interval for polling a node that is still pulling; each poll is one small message.
constexpr Duration kChunkRetryInterval = milliseconds(200);

}  // namespace

class PeerSource::Blob final : public layers::ByteSource {
 public:
  Blob(PeerSource& source, std::string digest) : source_(source), digest_(std::move(digest)) {}

  Result<std::string_view> next() override {
    if (offset_ > 0 && chunk_.size() < wire::kBlobChunkBytes) return std::string_view();
    ES_TRY(chunk_, source_.read_chunk(digest_, offset_));
    offset_ += chunk_.size();
    return std::string_view(chunk_);
  }

 private:
  PeerSource& source_;
  std::string digest_;
  uint64_t offset_ = 0;
  std::string chunk_;
};

Result<std::string> PeerSource::read_chunk(const std::string& digest, uint64_t offset) {
  const Instant begun = os::steady_now();
  Error error = not_found("other nodes cannot send " + digest.substr(7, 12) +
                          "; if an older edgeswarm has stored the image, load it again");
  while (!nodes_.empty()) {
    auto chunk = job_.call<wire::BlobChunk>([&](auto done) {
      exchange_.request_chunk(nodes_.front(), digest, offset, std::move(done));
    });
    if (chunk.ok() && !chunk->is_missing) {
      last_sender_ = nodes_.front().node;
      return std::move(chunk->bytes);
    }
    if (!chunk.ok()) error = chunk.error();
    const Instant now = os::steady_now();
    const bool may_recover = last_sender_ ? !chunk.ok() && now - begun < kOutageTimeout
                                          : chunk.ok() && chunk->is_pulling && now < wait_until_;
    std::rotate(nodes_.begin(), nodes_.begin() + 1, nodes_.end());
    if (may_recover)
      ES_CHECK(job_.cancellation().sleep(kChunkRetryInterval));
    else
      nodes_.pop_back();
  }
  return error;
}

Result<std::string> PeerSource::manifest(const std::string& digest) {
  Blob blob(*this, digest);
  return layers::read_all(blob, images::kMaxDocumentBytes);
}

std::unique_ptr<layers::ByteSource> PeerSource::layer(const images::LayerBlob& blob) {
  return std::make_unique<Blob>(*this, blob.diff_id);
}

}  // namespace es::distribution
