#include "services/client/stack/file_image.h"

#include "core/base/ascii.h"
#include "core/base/text.h"
#include "platform/linux/layers/layer_store.h"
#include "services/client/console/document.h"
#include "services/shared/images/image_config.h"

namespace es::client {

namespace {

// The configuration names the digest of the layer, so it comes after the layer.
class FileImageArchive final : public layers::TarWriter {
 public:
  FileImageArchive(const ProjectPath& source, uint64_t layer_bytes)
      : name_(source.image), tree_(source.walk(), true), layer_bytes_(layer_bytes) {}

 private:
  struct LayerContent final : layers::ByteSource {
    explicit LayerContent(layers::ByteSource& layer) : from(layer) {}
    Result<std::string_view> next() override { return from.next(); }
    layers::ByteSource& from;
  };

  Result<std::optional<Member>> next_member() override {
    Member member{{}, nullptr};
    Json document;
    switch (count_++) {
      case 0:
        member.entry.path = "layer.tar";
        member.entry.size = layer_bytes_;
        member.content = std::make_unique<LayerContent>(layer_);
        break;
      case 1:
        document["architecture"] = images::kAnyArchitecture;
        document["os"] = "linux";
        document["rootfs"]["type"] = "layers";
        document["rootfs"]["diff_ids"].push_back(layer_.digest());
        member = text_member("config.json", json::print(document));
        break;
      case 2:
        document[0]["Config"] = "config.json";
        document[0]["RepoTags"].push_back(name_);
        document[0]["Layers"].push_back("layer.tar");
        member = text_member("manifest.json", json::print(document));
        break;
      default:
        return std::optional<Member>();
    }
    member.entry.kind = layers::TarEntry::Kind::kFile;
    member.entry.mode = 0644;
    return std::optional(std::move(member));
  }

  std::string name_;
  layers::PackedTree tree_;
  layers::HashedSource layer_{tree_};
  uint64_t layer_bytes_;
  int count_ = 0;
};

}  // namespace

std::string file_image_repository(const std::string& stack, const std::string& relative_path) {
  constexpr size_t kMaxTextBytes = 64;
  std::string name = "stack-files/";
  for (const char c : lowered(stack + "/" + relative_path).substr(0, kMaxTextBytes) + "/") {
    if (is_alphanumeric(c) || is_alphanumeric(name.back())) name += is_alphanumeric(c) ? c : '-';
  }
  return name + layers::digest_of(stack + "/" + relative_path).substr(sizeof "sha256", 8);
}

Result<std::unique_ptr<layers::ByteSource>> open_file_image(const ProjectPath& source) {
  layers::PackedTree tree(source.walk(), true);
  for (uint64_t bytes = 0; bytes <= layers::LayerLimits().max_bytes;) {
    ES_TRY(const std::string_view chunk, tree.next());
    if (chunk.empty())
      return std::unique_ptr<layers::ByteSource>(std::make_unique<FileImageArchive>(source, bytes));
    bytes += chunk.size();
  }
  return over_limit("it has more than 8 GiB; copy it to a node, and bind its absolute path");
}

}  // namespace es::client
