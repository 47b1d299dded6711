#include "services/shared/images/archive_plan.h"

#include <algorithm>
#include <utility>

#include "core/model/image_reference.h"
#include "platform/linux/layers/delta_archive.h"
#include "platform/linux/layers/rooted_dir.h"
#include "services/shared/images/image_config.h"
#include "services/shared/images/manifest.h"
#include "services/shared/images/reference.h"
#include "services/shared/images/saved_digests.h"
#include "services/shared/images/variants.h"
#include "services/shared/json/json.h"
#include "services/shared/json/lenient.h"

namespace es::images {

namespace {

// These bound the work for a hostile archive. They are meant to be above what real tools write.
constexpr int kMaxIndexDepth = 4;
constexpr size_t kMaxCandidates = 256;
constexpr size_t kMaxImages = 64;
constexpr int kMaxLinks = 8;
constexpr size_t kMaxArchiveTags = 256;  // of one image
// Indexes can refer to the same manifest or index several times. Each visit counts.
constexpr size_t kMaxDescriptors = 4096;
constexpr size_t kMaxVisitedBytes = 64 << 20;

// The manifests with the same name, each for a different platform.
struct NamedCandidates {
  std::string name;  // "busybox:latest"; empty: none
  std::vector<Candidate> candidates;
  std::string index = {};  // the digest of an index with this name; empty: none
};

class Planner {
 public:
  Planner(const layers::ArchiveContents& contents, const Platform& node)
      : contents_(&contents), node_(&node) {}

  Result<std::vector<PlannedImage>> from_docker_manifest(const std::string& text) const;
  Result<std::vector<PlannedImage>> from_oci_index(const std::string& text);

 private:
  Result<PlannedImage> docker_image(const json::Json& entry) const;
  Result<json::Json> json_document(const std::string& digest);
  Result<std::string> config_text(const json::Json& manifest);
  Result<Platform> configured_platform(const std::string& manifest_digest);
  Result<PlannedImage> oci_image(const Candidate& candidate);
  Status collect(const json::Json& descriptor, int depth, std::vector<Candidate>& candidates);
  bool has_blobs(const Candidate& candidate);
  Result<std::vector<Candidate>> choose(std::vector<Candidate> candidates);
  Result<std::string> document(const std::string& digest);
  Status attach_layers(PlannedImage& planned, const std::vector<std::string>& paths,
                       const std::vector<std::string>& digests) const;
  Result<std::string> follow_links(const std::string& path) const;

