#pragma once
// Messages with which nodes find and copy images (docs/decisions/0017-image-distribution.md).
// Like logs, they bypass the node's step function. `request` is a number that the requester chooses
// and the reply repeats.

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/base/time.h"
#include "core/model/address.h"
#include "core/model/platform.h"

namespace es::wire {

constexpr uint32_t kImageExchangeLevel = 4;  // the feature level that knows these messages
// Small, because Raft's entries share the connection and wait behind a chunk: for a quarter of a
// second at 2 Mbit/s.
constexpr size_t kBlobChunkBytes = 64 << 10;

// Asks the leader which nodes have an image.
struct ImageSearch {
  uint64_t request = 0;
  std::string key;  // a digest, or "name:tag"
  Platform platform;
  // The sender knows the fields of feature level 7. For a digest, the leader assigns it one source.
  bool is_tracked = false;
  bool cannot_pull = false;           // even if there is no source
  bool needs_root = false;            // the source must have the image, or pull it
  std::vector<NodeId> excluded = {};  // must not be the source
  std::vector<NodeId> slow = {};      // only if there is no other source; the slowest first

  static constexpr auto fields() {
    using I = ImageSearch;
    return field_list(field(1, "Request", &I::request), field(2, "Key", &I::key),
                      field(3, "Platform", &I::platform),
                      field(4, "IsTracked", &I::is_tracked, since(7)),
                      field(5, "CannotPull", &I::cannot_pull, since(7)),
                      field(6, "NeedsRoot", &I::needs_root, since(7)),
                      field(7, "Excluded", &I::excluded, since(7)),
                      field(8, "Slow", &I::slow, since(7)));
  }
  bool operator==(const ImageSearch&) const = default;
};

// From the leader: asks whether the receiver has an image.
struct ImagePoll {
  ImageSearch search;

  static constexpr auto fields() { return field_list(field(1, "Search", &ImagePoll::search)); }
  bool operator==(const ImagePoll&) const = default;
};

// A node has the image, or is fetching it.
struct ImageOffer {
  std::string image_id;      // empty: the node is fetching the image
  bool is_original = false;  // a user has given the image this name on that node
  WallTime created_at;
  // The leader fills in these.
  NodeId node;
  SocketAddress address;
  bool is_manager = false;
  bool is_compat = false;      // a 32-bit image for a 64-bit node; set by the node that offers it
  uint32_t feature_level = 0;  // of the node; set by the leader
  std::string hostname = {};   // likewise; for messages to the user
  NodeId source = {};          // from which the node is fetching; empty: the registry
  bool is_foreign = false;     // the image does not suit the platform of the search

  static constexpr auto fields() {
    using I = ImageOffer;
    return field_list(field(1, "ImageID", &I::image_id), field(2, "IsOriginal", &I::is_original),
                      field(3, "CreatedAt", &I::created_at), field(4, "Node", &I::node),
                      field(5, "Address", &I::address), field(6, "IsManager", &I::is_manager),
                      field(7, "IsCompat", &I::is_compat),
                      field(8, "FeatureLevel", &I::feature_level, since(7)),
                      field(9, "Hostname", &I::hostname, since(7)),
                      field(10, "Source", &I::source, since(7)),
                      field(11, "IsForeign", &I::is_foreign, since(7)));
  }
  bool operator==(const ImageOffer&) const = default;
};

// The reply to an ImageSearch or an ImagePoll.
struct ImageOffers {
  uint64_t request = 0;
  std::vector<ImageOffer> offers;
  // A node that seems to be up has not replied to the poll. For a name, only managers count.
  bool is_incomplete = false;
  std::string missing_manager = {};  // the host name of one that has not replied, or is down
  bool is_from_registry = false;     // the root above the assigned source pulls the image

  static constexpr auto fields() {
    return field_list(field(1, "Request", &ImageOffers::request),
                      field(2, "Offers", &ImageOffers::offers),
                      field(3, "LacksManager", &ImageOffers::is_incomplete),
                      field(4, "MissingManager", &ImageOffers::missing_manager, since(7)),
                      field(5, "IsFromRegistry", &ImageOffers::is_from_registry, since(7)));
  }
  bool operator==(const ImageOffers&) const = default;
};

// Asks any node for a chunk of a manifest or configuration, or of a layer as an uncompressed tar
// archive.
struct BlobRequest {
  uint64_t request = 0;
  std::string digest;
  uint64_t offset = 0;  // in bytes

  static constexpr auto fields() {
    using B = BlobRequest;
    return field_list(field(1, "Request", &B::request), field(2, "Digest", &B::digest),
                      field(3, "Offset", &B::offset));
  }
  bool operator==(const BlobRequest&) const = default;
};

struct BlobChunk {
  uint64_t request = 0;
  std::string bytes;  // fewer than kBlobChunkBytes: the blob ends here
  bool is_missing = false;
  bool is_pulling = false;  // the node is pulling an image with this digest; ask again

  static constexpr auto fields() {
    using B = BlobChunk;
    return field_list(field(1, "Request", &B::request), field(2, "Bytes", &B::bytes),
                      field(3, "IsMissing", &B::is_missing), field(4, "IsComing", &B::is_pulling));
  }
  bool operator==(const BlobChunk&) const = default;
};

}  // namespace es::wire
