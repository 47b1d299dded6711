#pragma once
// The digests by which services are pinned to the images of this node.

#include <string>
#include <string_view>
#include <vector>

#include "core/ports/images.h"

namespace es::images {

// True if `digest` is the image's ID, or that of a manifest or index above it.
bool is_known_by(const ports::Image& image, std::string_view digest);

// Returns the digest of the index or manifest that `tag` stands for, or else the image's ID.
std::string digest_of_tag(const ports::Image& image, const std::string& tag);

// Describes the images for the leader, in the same order.
std::vector<StoredImage> stored_images_of(const std::vector<ports::Image>& images);

bool is_kept(const ports::Image& image, const ImageRetention& retention);
// True if the image is not kept, and either can be fetched again or is superseded under all its
// names.
bool is_collectable(const ports::Image& image, const ImageRetention& retention);

// How far a node goes to make room. Each includes those before it.
enum class Reclaim : uint8_t {
  kSuperseded,  // always: what a later image has replaced, and nothing needs
  kUnneeded,  // when room is low: also other copies, images without a name, and those of old releases
  kCopies,    // for a pull that would fail: also the copies for services that do not run here
};

// Returns the image that should go first; null if there is none. `images`: the oldest first.
const ports::Image* next_to_remove(const std::vector<ports::Image>& images,
                                   const ImageRetention& retention, Reclaim limit,
                                   const std::function<bool(const ports::Image&)>& is_in_use);

}  // namespace es::images
