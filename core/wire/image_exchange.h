#pragma once
// Messages with which nodes find and copy images (docs/internals/design/images.md#distribution).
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

// The most that one reply carries. Raft's entries share the connection and wait behind it, so a
// node asks for less on a slow link (core/distribution/ledbat.h).
constexpr size_t kBlobChunkBytes = 64 << 10;

// Asks the leader which nodes have an image. For a digest, the leader assigns one source.
struct ImageSearch {
  uint64_t request = 0;
  std::string key;  // a digest, or "name:tag"
  Platform platform;
  bool cannot_pull = false;           // even if there is no source
  bool needs_root = false;            // the source must have the image, or pull it
  std::vector<NodeId> excluded = {};  // must not be the source
  std::vector<NodeId> slow = {};      // only if there is no other source; the slowest first

  static constexpr auto kFields = field_list(
      field(1, "Request", &ImageSearch::request), field(2, "Key", &ImageSearch::key),
      field(3, "Platform", &ImageSearch::platform),
      field(5, "CannotPull", &ImageSearch::cannot_pull),
      field(6, "NeedsRoot", &ImageSearch::needs_root), field(7, "Excluded", &ImageSearch::excluded),
      field(8, "Slow", &ImageSearch::slow));
};

// From the leader: asks whether the receiver has an image.
struct ImagePoll {
  ImageSearch search;

  static constexpr auto kFields = field_list(field(1, "Search", &ImagePoll::search));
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
  bool is_compat = false;     // a 32-bit image for a 64-bit node; set by the node that offers it
  std::string hostname = {};  // of the node, for messages to the user; set by the leader
  NodeId source = {};         // from which the node is fetching; empty: the registry
  bool is_foreign = false;    // the image does not suit the platform of the search

  static constexpr auto kFields = field_list(
      field(1, "ImageID", &ImageOffer::image_id), field(2, "IsOriginal", &ImageOffer::is_original),
      field(3, "CreatedAt", &ImageOffer::created_at), field(4, "Node", &ImageOffer::node),
      field(5, "Address", &ImageOffer::address), field(6, "IsManager", &ImageOffer::is_manager),
      field(7, "IsCompat", &ImageOffer::is_compat), field(9, "Hostname", &ImageOffer::hostname),
      field(10, "Source", &ImageOffer::source), field(11, "IsForeign", &ImageOffer::is_foreign));
  bool operator==(const ImageOffer&) const = default;
};

// The reply to an ImageSearch or an ImagePoll.
struct ImageOffers {
  uint64_t request = 0;
  std::vector<ImageOffer> offers;
  // A node that seems to be up has not replied to the poll. For a name, only managers count.
  bool is_incomplete = false;
  // The host name of one that has not replied, or is down. For a digest: of any node that is down,
  // and has reported the image.
  std::string missing_manager = {};
  bool is_from_registry = false;  // the root above the assigned source pulls the image

  static constexpr auto kFields = field_list(
      field(1, "Request", &ImageOffers::request), field(2, "Offers", &ImageOffers::offers),
      field(3, "LacksManager", &ImageOffers::is_incomplete),
      field(4, "MissingManager", &ImageOffers::missing_manager),
      field(5, "IsFromRegistry", &ImageOffers::is_from_registry));
  bool operator==(const ImageOffers&) const = default;
};

// What a BlobRequest asks for (docs/internals/design/images.md#distribution). Beyond the end of a
// blob, each part is empty.
enum class BlobPart : uint8_t {
  kChunk = 0,      // kBlobChunkBytes of a manifest or of a configuration; fewer at the end
  kPresence = 1,   // no bytes; the sender has the layer, or has begun to unpack it
  kChunkList = 2,  // of a segment of a layer
  kFrame = 3,      // a segment of a layer, compressed
};
constexpr auto enum_names(BlobPart) {
  return std::array{EnumName{BlobPart::kChunk, "chunk"}, EnumName{BlobPart::kPresence, "presence"},
                    EnumName{BlobPart::kChunkList, "chunk-list"},
                    EnumName{BlobPart::kFrame, "frame"}};
}

// Asks any node for a range of the bytes of a part of a blob.
struct BlobRequest {
  uint64_t request = 0;
  std::string digest;
  uint64_t position = 0;  // of a chunk, in bytes; otherwise the number of the segment
  BlobPart part = BlobPart::kChunk;
  std::string omitted;       // the chunks that a frame leaves out
  uint32_t range_start = 0;  // in bytes
  uint32_t range_bytes = 0;  // at most kBlobChunkBytes
  std::string image;         // the digest by which the requester has searched for the image

  static constexpr auto kFields = field_list(
      field(1, "Request", &BlobRequest::request), field(2, "Digest", &BlobRequest::digest),
      field(3, "Offset", &BlobRequest::position), field(4, "Part", &BlobRequest::part),
      field(5, "Omitted", &BlobRequest::omitted), field(6, "RangeStart", &BlobRequest::range_start),
      field(7, "RangeBytes", &BlobRequest::range_bytes), field(8, "Image", &BlobRequest::image));
};

struct BlobChunk {
  uint64_t request = 0;
  std::string bytes;  // of the range; fewer where the part ends
  bool is_missing = false;
  bool is_coming = false;  // with `is_missing`: the node is fetching the image, or busy; ask again
  // Ranges with the same tag belong to the same bytes (RFC 9110 §8.8.3); two nodes may compress a
  // segment differently. It is 0 only with `is_missing`.
  uint64_t entity_tag = 0;
  uint32_t part_bytes = 0;
  uint32_t waited_us = 0;  // how long the request has waited at the sender
  uint32_t receivers = 0;  // nodes that the sender is serving

  static constexpr auto kFields = field_list(
      field(1, "Request", &BlobChunk::request), field(2, "Bytes", &BlobChunk::bytes),
      field(3, "IsMissing", &BlobChunk::is_missing), field(4, "IsComing", &BlobChunk::is_coming),
      field(5, "EntityTag", &BlobChunk::entity_tag), field(6, "PartBytes", &BlobChunk::part_bytes),
      field(7, "WaitedUs", &BlobChunk::waited_us), field(8, "Receivers", &BlobChunk::receivers));
};

}  // namespace es::wire
