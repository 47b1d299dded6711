#include "services/shared/images/saved_archive.h"

#include <map>

#include "platform/linux/layers/tar_writer.h"
#include "services/shared/images/image_config.h"
#include "services/shared/images/reference.h"
#include "services/shared/images/saved_digests.h"
#include "services/shared/json/json.h"

namespace es::images {

namespace {

using json::Json;

std::string path_in_layout(const std::string& digest) { return "blobs/sha256/" + digest.substr(7); }

Json descriptor_of(const std::string& type, const std::string& digest, uint64_t size) {
  return {{"mediaType", "application/vnd.oci.image." + type}, {"digest", digest}, {"size", size}};
}

class SavedArchive final : public layers::TarWriter {
 public:
  SavedArchive(const layers::LayerStore& store, std::vector<ports::Image> images, bool with_digests)
      : store_(store), with_digests_(with_digests), images_(std::move(images)) {}

 private:
  Result<std::optional<Member>> next_member() override {
    if (!images_.empty()) ES_CHECK(describe_all());
    Member member;
    member.entry.kind = layers::TarEntry::Kind::kFile;
    member.entry.mode = 0644;
    if (!layer_sizes_.empty()) {
      const auto layer = layer_sizes_.extract(layer_sizes_.begin());
      ES_TRY(auto archive, store_.layer_archive(layer.key()));
      member.entry.path = path_in_layout(layer.key());
      member.entry.size = layer.mapped();
      member.content = std::make_unique<layers::VerifiedSource>(
          std::move(archive), layer.key(),
          corrupt("layer " + layer.key() + " has changed on this node's disk"));
    } else if (!documents_.empty()) {
      const auto document = documents_.extract(documents_.begin());
      member.entry.path = document.key();
      member.entry.size = document.mapped().size();
      member.content = std::make_unique<layers::StringSource>(document.mapped());
    }
    return member.content ? std::optional(std::move(member)) : std::nullopt;
  }

  Status describe_all() {
    Json index{{"schemaVersion", 2}};
    Json list;
    if (with_digests_) documents_ = save_digests(store_, images_);
    for (const ports::Image& image : std::exchange(images_, {})) {
      ES_TRY(Json manifest, add_manifest(image));
      if (image.tags.empty()) index["manifests"].push_back(manifest);
      for (const std::string& tag : image.tags) {
        ES_TRY(const RemoteName name, RemoteName::parse(tag));
        manifest["annotations"]["io.containerd.image.name"] =
            name.registry + "/" + name.path + ":" + name.tag;
        manifest["annotations"]["org.opencontainers.image.ref.name"] = name.tag;
        index["manifests"].push_back(manifest);
      }
      std::vector<std::string> paths;
      for (const std::string& diff_id : image.layers) paths.push_back(path_in_layout(diff_id));
      list.push_back(
          {{"Config", path_in_layout(image.id)}, {"RepoTags", image.tags}, {"Layers", paths}});
    }
    documents_["index.json"] = json::print(index);
    documents_["manifest.json"] = json::print(list);
    documents_["oci-layout"] = R"({"imageLayoutVersion":"1.0.0"})";
    return {};
  }

  // These return a descriptor.
  Result<Json> add_manifest(const ports::Image& image) {
    ES_TRY(const std::string config, store_.blob(image.id, kMaxConfigBytes));
    Json manifest{{"schemaVersion", 2},
                  {"config", add_document("config.v1+json", config)},
                  {"layers", Json::array()}};
    for (const std::string& diff_id : image.layers) {
      ES_TRY(const layers::RecipeSummary sizes, store_.layer_summary(diff_id));
      layer_sizes_[diff_id] = sizes.archive_bytes;
      manifest["layers"].push_back(descriptor_of("layer.v1.tar", diff_id, sizes.archive_bytes));
    }
    return add_document("manifest.v1+json", json::print(manifest));
  }
  Json add_document(const char* type, const std::string& text) {
    const std::string digest = layers::digest_of(text);
    documents_[path_in_layout(digest)] = text;
    return descriptor_of(type, digest, text.size());
  }

  const layers::LayerStore& store_;
  const bool with_digests_;
  // What is still to be written.
  std::vector<ports::Image> images_;
  std::map<std::string, uint64_t> layer_sizes_;   // by diff ID
  std::map<std::string, std::string> documents_;  // by path
};

}  // namespace

std::unique_ptr<layers::ByteSource> save_images(const layers::LayerStore& store,
                                                std::vector<ports::Image> images,
                                                bool with_digests) {
  return std::make_unique<SavedArchive>(store, std::move(images), with_digests);
}

}  // namespace es::images
