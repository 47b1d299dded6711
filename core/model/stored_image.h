#pragma once
// What the cluster knows about loaded images, which no registry can supply again
// (docs/internals/design/images.md#loaded-images).

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/fields.h"
#include "core/base/time.h"
#include "core/model/platform.h"

namespace es {

// Of one node. Beyond this, it reports the images that are in use, and the newest.
constexpr size_t kMaxStoredImages = 256;

enum class ImageState : uint8_t {
  kLoaded = 0,  // by a user, on this node
  kCopied = 1,  // from another node; reported only while the leader wants the node to keep it
  kFailed = 2,  // the node was told to copy it, and has not succeeded so far
};
constexpr auto enum_names(ImageState) {
  return std::array{EnumName{ImageState::kLoaded, "loaded"},
                    EnumName{ImageState::kCopied, "copied"},
                    EnumName{ImageState::kFailed, "failed"}};
}

// One platform of an image on a node, under one of its names.
struct StoredImage {
  std::string name;    // "app:1"; empty: none
  std::string digest;  // of its index if it has several platforms, or else its ID
  Platform platform;
  ImageState state = ImageState::kLoaded;
  // The leader sets these three.
  uint64_t sequence = 0;       // higher for an image that got the same name later, on any node
  bool is_superseded = false;  // a service has used it, and has moved on beyond its rollback
  WallTime named_at = {};      // when it got its `sequence`; for display only
  uint64_t load_count = 0;     // how often a user has loaded or tagged it on this node
  // Set by the leader: no node had loaded this image. The node keeps it only for a failover.
  bool is_from_registry = false;
  // Set by the leader: a pull has found a newer image for its name, and nobody has loaded it since.
  bool is_pulled_over = false;

  static constexpr auto kFields = field_list(
      field(1, "Name", &StoredImage::name), field(2, "Digest", &StoredImage::digest),
      field(3, "Platform", &StoredImage::platform), field(4, "State", &StoredImage::state),
      field(5, "Sequence", &StoredImage::sequence),
      field(6, "Superseded", &StoredImage::is_superseded),
      field(7, "NamedAt", &StoredImage::named_at),
      field(8, "LoadCount", &StoredImage::load_count, since(12)),
      field(9, "FromRegistry", &StoredImage::is_from_registry, since(12)),
      field(10, "PulledOver", &StoredImage::is_pulled_over, since(14)));
  bool operator==(const StoredImage&) const = default;
};

// What the registry of its name knows of a loaded image.
enum class LoadedOrigin : uint8_t {
  kUnknown,  // The repository lacks the image, so it may have been built locally.
  kEarlier,  // The repository has the image, but the name means another one by now.
  kCurrent,
};

struct KeptImage {
  std::string digest;
  Platform platform;
  std::string reference;  // by which the node copies it if it lacks it; empty: it must not

  static constexpr auto kFields =
      field_list(field(1, "Digest", &KeptImage::digest), field(2, "Platform", &KeptImage::platform),
                 field(3, "Reference", &KeptImage::reference));
  bool operator==(const KeptImage&) const = default;
};

// What the leader tells a node about its images.
struct ImageRetention {
  std::vector<KeptImage> kept;          // at most kMaxStoredImages; nothing removes them
  std::vector<std::string> superseded;  // digests; removed unless one of the lists below has them

  // "app:1@sha256:…": names that a user has since given to another image on another manager
  std::vector<std::string> outdated = {};
  // Values of image_key(), sorted: of services, their rollbacks, and releases under way. Empty: not known.
  std::vector<uint64_t> needed = {};
  std::vector<uint64_t> released = {};  // those of the other kept releases, the oldest first

  bool keeps(std::string_view digest) const;

  static constexpr auto kFields = field_list(
      field(1, "Kept", &ImageRetention::kept), field(2, "Superseded", &ImageRetention::superseded),
      field(3, "Outdated", &ImageRetention::outdated), field(4, "Needed", &ImageRetention::needed),
      field(5, "Released", &ImageRetention::released));
  bool operator==(const ImageRetention&) const = default;
};

// The image of a service, in the terms of StoredImage.
struct ImagePin {
  std::string name;    // in Docker's short form, with a tag; empty: only a digest or an ID is given
  std::string digest;  // empty: not pinned

  // Both parts are empty if `reference` is not valid.
  static ImagePin parse(std::string_view reference);
};

// Returns a hash of a digest, or of a name that is not pinned. With the digest itself, any node could
// fetch the image.
uint64_t image_key(std::string_view digest_or_name);
inline uint64_t image_key(const ImagePin& pin) {
  return image_key(pin.digest.empty() ? pin.name : pin.digest);
}

}  // namespace es
