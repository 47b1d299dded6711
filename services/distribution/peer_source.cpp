#include "services/distribution/peer_source.h"

#include <algorithm>

namespace es::distribution {

namespace {

constexpr Duration kMaxOutage = minutes(1);  // of all nodes, in the middle of an image
constexpr Duration kAskAgain = milliseconds(200);

}  // namespace

class PeerSource::Blob final : public layers::ByteSource {
 public:
  Blob(PeerSource& source, std::string digest) : source_(source), digest_(std::move(digest)) {}

  Result<std::string_view> next() override {
    if (offset_ > 0 && piece_.size() < wire::kBlobPieceBytes) return std::string_view();
    ES_TRY(piece_, source_.piece(digest_, offset_));
    offset_ += piece_.size();
    return std::string_view(piece_);
  }

 private:
  PeerSource& source_;
  std::string digest_;
  uint64_t offset_ = 0;
  std::string piece_;
};

Result<std::string> PeerSource::piece(const std::string& digest, uint64_t offset) {
  const Instant begun = os::steady_now();
  Error why = not_found("other nodes cannot send " + digest.substr(7, 12) +
                        "; if an older edgeswarm has stored the image, load it again");
  while (!nodes_.empty()) {
    auto piece = job_.ask<wire::BlobPiece>(
        [&](auto done) { exchange_.request(nodes_.front(), digest, offset, std::move(done)); });
    if (piece.ok() && !piece->is_missing) {
      last_sender_ = nodes_.front().node;
      return std::move(piece->bytes);
    }
    if (!piece.ok()) why = piece.error();
    const Instant now = os::steady_now();
    const bool may_recover = last_sender_ ? !piece.ok() && now - begun < kMaxOutage
                                          : piece.ok() && piece->is_coming && now < wait_until_;
    std::rotate(nodes_.begin(), nodes_.begin() + 1, nodes_.end());
    if (may_recover)
      ES_CHECK(job_.cancellation().sleep(kAskAgain));
    else
      nodes_.pop_back();
  }
  return why;
}

Result<std::string> PeerSource::manifest(const std::string& digest) {
  Blob blob(*this, digest);
  return layers::read_all(blob, images::kMaxDocumentBytes);
}

std::unique_ptr<layers::ByteSource> PeerSource::layer(const images::LayerBlob& blob) {
  return std::make_unique<Blob>(*this, blob.diff_id);
}

}  // namespace es::distribution
