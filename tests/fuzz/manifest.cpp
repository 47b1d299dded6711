// The documents of a registry, one on each line. "@" stands for the digest of the line before.

#include <map>

#include "core/base/text.h"
#include "core/model/image_reference.h"
#include "platform/linux/layers/layer_store.h"
#include "services/shared/images/image_source.h"
#include "tests/fuzz/input.h"

namespace {

struct FuzzedRegistry final : es::images::ImageSource {
  es::Result<std::string> manifest(const std::string& digest) override {
    ES_ASSERT(es::is_digest(digest));  // it becomes part of a request
    return documents[digest];
  }
  es::Result<std::string> config(const std::string& digest) override { return manifest(digest); }
  std::unique_ptr<es::layers::ByteSource> layer(const es::images::LayerBlob&) override {
    return {};
  }

  std::map<std::string, std::string> documents;
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  FuzzedRegistry registry;
  std::string digest = es::layers::digest_of("");
  for (const std::string_view line : es::split_nonempty(es::fuzz::Input(data, size).view(), '\n')) {
    std::string text;
    for (const char c : line) text += c == '@' ? digest : std::string(1, c);
    digest = es::layers::digest_of(text);
    registry.documents[digest] = text;
  }
  static_cast<void>(es::images::list_platforms(registry, digest).ok());
  const auto image = es::images::describe_image(registry, digest, {"arm", "linux", "v7"});
  if (!image.ok()) return 0;
  for (const auto& layer : image->layers)
    ES_ASSERT(es::is_digest(layer.digest) && es::is_digest(layer.diff_id));
  return 0;
}
