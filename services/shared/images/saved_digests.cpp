#include "services/shared/images/saved_digests.h"

#include <algorithm>
#include <functional>

#include "core/base/base64.h"
#include "core/model/image_reference.h"
#include "core/wire/codec.h"
#include "services/shared/images/image_index.h"
#include "services/shared/images/reference.h"
#include "services/shared/images/variants.h"
#include "services/shared/json/json.h"
#include "services/shared/json/lenient.h"

namespace es::images {

namespace {

constexpr const char* kDigestsDocument = "edgeswarm.json";
// These bound the work for a hostile archive.
constexpr size_t kMaxSavedDigests = 64;  // of one image
constexpr size_t kMaxProofBytes = 64 << 10;

// Returns the document with this digest; empty if there is none.
using DocumentLookup = std::function<std::string(const std::string& digest)>;

std::string document_path(const std::string& digest) { return "blobs/sha256/" + digest.substr(7); }

// Returns the documents that lead from `reference`, "app@sha256:…", to the configuration `id`: a
// manifest, or an index and a manifest. Empty if there are none.
std::vector<std::string> proof_of(const std::string& reference, const std::string& id,
                                  const DocumentLookup& find) {
  const auto names_image = [&](const json::Json& descriptor) {
    return json::text_at(descriptor, "/digest") == id;
  };
  const std::string text = find(reference.substr(reference.find('@') + 1));
  const json::Json top = json::parse_image_document(text).value_or({});
  if (names_image(json::member(top, "config"))) return {text};
  size_t count = 0;
  for (const json::Json& descriptor : json::member(top, "manifests")) {
    if (names_image(descriptor)) return {text};  // an index of add_variants()
    if (++count > 2 * kMaxVariants) break;
    const std::string manifest = find(json::text_at(descriptor, "/digest"));
    if (names_image(json::member(json::parse_image_document(manifest).value_or({}), "config")))
      return {text, manifest};
  }
  return {};
}

DocumentLookup lookup_in(const ArchiveDocuments& documents) {
  return [&documents](const std::string& digest) {
    const auto found = is_digest(digest) ? documents.find(document_path(digest)) : documents.end();
    const bool is_valid = found != documents.end() && found->second.size() <= kMaxProofBytes &&
                          layers::digest_of(found->second) == digest;
    return is_valid ? found->second : std::string();
  };
}

void apply_digests(const IndexEntry& saved, const DocumentLookup& find, PlannedImage& planned) {
  ports::Image& image = planned.image;
  for (size_t i = 0; i < std::min(saved.digests.size(), kMaxSavedDigests); ++i) {
    const std::string& reference = saved.digests[i];
    const size_t at = reference.find('@');
    if (at == reference.npos || familiar_reference(reference).value_or("") != reference) continue;
    const std::vector<std::string> proof = proof_of(reference, image.id, find);
    if (proof.empty()) continue;
    planned.manifests.insert(planned.manifests.end(), proof.begin(), proof.end());
    image.digests.push_back(reference);
    for (const std::string& tag : image.tags) {
      if (std::ranges::count(saved.indexed_tags, tag + reference.substr(at)) > 0)
        image.indexed_tags.push_back(tag + reference.substr(at));
    }
  }
  if (image.digests.empty() || saved.platforms.size() > kMaxVariants) return;
  image.platforms = saved.platforms;
  image.is_variant = saved.is_variant && image.tags.empty();
}

}  // namespace

ArchiveDocuments save_digests(const layers::LayerStore& store,
                              const std::vector<ports::Image>& images) {
  const DocumentLookup find = [&store](const std::string& digest) {
    return is_digest(digest) ? store.blob(digest, kMaxProofBytes).value_or("") : "";
  };
  ArchiveDocuments documents;
  Index index;
  for (const ports::Image& image : images) {
    IndexEntry& entry = index.images.emplace_back();
    entry.id = image.id;
    entry.digests = image.digests;
    entry.indexed_tags = image.indexed_tags;
    entry.platforms = image.platforms;
    entry.is_variant = image.is_variant;
    for (const std::string& reference : image.digests) {
      for (std::string& text : proof_of(reference, image.id, find)) {
        const std::string path = document_path(layers::digest_of(text));
        documents[path] = std::move(text);
      }
    }
  }
  documents[kDigestsDocument] = json::print({{"Index", base64(wire::encode(index))}});
  return documents;
}

void load_digests(const ArchiveDocuments& documents, std::vector<PlannedImage>& images) {
  const auto listed = documents.find(kDigestsDocument);
  if (listed == documents.end()) return;
  const DocumentLookup find = lookup_in(documents);
  const std::string encoded =
      json::text_at(json::parse_image_document(listed->second).value_or({}), "/Index");
  const Index index = wire::decode<Index>(from_base64(encoded).value_or("")).value_or({});
  for (PlannedImage& planned : images) {
    const auto saved = std::ranges::find(index.images, planned.image.id, &IndexEntry::id);
    if (saved != index.images.end() && planned.image.digests.empty())
      apply_digests(*saved, find, planned);
  }
}

// The archives of `image save` have manifests of their own, which no user knows.
void add_listed_digests(const ArchiveDocuments& documents, std::vector<PlannedImage>& images) {
  const auto listed = documents.find("index.json");
  if (listed == documents.end() || documents.contains(kDigestsDocument)) return;
  const json::Json index = json::parse_image_document(listed->second).value_or({});
  size_t count = 0;
  for (const json::Json& descriptor : json::member(index, "manifests")) {
    if (++count > kMaxSavedDigests) return;
    const std::string pin = "@" + json::text_at(descriptor, "/digest");
    std::string repository;  // the other platforms of an image follow it without a name
    for (PlannedImage& planned : images) {
      ports::Image& image = planned.image;
      if (!image.is_variant)
        repository = image.tags.empty() ? "" : image.tags[0].substr(0, image.tags[0].rfind(':'));
      // An image for several platforms has the digest of its index, and ends with that one.
      if (repository.empty() || !image.platforms.empty() ||
          std::ranges::count(image.digests, repository + pin) > 0)
        continue;
      const std::vector<std::string> proof = proof_of(pin, image.id, lookup_in(documents));
      if (proof.empty()) continue;
      planned.manifests.insert(planned.manifests.end(), proof.begin(), proof.end());
      image.digests.insert(image.digests.begin(), repository + pin);
    }
  }
}

}  // namespace es::images
