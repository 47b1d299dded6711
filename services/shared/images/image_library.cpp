#include "services/shared/images/image_library.h"

#include <algorithm>
#include <cstdio>

#include "core/model/image_reference.h"
#include "platform/linux/layers/layer_conversion.h"
#include "services/shared/images/image_config.h"
#include "services/shared/images/image_digests.h"
#include "services/shared/images/manifest.h"
#include "services/shared/images/variants.h"
#include "services/shared/json/lenient.h"

namespace es::images {

namespace {

constexpr size_t kMaxTags = 1024;  // of one image; the index is rewritten for each change

IndexEntry entry_of(const PlannedImage& planned) {
  const ports::Image& image = planned.image;
  IndexEntry entry{
      image.id,        image.tags,        image.layers,  image.size_bytes, {},
      image.platforms, image.copied_tags, image.digests, image.is_copy,    image.indexed_tags,
      image.is_variant};
  entry.load_count = image.is_copy ? 0 : 1;
  for (const std::string& text : planned.manifests) entry.blobs.push_back(layers::digest_of(text));
  return entry;
}

// The configuration of a pulled image may name a wrong platform, so its stored index is asked.
Platform platform_of_copy(const layers::LayerStore& store, const IndexEntry& entry,
                          const Platform& configured) {
  Platform platform = configured;
  for (const std::string& digest : entry.blobs) {
    const std::string text =
        is_digest(digest) ? store.blob(digest, kMaxConfigBytes).value_or("") : "";
    const json::Json index = json::parse_image_document(text).value_or({});
    for (const json::Json* descriptor : json::objects_member(index, "manifests").value_or({})) {
      const std::optional<Candidate> listed = read_candidate(*descriptor).value_or(std::nullopt);
      if (!listed || std::ranges::count(entry.blobs, listed->digest) == 0) continue;
      platform = platform_by_index(configured, listed->platform);
      if (platform == configured) return platform;
    }
  }
  return platform;
}

Error too_many_names() {
  return over_limit("the image would have more than " + std::to_string(kMaxTags) + " names");
}

void remove_tags(Index& index, const std::set<std::string>& tags) {
  for (IndexEntry& entry : index.images) {
    for (auto* names : {&entry.tags, &entry.copied_tags, &entry.digests})
      std::erase_if(*names, [&](const std::string& tag) { return tags.contains(tag); });
    std::erase_if(entry.indexed_tags, [&](const std::string& one) {
      return tags.contains(one.substr(0, one.find('@')));
    });
  }
}

void remove_orphaned_variants(Index& index) {
  std::set<std::string> indexes;
  for (const IndexEntry& entry : index.images) {
    if (!entry.is_variant) indexes.insert(entry.digests.begin(), entry.digests.end());
  }
  std::erase_if(index.images, [&](const IndexEntry& entry) {
    return entry.is_variant && std::ranges::none_of(entry.digests, [&](const std::string& one) {
             return indexes.contains(one);
           });
  });
}

void add_missing(const std::vector<std::string>& from, std::vector<std::string>& to) {
  for (const std::string& one : from) {
    if (std::ranges::count(to, one) == 0) to.push_back(one);
  }
}

// A copy never takes a name that a user has given to an image.
void protect_user_tags(const Index& index, IndexEntry& entry) {
  for (const std::string& tag : std::vector(entry.copied_tags)) {
    const bool is_own = std::ranges::any_of(index.images, [&](const IndexEntry& old) {
      return std::ranges::count(old.tags, tag) > std::ranges::count(old.copied_tags, tag);
    });
    if (!is_own) continue;
    std::erase(entry.tags, tag);
    std::erase(entry.copied_tags, tag);
  }
}

// A name belongs to one image: the one that was loaded last. Errors: kLimit.
Status insert(Index& index, IndexEntry entry) {
  protect_user_tags(index, entry);
  remove_tags(index, {entry.tags.begin(), entry.tags.end()});
  for (IndexEntry& old : index.images) {
    if (old.id != entry.id) continue;
    if (old.tags.size() + entry.tags.size() > kMaxTags) return too_many_names();
    old.tags.insert(old.tags.end(), entry.tags.begin(), entry.tags.end());
    add_missing(entry.copied_tags, old.copied_tags);
    add_missing(entry.digests, old.digests);
    add_missing(entry.indexed_tags, old.indexed_tags);
    add_missing(entry.blobs, old.blobs);
    old.is_variant = old.is_variant && old.tags.empty() && (entry.is_variant || entry.is_copy);
    if (old.digests.size() > kMaxTags) return too_many_names();
    if (!entry.is_copy) old.platforms = std::move(entry.platforms);
    old.is_copy = old.is_copy && entry.is_copy;
    old.load_count += entry.load_count;
    return {};
  }
  index.images.push_back(std::move(entry));
  return {};
}

std::string index_path(const std::string& dir) { return dir + "/index"; }

}  // namespace

Result<ImageLibrary> ImageLibrary::open(const std::string& dir) {
  ES_TRY(layers::LayerStore store, layers::LayerStore::open(dir));
  ImageLibrary library(dir, std::move(store));
  auto index = read_index(index_path(dir));
  if (!index.ok() && index.error().code != Errc::kCorrupt) return std::move(index).error();
  if (index.ok()) {
    library.index_ = std::move(index).value();
    ES_CHECK(library.read_images());
  } else {
    const std::string aside = index_path(dir) + ".damaged";
    if (std::rename(index_path(dir).c_str(), aside.c_str()) != 0) return std::move(index).error();
    library.warnings_.push_back(index.error().message + " and was moved to " + aside +
                                "; load the images again");
  }
  ES_CHECK(library.collect_garbage(library.index_));
  return library;
}

// Removes images with missing or damaged parts from the index. If the disk fails to read an image,
// the image stays in the index: the next attempt may succeed.
Status ImageLibrary::read_images() {
  images_.clear();
  warnings_.clear();
  Index kept;
  for (IndexEntry& entry : index_.images) {
    const auto text =
        is_digest(entry.id) ? store_.blob(entry.id, kMaxConfigBytes) : corrupt("not a digest");
    if (!text.ok() && text.error().code == Errc::kIo) {
      warnings_.push_back("image " + entry.id + " cannot be used: " + text.error().message +
                          "; if the problem persists, load it again");
      kept.images.push_back(std::move(entry));
      continue;
    }
    auto image = text.ok() ? read_image_config(*text) : Result<ports::Image>(text.error());
    bool layers = image.ok();
    for (const std::string& diff_id : entry.layers)
      layers = layers && is_digest(diff_id) && store_.has_layer(diff_id);
    if (!layers) {
      warnings_.push_back("image " + entry.id + " is damaged; load it again");
      continue;
    }
    image->tags = entry.tags;
    image->copied_tags = entry.copied_tags;
    image->digests = entry.digests;
    image->is_copy = entry.is_copy;
    image->indexed_tags = entry.indexed_tags;
    image->is_variant = entry.is_variant;
    image->load_count = entry.load_count;
    image->size_bytes = entry.size_bytes;
    image->platforms = entry.platforms;
    if (!entry.platforms.empty())
      image->platform = platform_of_copy(store_, entry, image->platform);
    images_.push_back(std::move(image).value());
    kept.images.push_back(std::move(entry));
  }
  index_ = std::move(kept);
  return {};
}

Result<std::vector<std::string>> ImageLibrary::add_images(const std::vector<PlannedImage>& images) {
  auto loaded = try_add_images(images);
  // Otherwise, the data that it added before it failed would fill the disk until the next start.
  if (!loaded.ok()) (void)collect_garbage(index_);
  return loaded;
}

Result<std::vector<std::string>> ImageLibrary::try_add_images(
    const std::vector<PlannedImage>& planned) {
  std::vector<std::string> names;
  Index index = index_;
  for (const PlannedImage& one : planned) {
    for (const layers::PackedLayer* layer : one.layers) ES_CHECK(store_.add_layer(*layer));
    for (const std::string& diff_id : one.image.layers)
      ES_CHECK(layers::keep_readable_after_rollback(store_, diff_id));
    for (const std::string& text : one.manifests)
      ES_CHECK(store_.put_blob(layers::digest_of(text), text));
    ES_CHECK(store_.put_blob(one.image.id, one.config_text));
    ES_CHECK(insert(index, entry_of(one)));
    names.insert(names.end(), one.image.tags.begin(), one.image.tags.end());
    if (one.image.tags.empty() && !one.image.is_variant) names.push_back(one.image.id);
  }
  ES_CHECK(commit(std::move(index)));
  return names;
}

void ImageLibrary::release(const std::vector<std::string>& diff_ids) {
  for (const std::string& one : diff_ids) held_.erase(held_.find(one));
}

Status ImageLibrary::tag(const std::string& id, const std::string& tag, const std::string& digest) {
  Index index = index_;
  remove_tags(index, {tag});
  const auto entry = std::find_if(index.images.begin(), index.images.end(),
                                  [&](const IndexEntry& one) { return one.id == id; });
  if (entry == index.images.end()) return not_found("No such image: " + id);
  if (entry->tags.size() >= kMaxTags) return too_many_names();
  entry->tags.push_back(tag);
  if (!digest.empty() && digest != id) entry->indexed_tags.push_back(tag + "@" + digest);
  entry->is_copy = false;  // no registry has it under this name
  entry->is_variant = false;
  ++entry->load_count;
  return commit(std::move(index));
}

Status ImageLibrary::create_index(const std::string& tag, const std::vector<std::string>& digests,
                                  const Platform& node) {
  std::vector<Variant> variants;
  for (const std::string& digest : digests) {
    if (!is_digest(digest)) return invalid("an image of the index is not given by its digest");
    bool is_found = false;
    for (const ports::Image& image : images_) {
      if (image.is_copy || !is_known_by(image, digest)) continue;
      is_found = true;
      Variant variant{{}, {{}, image.platform}};
      ES_TRY(variant.planned.config_text, store_.blob(image.id, kMaxConfigBytes));
      ES_TRY(variant.planned.image, read_image_config(variant.planned.config_text));
      std::erase_if(variants,
                    [&](const Variant& one) { return one.listed.platform == image.platform; });
      variants.push_back(std::move(variant));
    }
    if (!is_found) return not_found("No such image: " + digest);
  }
  if (variants.empty()) return invalid("an index needs an image");
  std::vector<PlannedImage> planned;
  ES_CHECK(add_variants(std::move(variants), {tag}, {}, node, planned));
  ES_CHECK(add_images(planned));
  return {};
}

Status ImageLibrary::mark_copied(const std::string& tag) {
  Index index = index_;
  for (IndexEntry& entry : index.images) {
    if (std::ranges::count(entry.tags, tag) > 0) add_missing({tag}, entry.copied_tags);
  }
  return index == index_ ? Status() : commit(std::move(index));
}

Status ImageLibrary::untag(const std::string& tag) {
  Index index = index_;
  remove_tags(index, {tag});
  return index == index_ ? Status() : commit(std::move(index));
}

Status ImageLibrary::remove(const std::string& id) {
  Index index = index_;
  std::erase_if(index.images, [&](const IndexEntry& entry) { return entry.id == id; });
  if (index == index_) return {};
  remove_orphaned_variants(index);
  const bool written = commit(index).ok();
  const Status collected = collect_garbage(index);
  // If the disk was full, the new index may fit now. If it does not, the old one is good enough:
  // read_images() drops the image, because its configuration is gone.
  if (!written && !commit(std::move(index)).ok()) ES_CHECK(read_images());
  return collected;
}

Status ImageLibrary::commit(Index index) {
  ES_CHECK(write_index(index_path(dir_), index));
  index_ = std::move(index);
  return read_images();
}

Status ImageLibrary::collect_garbage(const Index& index) {
  std::set<std::string> layers(held_.begin(), held_.end());
  std::set<std::string> blobs;
  for (const IndexEntry& entry : index.images) {
    layers.insert(entry.layers.begin(), entry.layers.end());
    blobs.insert(entry.blobs.begin(), entry.blobs.end());
    blobs.insert(entry.id);
  }
  return store_.keep_only(layers, blobs);
}

}  // namespace es::images
