#include "services/shared/images/image_digests.h"

#include <algorithm>

#include <set>
#include "core/model/image_reference.h"

namespace es::images {

namespace {

std::string digest_part(const std::string& reference) {
  return reference.substr(reference.find('@') + 1);
}

// Returns the position of the last of `keys` that stands for the image, from 1; 0 if none does.
size_t position_in(const std::vector<uint64_t>& keys, const ports::Image& image) {
  std::set<uint64_t> own{image_key(image.id)};
  for (const std::string& tag : image.tags) own.insert(image_key(tag));
  for (const std::string& one : image.digests) own.insert(image_key(digest_part(one)));
  size_t position = keys.size();
  while (position > 0 && !own.contains(keys[position - 1])) --position;
  return position;
}

// Returns an empty string if the image has no name at all.
std::string repository_of(const ports::Image& image) {
  if (!image.tags.empty()) return image.tags[0].substr(0, image.tags[0].rfind(':'));
  return image.digests.empty() ? "" : image.digests[0].substr(0, image.digests[0].find('@'));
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
      all.back().load_count = image.load_count;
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
  if (!image.is_variant) return std::ranges::any_of(image.digests, is_superseded, digest_part);
  // A platform that has not changed between releases belongs to several indexes.
  return std::ranges::all_of(image.digests, is_superseded, digest_part);
}

const ports::Image* next_to_remove(const std::vector<ports::Image>& images,
                                   const ImageRetention& retention, Reclaim limit,
                                   const std::function<bool(const ports::Image&)>& is_in_use) {
  const ports::Image* first = nullptr;
  std::pair best(limit, SIZE_MAX);
  bool has_later_release = false;
  std::set<std::string> replaced{
      ""};  // the repositories of which the cluster has used a later image
  for (auto image = images.rbegin(); image != images.rend(); ++image) {
    const bool is_needed = position_in(retention.needed, *image) > 0;
    const size_t release = position_in(retention.released, *image);
    const bool is_old = image->is_copy ? replaced.contains(repository_of(*image))
                                       : is_collectable(*image, retention);
    if (is_needed || release > 0) replaced.insert(repository_of(*image));
    // The platforms of a release lose their names to each other while they are loaded.
    const bool is_dangling = image->tags.empty() && !image->is_variant && has_later_release;
    has_later_release = has_later_release || (is_needed && !image->is_copy);
    if (is_kept(*image, retention) || is_in_use(*image) ||
        (!image->is_copy && (is_needed || !(is_old || is_dangling))))
      continue;
    const std::pair rank(is_needed                ? Reclaim::kCopies
                         : is_old && release == 0 ? Reclaim::kSuperseded
                                                  : Reclaim::kUnneeded,
                         release);
    if (rank > best) continue;
    best = rank;
    first = &*image;
  }
  return first;
}

}  // namespace es::images
