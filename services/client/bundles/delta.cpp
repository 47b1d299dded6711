#include "services/client/bundles/delta.h"

#include <algorithm>

#include "platform/linux/layers/delta_writer.h"
#include "services/client/console/document.h"
#include "services/client/engine/archive_upload.h"
#include "services/client/engine/archives.h"
#include "services/shared/images/image_config.h"

namespace es::client::bundles {

namespace {

// True if each node that loads `part` has also loaded `base_part`.
bool is_base_of(const Part& base_part, const Part& part) {
  return base_part.kind == PartKind::kImages &&
         std::ranges::all_of(part.platforms, [&](const Platform& platform) {
           return std::ranges::count(base_part.platforms, platform) > 0;
         });
}

// A node keeps only the layers of images, not those of attestations.
Status add_layers(const BundleFile& bundle, const Part& part, layers::DeltaBase& base) {
  std::vector<std::string> kept;
  ES_TRY(auto archive, bundle.read(part));
  ES_CHECK(layers::scan_archive(*archive, images::kMaxConfigBytes, [&](const std::string& text) {
    const ports::Image image = images::read_image_config(text).value_or({});
    if (image.platform.os == "linux")
      kept.insert(kept.end(), image.layers.begin(), image.layers.end());
  }));
  ES_TRY(archive, bundle.read(part));
  ES_TRY(const auto summaries, layers::summarize_layers(*archive));
  for (const layers::LayerSummary& layer : summaries) {
    if (std::ranges::count(kept, layer.diff_id) > 0)
      base.add_layer(layer.diff_id, layer.chunk_list);
  }
  return {};
}

Status replace_by_delta(const layers::DeltaBase& base, Content& content) {
  layers::VerifiedSource first_pass = content.read();
  ES_TRY(auto summaries, layers::summarize_layers(first_pass));
  layers::VerifiedSource second_pass = content.read();
  layers::DeltaWriter writer(second_pass, std::move(summaries), base);
  layers::HashedSource delta(writer);
  ES_TRY(os::FileHandle file, copy_to_temporary_file(delta));
  content.part.base_layers = base.used_layers();
  if (content.part.base_layers.empty()) return {};
  content.part.size_bytes = delta.bytes();
  content.part.digest = delta.digest();
  content.file = std::move(file);
  return {};
}

}  // namespace

Status make_deltas(const BundleFile& base, std::vector<Content>& contents) {
  if (base.header().manifest.is_delta())
    return invalid(base.path() +
                   " is a delta bundle, which cannot be a base; create it again without --base, "
                   "and use that file");
  bool has_any_base = false;
  for (Content& content : contents) {
    if (content.part.kind != PartKind::kImages) continue;
    layers::DeltaBase known;
    bool has_base = false;
    for (const Part& part : base.parts()) {
      if (!is_base_of(part, content.part)) continue;
      has_base = true;
      ES_CHECK(add_layers(base, part, known));
    }
    if (!has_base) continue;
    has_any_base = true;
    if (const Status written = replace_by_delta(known, content); !written.ok())
      return prefixed(content.part.name + ": ", written.error());
  }
  if (has_any_base) return {};
  return invalid(base.path() +
                 " has no images for the platforms of the new ones; leave out --base");
}

Status check_base(EngineClient& engine, const BundleFile& bundle,
                  const std::vector<const Part*>* parts) {
  const Manifest& manifest = bundle.header().manifest;
  if (!manifest.is_delta()) return {};
  const auto inventory = engine.post(kLayersTarget);
  if (!inventory.ok() && inventory.error().code != Errc::kNotFound) return inventory.error();
  if (!inventory.ok())
    return precondition(bundle.path() +
                        " is a delta bundle, which the running "
                        "daemon cannot load; update edgeswarm first");
  std::vector<std::string> stored;
  for (const Json& diff_id : value_at(*inventory, "/Layers")) stored.push_back(text_of(diff_id));
  for (const Part& part : bundle.parts()) {
    if (parts != nullptr && std::ranges::count(*parts, &part) == 0) continue;
    for (const std::string& diff_id : part.base_layers) {
      if (std::ranges::count(stored, diff_id) > 0) continue;
      return precondition(bundle.path() +
                          " is a delta bundle, and this node lacks images of its base, " +
                          manifest.base + "; apply that first, or a bundle made without --base");
    }
  }
  return {};
}

}  // namespace es::client::bundles
