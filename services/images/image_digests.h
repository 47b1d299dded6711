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

}  // namespace es::images