  const layers::ArchiveContents* contents_;
  const Platform* node_;
  size_t descriptors_ = 0;     // visited
  size_t document_bytes_ = 0;  // read
};

Error too_many_images() {
  return over_limit("more than " + std::to_string(kMaxImages) + " images in one archive");
}

bool is_index(const std::string& media_type) {
  return media_type.find("image.index") != media_type.npos ||
         media_type.find("manifest.list") != media_type.npos;
}

std::string blob_path(const std::string& digest) {
  return "blobs/sha256/" + digest.substr(digest.find(':') + 1);
}

Status add_tag(PlannedImage& planned, const std::string& name) {
  ES_TRY(std::string tag, familiar_reference(name));
  if (tag.find('@') != tag.npos) return {};
  auto& tags = planned.image.tags;
  if (std::find(tags.begin(), tags.end(), tag) == tags.end()) tags.push_back(std::move(tag));
  return {};
}

Result<std::string> Planner::follow_links(const std::string& path) const {
  ES_TRY(std::string at, layers::RootedDir::clean(path));
  for (int links = 0; links < kMaxLinks; ++links) {
    const auto link = contents_->links.find(at);
    if (link == contents_->links.end()) return at;
    at = link->second;
  }
  return invalid("the links in the archive form a loop");
}

Status Planner::attach_layers(PlannedImage& planned, const std::vector<std::string>& paths,
                              const std::vector<std::string>& digests) const {
  const auto& diff_ids = planned.image.layers;
  if (paths.size() != diff_ids.size())
    return invalid("the manifest lists " + std::to_string(paths.size()) +
                   " layers, but the configuration lists " + std::to_string(diff_ids.size()));
  for (size_t i = 0; i < paths.size(); ++i) {
    ES_TRY(const std::string path, follow_links(paths[i]));
    const auto found = contents_->layers.find(path);
    if (found == contents_->layers.end())
      return invalid("layer \"" + paths[i] + "\" is in the manifest, but not in the archive");
    const layers::PackedLayer& layer = found->second;
    const bool blob_fits = digests.empty() || layer.blob_digest == digests[i];
    if (!blob_fits || layer.diff_id != diff_ids[i])
      return invalid("layer \"" + paths[i] + "\" does not match its digest");
    planned.layers.push_back(&layer);
    planned.image.size_bytes += static_cast<int64_t>(layer.stats.content_bytes);
  }
  return {};
}

Result<PlannedImage> Planner::docker_image(const json::Json& entry) const {
  ES_TRY(const std::string config, json::text_member(entry, "Config"));
  ES_TRY(const std::vector<std::string> layers, json::texts_member(entry, "Layers"));
  ES_TRY(const std::vector<std::string> names, json::texts_member(entry, "RepoTags"));
  ES_TRY(const std::string path, follow_links(config));
  const auto text = contents_->documents.find(path);
  if (text == contents_->documents.end())
    return invalid("configuration \"" + config + "\" is in the manifest, but not in the archive");

  PlannedImage planned;
  planned.config_text = text->second;
  ES_TRY(planned.image, read_image_config(planned.config_text));
  // The name of the file contains its digest: "<digits>.json" or "blobs/sha256/<digits>".
  const std::string name = path.substr(path.rfind('/') + 1);
  const std::string named = "sha256:" + name.substr(0, name.find('.'));
  if (is_digest(named) && named != planned.image.id)
    return invalid("configuration \"" + config + "\" does not match the digest in its file name");
  if (names.size() > kMaxArchiveTags)
    return over_limit("the image has more than " + std::to_string(kMaxArchiveTags) + " names");
  for (const std::string& one : names) ES_CHECK(add_tag(planned, one));
  ES_CHECK(attach_layers(planned, layers, {}));
  return planned;
}

Result<std::vector<PlannedImage>> Planner::from_docker_manifest(const std::string& text) const {
  ES_TRY(const json::Json manifest, json::parse_image_document(text));
  if (!manifest.is_array() || manifest.empty())
    return invalid("manifest.json is not a list of images");
  if (manifest.size() > kMaxImages) return too_many_images();
  // Consecutive images with the same names are one image, if their platforms differ.
  std::vector<PlannedImage> images;
  std::vector<Variant> variants;
  std::vector<std::string> tags;
  for (const json::Json& entry : manifest) {
    ES_TRY(PlannedImage planned, docker_image(entry));
    const Platform platform = planned.image.platform;
    const bool is_variant = !tags.empty() && planned.image.tags == tags &&
                            std::ranges::none_of(variants, [&](const Variant& one) {
                              return one.listed.platform == platform;
                            });
    if (!is_variant && !variants.empty())
      ES_CHECK(add_variants(std::exchange(variants, {}), tags, {}, *node_, images));
    tags = planned.image.tags;
    variants.push_back({std::move(planned), {{}, platform}});
  }
  ES_CHECK(add_variants(std::move(variants), tags, {}, *node_, images));
  return images;
}

Result<std::string> Planner::document(const std::string& digest) {
  if (!is_digest(digest)) return invalid("\"" + digest.substr(0, 80) + "\" is not a sha256 digest");
  const auto found = contents_->documents.find(blob_path(digest));
  if (found == contents_->documents.end())
    return invalid(digest + " is listed in the archive, but not part of it");
  document_bytes_ += found->second.size();
  if (document_bytes_ > kMaxVisitedBytes)
    return over_limit("the archive's indexes refer to the same documents too often");
  if (layers::digest_of(found->second) != digest)
    return invalid("the content of " + digest + " does not match this digest");
  return found->second;
}

Result<json::Json> Planner::json_document(const std::string& digest) {
  ES_TRY(const std::string text, document(digest));
  return json::parse_image_document(text);
}

Result<std::string> Planner::config_text(const json::Json& manifest) {
  ES_TRY(const std::string digest, json::text_member(json::member(manifest, "config"), "digest"));
  return document(digest);
}

Result<Platform> Planner::configured_platform(const std::string& manifest_digest) {
  ES_TRY(const json::Json manifest, json_document(manifest_digest));
  ES_TRY(const std::string text, config_text(manifest));
  ES_TRY(const ports::Image image, read_image_config(text));
  return image.platform;
}

// Adds the image manifests below a descriptor of an index to `candidates`. Skips manifests that
// only sign or describe other manifests.
Status Planner::collect(const json::Json& descriptor, int depth,
                        std::vector<Candidate>& candidates) {
  if (++descriptors_ > kMaxDescriptors)
    return over_limit("the archive's indexes list too many manifests");
  if (depth > kMaxIndexDepth) return over_limit("the image indexes are nested too deeply");
  if (candidates.size() >= kMaxCandidates) return over_limit("the image has too many manifests");
  ES_TRY(const std::string digest, json::text_member(descriptor, "digest"));
  ES_TRY(const std::string type, json::text_member(descriptor, "mediaType"));
  if (is_index(type)) {
    ES_TRY(const json::Json index, json_document(digest));
    ES_TRY(const auto manifests, json::objects_member(index, "manifests"));
    for (const json::Json* one : manifests) ES_CHECK(collect(*one, depth + 1, candidates));
    return {};
  }
  ES_TRY(std::optional<Candidate> candidate, read_candidate(descriptor));
  if (!candidate) return {};
  // If the configuration has no platform either, this is not an image. That matters only if it is
  // chosen.
  if (candidate->platform.architecture.empty())
    candidate->platform = configured_platform(digest).value_or({});
  candidates.push_back(std::move(*candidate));
  return {};
}

// `docker save` writes the whole index, but only the images that it had, and of some only their
// manifests.
bool Planner::has_blobs(const Candidate& candidate) {
  const json::Json manifest = json_document(candidate.digest).value_or({});
  const auto is_there = [&](const json::Json& descriptor) {
    const std::string path = blob_path(json::text_member(descriptor, "digest").value_or(""));
    return contents_->documents.contains(path) || contents_->layers.contains(path) ||
           contents_->links.contains(path);
  };
  const json::Json& layers = json::member(manifest, "layers");
  return is_there(json::member(manifest, "config")) &&
         std::all_of(layers.begin(), layers.end(), is_there);
}

// Returns one candidate for each platform. That of this node is among them even if it is
// incomplete, so that the error says what is missing.
Result<std::vector<Candidate>> Planner::choose(std::vector<Candidate> candidates) {
  std::erase_if(candidates, [&](const Candidate& one) {
    return !contents_->documents.contains(blob_path(one.digest));
  });
  if (candidates.empty())
    return invalid("the archive contains none of the manifests that its index lists");
  if (candidates.size() == 1) return candidates;  // the user chose it by loading the file
  const Result<Candidate> best = best_candidate(candidates, *node_, "the archive");
  std::vector<Candidate> chosen;
  for (const Candidate& one : candidates) {
    const bool is_own = best.ok() && best->digest == one.digest;
    if (std::ranges::count(chosen, one.platform, &Candidate::platform) == 0 &&
        (is_own || (one.platform.os == node_->os && has_blobs(one))))
      chosen.push_back(one);
  }
  if (chosen.empty()) return best.error();
  return chosen;
}

Result<PlannedImage> Planner::oci_image(const Candidate& candidate) {
  ES_TRY(const json::Json manifest, json_document(candidate.digest));
  ES_TRY(const auto descriptors, json::objects_member(manifest, "layers"));
  std::vector<std::string> paths;
  std::vector<std::string> digests;
  for (const json::Json* descriptor : descriptors) {
    ES_TRY(std::string digest, json::text_member(*descriptor, "digest"));
    if (!is_digest(digest)) return invalid("a layer's digest is not a sha256 digest");
    paths.push_back(blob_path(digest));
    digests.push_back(std::move(digest));
  }
  PlannedImage planned;
  ES_TRY(planned.config_text, config_text(manifest));
  ES_TRY(planned.image, read_image_config(planned.config_text));
  ES_CHECK(attach_layers(planned, paths, digests));
  return planned;
}

// containerd and buildx write the full name into the first annotation and its tag into the second.
// skopeo and podman write only the second, which is then the full name. Like Docker, this function
// reads "first" as "first:latest", and ignores invalid names.
Result<std::string> name_of(const json::Json& descriptor) {
  const json::Json& annotations = json::member(descriptor, "annotations");
  ES_TRY(std::string name, json::text_member(annotations, "io.containerd.image.name"));
  if (name.empty()) {
    ES_TRY(name, json::text_member(annotations, "org.opencontainers.image.ref.name"));
  }
  const auto familiar = familiar_reference(name);
  return familiar.ok() && familiar->find('@') == familiar->npos ? *familiar : std::string();
}

Result<std::vector<PlannedImage>> Planner::from_oci_index(const std::string& text) {
  ES_TRY(const json::Json index, json::parse_image_document(text));
  ES_TRY(const auto descriptors, json::objects_member(index, "manifests"));
  std::vector<NamedCandidates> groups;
  for (const json::Json* descriptor : descriptors) {
    ES_TRY(const std::string name, name_of(*descriptor));
    auto group = std::find_if(groups.begin(), groups.end(), [&](const NamedCandidates& one) {
      return !name.empty() && one.name == name;
    });
    if (group == groups.end()) group = groups.insert(group, NamedCandidates{name, {}});
    if (groups.size() > kMaxImages) return too_many_images();
    ES_CHECK(collect(*descriptor, 0, group->candidates));
    if (is_index(json::text_member(*descriptor, "mediaType").value_or("")))
      group->index = json::text_member(*descriptor, "digest").value_or("");
  }
  std::erase_if(groups, [](const NamedCandidates& group) { return group.candidates.empty(); });
  if (groups.empty()) return invalid("the archive contains no image");
  std::vector<PlannedImage> images;
  for (const NamedCandidates& group : groups) {
    ES_TRY(const std::vector<Candidate> chosen, choose(group.candidates));
    std::vector<Variant> variants;
    for (const Candidate& one : chosen) {
      ES_TRY(PlannedImage planned, oci_image(one));
      ES_TRY(planned.manifests.emplace_back(), document(one.digest));
      planned.image.platforms = platforms_of(group.candidates);
      // Other nodes may have an image with this name for another platform.
      if (planned.image.platforms.size() == 1) planned.image.platforms.clear();
      variants.push_back({std::move(planned), one});
    }
    std::vector<std::string> tags;
    if (!group.name.empty()) tags = {group.name};
    std::string listing;
    if (variants.size() > 1) listing = document(group.index).value_or(text);
    ES_CHECK(add_variants(std::move(variants), tags, std::move(listing), *node_, images));
  }
  return images;
}

Result<bool> references_index(const std::string& text) {
  ES_TRY(const json::Json index, json::parse_image_document(text));
  ES_TRY(const auto descriptors, json::objects_member(index, "manifests"));
  for (const json::Json* descriptor : descriptors) {
    ES_TRY(const std::string type, json::text_member(*descriptor, "mediaType"));
    if (is_index(type)) return true;
  }
  return false;
}

}  // namespace

// Since version 25, `docker save` writes both files. manifest.json has all names. But if an image
// supports several platforms (an index in index.json), manifest.json lists only the platform of the
// machine that saved it.
Result<std::vector<PlannedImage>> plan_images(const layers::ArchiveContents& contents,
                                              const Platform& node) {
  Planner planner(contents, node);
  const auto manifest = contents.documents.find("manifest.json");
  const auto index = contents.documents.find("index.json");
  const bool has_manifest = manifest != contents.documents.end();
  const bool has_index = index != contents.documents.end();
  std::vector<PlannedImage> images;
  if (has_index && (!has_manifest || references_index(index->second).value_or(false))) {
    ES_TRY(images, planner.from_oci_index(index->second));
  } else if (has_manifest) {
    ES_TRY(images, planner.from_docker_manifest(manifest->second));
    load_digests(contents.documents, images);
  } else {
    return invalid(
        "this is not an image archive: it has neither manifest.json (docker save) nor index.json "
        "(OCI)");
  }
  add_listed_digests(contents.documents, images);
  return images;
}

void keep_allowed_names(const std::vector<std::string>& allowed, ports::Image& image) {
  std::erase_if(image.tags, [&](const std::string& tag) {
    const auto is_allowed = [&](const std::string& digest) {
      return std::ranges::count(allowed, tag + "@" + digest.substr(digest.find('@') + 1)) > 0;
    };
    return !is_allowed(image.id) && std::ranges::none_of(image.digests, is_allowed);
  });
  std::erase_if(image.indexed_tags, [&](const std::string& one) {
    return std::ranges::count(image.tags, one.substr(0, one.find('@'))) == 0;
  });
}

Result<PackedArchive> pack_archive(layers::ByteSource& archive, const layers::LayerStore& store,
                                   const Platform& node, const layers::ArchiveLimits& limits) {
  ES_TRY(layers::ArchiveContents contents,
         layers::read_whole_or_delta_archive(archive, store, limits));
  ES_TRY(std::vector<PlannedImage> images, plan_images(contents, node));
  ES_CHECK(store.sync());
  return PackedArchive{std::move(contents), std::move(images)};
}

}  // namespace es::images
