#pragma once
// PeerSource: reads an image from the node that a SourceSelector names. If that changes, the next
// node continues at the same position.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "platform/linux/layers/layer_store.h"
#include "platform/linux/loop/jobs.h"
#include "services/daemon/distribution/blob_client.h"
#include "services/daemon/distribution/source_selector.h"
#include "services/shared/images/image_source.h"

namespace es::daemon::distribution {

class PeerSource final : public images::ImageSource {
 public:
  // `image`: the digest by which the image was searched. Use it only on the thread of `job`.
  PeerSource(const loop::Job& job, BlobClient& client, const layers::LayerStore& store,
             SourceSelector& selector, std::string image)
      : job_(job), client_(client), store_(store), selector_(selector), image_(std::move(image)) {}

  // Errors: kInvalid, kLimit; those of SourceSelector::current().
  Result<std::string> manifest(const std::string& digest) override;
  Result<std::string> config(const std::string& digest) override { return manifest(digest); }
  Status await_layer(const images::LayerBlob& blob) override;
  std::unique_ptr<layers::ByteSource> layer(const images::LayerBlob& blob) override;

  bool is_peer() const override { return true; }
  uint64_t received_bytes() const override { return received_bytes_; }
  bool fall_back() override;  // From now on, layers are fetched whole.

 private:
  class Chunks;
  class Frames;

  Status wait(const std::shared_ptr<Transfer>& transfer, Downloads downloads);
  Result<std::shared_ptr<Part>> download(PartKey key);

  const loop::Job& job_;
  BlobClient& client_;
  const layers::LayerStore& store_;
  SourceSelector& selector_;
  const std::string image_;
  // Made once, so that it does not read the large layers of this image. Null: no delta.
  std::optional<std::shared_ptr<const layers::ChunkIndex>> index_;
  NodeId sender_;                // that was asked last
  bool has_omitted_ = false;     // chunks of the current layer
  uint64_t received_bytes_ = 0;  // of the current layer
};

}  // namespace es::daemon::distribution
