#include "services/shared/images/image_source.h"

#include "core/model/image_reference.h"
#include "services/shared/images/image_config.h"
#include "services/shared/images/manifest.h"
#include "services/shared/json/json.h"
#include "services/shared/json/lenient.h"

namespace es::images {

namespace {

constexpr size_t kMaxManifestsInChain = 4;  // usually two: an index and a manifest

Result<std::string> fetch_verified(ImageSource& source,
                                   Result<std::string> (ImageSource::*fetch)(const std::string&),
                                   const std::string& digest) {
  if (!is_digest(digest))
    return invalid("a digest in the image's manifest is missing, or is not a sha256 digest");
  ES_TRY(std::string text, (source.*fetch)(digest));
  if (layers::digest_of(text) == digest) return text;
  return invalid("the content of " + digest + " does not match this digest");
}

Result<std::vector<Candidate>> read_candidates(const json::Json& index) {
  ES_TRY(const auto descriptors, json::objects_member(index, "manifests"));
  std::vector<Candidate> candidates;
  for (const json::Json* descriptor : descriptors) {
    ES_TRY(auto candidate, read_candidate(*descriptor));
    if (candidate) candidates.push_back(std::move(*candidate));
  }
  return candidates;
}

Status apply_config(std::string text, RemoteImage& remote) {
  ES_TRY(remote.planned.image, read_image_config(text));
  remote.planned.config_text = std::move(text);
  for (const std::string& diff_id : remote.planned.image.layers)
    remote.layers.push_back({diff_id, diff_id});
  return {};
}

Status apply_manifest(ImageSource& source, const json::Json& manifest, RemoteImage& remote) {
  ES_TRY(const std::string digest, json::text_member(json::member(manifest, "config"), "digest"));
  ES_TRY(std::string config, fetch_verified(source, &ImageSource::config, digest));
  ES_CHECK(apply_config(std::move(config), remote));
  ES_TRY(const auto descriptors, json::objects_member(manifest, "layers"));
  if (descriptors.size() != remote.layers.size())
    return invalid(
        "the manifest and the configuration of the image list different numbers of layers");
  for (size_t i = 0; i < descriptors.size(); ++i) {
    LayerBlob& layer = remote.layers[i];
    ES_TRY(layer.digest, json::text_member(*descriptors[i], "digest"));
    const json::Json& size = json::member(*descriptors[i], "size");
    if (!is_digest(layer.digest) || !size.is_number_integer() || size < 0)
      return invalid("a layer in the image's manifest has no valid digest or size");
    layer.size_bytes = size.get<uint64_t>();
  }
  return {};
}

// Tells documents apart by their content, because other nodes do not keep media types.
Status follow(ImageSource& source, const std::string& digest, const Platform& node,
              RemoteImage& remote) {
  if (remote.planned.manifests.size() == kMaxManifestsInChain)
    return over_limit("the image indexes are nested too deeply");
  ES_TRY(std::string text, fetch_verified(source, &ImageSource::manifest, digest));
  const json::Json document = json::parse_image_document(text).value_or({});
  const json::Json& version = json::member(document, "schemaVersion");
  if (version.is_null()) return apply_config(std::move(text), remote);
  if (version != 2)
    return unsupported(
        "the image's manifest has an obsolete format; push the image again with a newer tool");
  remote.planned.manifests.push_back(std::move(text));
  if (!document.contains("manifests")) return apply_manifest(source, document, remote);
  // Other programs could see another image under the same digest (CVE-2021-41190).
  if (document.contains("layers")) return invalid(digest + " is both an index and a manifest");
  ES_TRY(const std::vector<Candidate> candidates, read_candidates(document));
  if (candidates.size() == 1 && candidates[0].platform == Platform{})
    return follow(source, candidates[0].digest, node, remote);
  ES_TRY(const Candidate best, best_candidate(candidates, node, "the index"));
  ES_CHECK(follow(source, best.digest, node, remote));
  remote.planned.image.platform = platform_by_index(remote.planned.image.platform, best.platform);
  remote.planned.image.platforms = platforms_of(candidates);
  return {};
}

}  // namespace

Result<RemoteImage> describe_image(ImageSource& source, const std::string& digest,
                                   const Platform& node) {
  RemoteImage remote;
  ES_CHECK(follow(source, digest, node, remote));
  return remote;
}

Result<std::vector<Platform>> list_platforms(ImageSource& source, const std::string& digest) {
  ES_TRY(const std::string text, fetch_verified(source, &ImageSource::manifest, digest));
  ES_TRY(const json::Json document, json::parse_image_document(text));
  ES_TRY(const std::vector<Candidate> candidates, read_candidates(document));
  if (!candidates.empty()) return platforms_of(candidates);
  ES_TRY(const RemoteImage remote, describe_image(source, digest, {}));
  return std::vector{remote.planned.image.platform};
}

}  // namespace es::images
