#include "services/images/image_digests.h"

#include <algorithm>

#include "core/model/image_reference.h"

namespace es::images {

namespace {

std::string digest_part(const std::string& reference) {
  return reference.substr(reference.find('@') + 1);
}

}  // namespace

bool is_known_by(const ports::Image& image, std::string_view digest) {
  if (!is_digest(digest)) return false;
  return image.id == digest || std::ranges::any_of(image.digests, [&](const std::string& one) {
           return one.ends_with(digest);
         });
}

std::string digest_of_tag(const ports::Image& image, const std::string& tag) {
  for (const std::string& one : image.indexed_tags) {
    if (one.starts_with(tag + "@")) return digest_part(one);
  }
  const bool is_copied = image.is_copy || std::ranges::count(image.copied_tags, tag) > 0;
  return is_copied && !image.digests.empty() ? digest_part(image.digests.back()) : image.id;
}

std::vector<StoredImage> stored_images_of(const std::vector<ports::Image>& images) {
  std::vector<StoredImage> all;
  for (const ports::Image& image : images) {
    const size_t first = all.size();
    const ImageState state = image.is_copy ? ImageState::kCopied : ImageState::kLoaded;
    const auto add_unnamed = [&](std::string digest) {
      for (size_t i = first; i < all.size(); ++i) {
        if (all[i].digest == digest && all[i].state == state) return;
      }
      all.push_back({{}, std::move(digest), image.platform, state});
    };
    for (const std::string& tag : image.tags) {
      const bool is_copied = std::ranges::count(image.copied_tags, tag) > 0;
      all.push_back({tag, digest_of_tag(image, tag), image.platform,
                     is_copied ? ImageState::kCopied : state});
    }
    for (const std::string& one : image.digests) add_unnamed(digest_part(one));
    add_unnamed(image.id);
  }
  return all;
}

bool is_kept(const ports::Image& image, const ImageRetention& retention) {
  return std::ranges::any_of(retention.kept,
                             [&](const KeptImage& one) { return is_known_by(image, one.digest); });
}

bool is_collectable(const ports::Image& image, const ImageRetention& retention) {
  if (is_kept(image, retention)) return false;
  if (image.is_copy) return true;
  const auto is_superseded = [&](const std::string& digest) {
    return std::ranges::count(retention.superseded, digest) > 0;
  };
  for (const std::string& tag : image.tags) {
    if (std::ranges::count(image.copied_tags, tag) == 0 &&
        !is_superseded(digest_of_tag(image, tag)))
      return false;
  }
  if (image.digests.empty() || is_superseded(image.id)) return is_superseded(image.id);
  // A platform that has not changed between releases belongs to several indexes.
  return std::ranges::all_of(
      image.digests, [&](const std::string& one) { return is_superseded(digest_part(one)); });
}

}  // namespace es::images
