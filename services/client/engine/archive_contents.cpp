#include "services/client/engine/archive_contents.h"

#include <algorithm>

#include "platform/linux/layers/archive_reader.h"
#include "platform/linux/layers/layer_store.h"
#include "services/client/console/document.h"
#include "services/shared/images/image_config.h"

namespace es::client {

// The names are in manifest.json and index.json, and the rest is in configurations.
void add_document(const std::string& text, ArchiveContents& contents) {
  const auto add_name = [&](const std::string& name) {
    if (!name.empty() && std::ranges::count(contents.names, name) == 0)
      contents.names.push_back(name);
  };
  contents.digests.insert(layers::digest_of(text));
  const Json document = json::parse(text).value_or({});
  for (const Json& image : document) {
    for (const Json& name : json::member(image, "RepoTags")) add_name(text_of(name));
  }
  for (const Json& descriptor : json::member(document, "manifests")) {
    const std::string name = text_at(descriptor, "/annotations/io.containerd.image.name");
    add_name(name.empty() ? text_at(descriptor, "/annotations/org.opencontainers.image.ref.name")
                          : name);
  }
  const ports::Image image = images::read_image_config(text).value_or({});
  contents.diff_ids.insert(image.layers.begin(), image.layers.end());
  // Attestations have the form of images, for "unknown/unknown".
  if (image.platform.os == "linux" && std::ranges::count(contents.platforms, image.platform) == 0)
    contents.platforms.push_back(image.platform);
}

Result<ArchiveContents> read_archive_contents(layers::ByteSource& archive) {
  ArchiveContents contents;
  ES_CHECK(layers::scan_archive(archive, images::kMaxConfigBytes,
                                [&](const std::string& text) { add_document(text, contents); }));
  return contents;
}

}  // namespace es::client
