#pragma once
// ImageSource: a registry, or other nodes. Its functions block. Nothing that they return is
// verified yet.

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "platform/linux/layers/byte_source.h"
#include "services/shared/images/archive_plan.h"

namespace es::images {

// For a manifest, index or configuration. Real ones stay far below this. With the 4 MB that the OCI
// distribution specification suggests, a few pulls would exceed the memory that images may take.
constexpr size_t kMaxDocumentBytes = 1 << 20;

struct LayerBlob {
  std::string diff_id;
  std::string digest;       // in the registry; `diff_id` if the image has no manifest
  uint64_t size_bytes = 0;  // in the registry
};

class ImageSource {
 public:
  virtual ~ImageSource() = default;

  virtual Result<std::string> manifest(const std::string& digest) = 0;  // or index
  virtual Result<std::string> config(const std::string& digest) = 0;
  // May be compressed. This object must outlive the result.
  virtual std::unique_ptr<layers::ByteSource> layer(const LayerBlob& blob) = 0;
  // After a layer with wrong content: returns true if the next layer() gets it in another way.
  virtual bool fall_back() { return false; }

  // The rest is for other nodes, which may still be fetching the image themselves.
  virtual bool is_peer() const { return false; }
  // Waits until the source has begun to get the layer. Call it before layer().
  virtual Status await_layer(const LayerBlob&) { return {}; }
  // How many bytes of the last layer() have crossed the network.
  virtual uint64_t received_bytes() const { return 0; }
};

struct RemoteImage {
  PlannedImage planned;  // without names, size and layers
  std::vector<LayerBlob> layers;
};

// Follows `digest`, of an index, a manifest or a configuration, to the image for `node`. Verifies
// each document. Errors: kInvalid, kUnsupported, kLimit; those of the source.
Result<RemoteImage> describe_image(ImageSource& source, const std::string& digest,
                                   const Platform& node);

// The platforms of the images below `digest`. Errors: kInvalid, kUnsupported, kLimit; those of the
// source.
Result<std::vector<Platform>> list_platforms(ImageSource& source, const std::string& digest);

}  // namespace es::images
