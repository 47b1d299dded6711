#include "services/client/bundles/delta.h"

#include <unistd.h>

#include <algorithm>
#include <set>

#include "core/base/big_endian.h"
#include "platform/linux/layers/block_archive.h"
#include "services/client/engine/archive_upload.h"
#include "services/shared/bundle/bundle_file.h"
#include "services/shared/images/image_config.h"

namespace es::client::bundles {

namespace {

using LayerSummaries = std::vector<layers::LayerSummary>;

// Returns true if each node that loads `part` has also loaded `base_part`.
bool is_base_of(const Part& base_part, const Part& part) {
  return base_part.kind == PartKind::kImages &&
         std::ranges::all_of(part.platforms, [&](const Platform& platform) {
           return std::ranges::count(base_part.platforms, platform) > 0;
         });
}

// A node keeps only the layers of images, not those of attestations.
Status add_kept_layers(const BundleFile& base, const Part& part, LayerSummaries& to) {
  ES_TRY(const layers::Block root, root_block(part));
  ES_TRY(const auto archive, layers::BlockArchive::open(base.blocks(part), root));
  std::set<std::string> kept;
  for (const std::string_view text : archive.documents()) {
    const ports::Image image = images::read_image_config(std::string(text)).value_or({});
    if (image.platform.os == "linux") kept.insert(image.layers.begin(), image.layers.end());
  }
  ES_TRY(LayerSummaries summaries, archive.summarize());
  for (layers::LayerSummary& layer : summaries) {
    if (kept.contains(layer.diff_id)) to.push_back(std::move(layer));
  }
  return {};
}

// Returns true if the layer has a chunk that `wanted` has and `known` lacks.
bool supplies_chunk(const layers::LayerSummary& layer, const layers::DeltaBase& wanted,
                    const layers::DeltaBase& known) {
  const std::string_view list = layer.chunk_list;
  for (size_t at = 0; at < list.size(); at += layers::kChunkHashBytes) {
    const uint64_t hash = read_big_endian(list.substr(at, layers::kChunkHashBytes));
    if (wanted.contains(hash) && !known.contains(hash)) return true;
  }
  return false;
}

Status replace_by_delta(const LayerSummaries& base_layers, Content& content) {
  Part& part = content.part;
  ES_TRY(const layers::Block root, root_block(part));
  auto blocks = blocks_in_file(os::FileHandle(dup(content.file.get())), 0,
                               corrupt("its converted copy has changed on the disk"));
  ES_TRY(const auto archive, layers::BlockArchive::open(std::move(blocks), root));

  // The delta relies only on the layers that make it smaller, because a node may have removed others.
  layers::DeltaBase known, wanted;
  const auto rely_on = [&](const layers::LayerSummary& layer) {
    if (!known.has_layer(layer.diff_id)) part.base_layers.push_back(layer.diff_id);
    known.add_layer(layer.diff_id, layer.chunk_list);
  };
  for (const layers::LayerSummary& layer : base_layers) {
    if (content.images.diff_ids.contains(layer.diff_id)) rely_on(layer);
  }
  ES_TRY(const LayerSummaries added, archive.fetch(known));
  for (const layers::LayerSummary& layer : added) wanted.add_layer(layer.diff_id, layer.chunk_list);
  for (const layers::LayerSummary& layer : base_layers) {
    if (supplies_chunk(layer, wanted, known)) rely_on(layer);
  }
  if (!part.is_delta()) return {};

  const auto delta = archive.delta(known);
  layers::HashedSource hashed(*delta);
  ES_TRY(content.file, copy_to_temporary_file(hashed));
  part.size_bytes = hashed.bytes();
  part.digest = hashed.digest();
  part.root.clear();
  return {};
}

}  // namespace

Status make_deltas(const std::string& base_path, Manifest& manifest,
                   std::vector<Content>& contents) {
  ES_TRY(const BundleFile base, BundleFile::open(base_path));
  if (base.header().manifest.is_delta())
    return invalid(base_path +
                   " is a delta bundle, which cannot be a base; create it again without --base, "
                   "and use that file");
  bool has_any_base = false;
  for (Content& content : contents) {
    if (content.part.kind != PartKind::kImages) continue;
    LayerSummaries base_layers;
    for (const Part& part : base.parts()) {
      if (!is_base_of(part, content.part)) continue;
      has_any_base = true;
      ES_CHECK(add_kept_layers(base, part, base_layers));
    }
    if (const Status written = replace_by_delta(base_layers, content); !written.ok())
      return prefixed(content.part.name + ": ", written.error());
    if (content.part.is_delta()) manifest.base = base.header().manifest.title();
  }
  if (has_any_base) return {};
  return invalid(base_path + " has no images for the platforms of the new ones; leave out --base");
}

}  // namespace es::client::bundles
