#pragma once
// PeerSource: reads an image from the first of several nodes. If that one fails, the next one
// continues.

#include <memory>
#include <string>

#include "services/distribution/exchange.h"
#include "services/images/image_source.h"

namespace es::distribution {

class PeerSource final : public images::ImageSource {
 public:
  // Use it only on the thread of `job`.
  PeerSource(const loop::Job& job, Exchange& exchange, Offers nodes, Instant wait_until)
      : job_(job), exchange_(exchange), nodes_(std::move(nodes)), wait_until_(wait_until) {}

  // These wait until `wait_until` while the node is pulling the image. Errors: kNotFound,
  // kUnavailable, kLimit.
  Result<std::string> manifest(const std::string& digest) override;
  Result<std::string> config(const std::string& digest) override { return manifest(digest); }
  std::unique_ptr<layers::ByteSource> layer(const images::LayerBlob& blob) override;
  std::optional<NodeId> last_sender() const { return last_sender_; }

 private:
  class Blob;
  Result<std::string> read_chunk(const std::string& digest, uint64_t offset);

  const loop::Job& job_;
  Exchange& exchange_;
  Offers nodes_;
  Instant wait_until_;
  std::optional<NodeId> last_sender_;
};

}  // namespace es::distribution
