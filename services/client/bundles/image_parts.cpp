#include "services/client/bundles/image_parts.h"

#include <utility>

#include "core/base/base64.h"
#include "platform/linux/layers/block_archive.h"
#include "services/client/console/document.h"
#include "services/client/engine/archive_contents.h"
#include "services/client/engine/archives.h"

namespace es::client::bundles {

namespace {

using LayersQuery = std::vector<std::pair<std::string, std::string>>;

// A copy only saves bytes, so a node that stalls it must not stop the channel.
constexpr int kBaseCopyTimeoutMs = 20 * 60 * 1000;

// Has no timeout by default, because the node may have to read all its layers.
Result<Json> ask_for_layers(EngineClient& engine, const LayersQuery& parameters,
                            int timeout_ms = -1) {
  http::ClientRequest request;
  request.timeout_ms = timeout_ms;
  request.method = "POST";
  request.target = kLayersTarget + query(parameters);
  ES_TRY(const http::Response response, engine.request(std::move(request)));
  return json::parse(response.body);
}

Result<layers::DeltaBase> base_of_node(EngineClient& engine, const LayersQuery& parameters) {
  ES_TRY(const Json inventory, ask_for_layers(engine, parameters));
  layers::DeltaBase base;
  // It does not matter here which layer has a chunk.
  std::string chunks = from_base64(text_at(inventory, "/Chunks")).value_or("");
  for (const Json& diff_id : value_at(inventory, "/Layers"))
    base.add_layer(text_of(diff_id), std::exchange(chunks, {}));
  return base;
}

Result<layers::BlockArchive> open_images(const bundle::BundleFile& file, const bundle::Part& part) {
  ES_TRY(const layers::Block root, bundle::root_block(part));
  return layers::BlockArchive::open(file.blocks(part), root);
}

Result<bool> lacks_layers(EngineClient& engine, const layers::BlockArchive& archive) {
  ES_TRY(const layers::DeltaBase base, base_of_node(engine, {}));
  return archive.has_new_layers(base);
}

// Has the node copy what the cluster has of the archive. Returns true if it still lacks a layer.
Result<bool> copy_from_cluster(EngineClient& engine, const layers::BlockArchive& archive) {
  ES_TRY(const bool is_incomplete, lacks_layers(engine, archive));
  if (!is_incomplete) return false;
  ArchiveContents contents;
  for (const std::string_view text : archive.documents()) add_document(std::string(text), contents);
  bool has_bases = !contents.names.empty();
  for (const std::string& name : contents.names) {
    const auto copied =
        ask_for_layers(engine, {{"copy", "1"}, {"names", name}}, kBaseCopyTimeoutMs);
    if (!copied.ok()) return true;
    has_bases = has_bases && flag_at(*copied, "/HasBase");
  }
  ES_TRY(const bool is_still_incomplete, lacks_layers(engine, archive));
  if (!is_still_incomplete) return false;
  // One repository may have several programs, as in shop:api-2 and shop:web-2. An image of a new
  // repository may have the layers of any other.
  LayersQuery in_use{{"copy", "1"}, {"used", "1"}};
  if (has_bases) {
    for (const std::string& name : contents.names) in_use.emplace_back("names", name);
  }
  (void)ask_for_layers(engine, in_use, kBaseCopyTimeoutMs);
  return lacks_layers(engine, archive);
}

// The daemon keeps nothing of a request that ends with an error.
Result<std::string> upload_delta(EngineClient& engine, layers::ByteSource& delta) {
  http::ClientRequest request = load_request(true);
  request.upload = [&delta] { return delta.next(); };
  ES_TRY(http::Response response, engine.request(std::move(request)));
  return std::move(response.body);
}

Result<std::string> load_delta(EngineClient& engine, const layers::BlockArchive& archive,
                               const LayersQuery& parameters) {
  ES_TRY(const layers::DeltaBase base, base_of_node(engine, parameters));
  ES_CHECK(archive.fetch(base));
  return upload_delta(engine, *archive.delta(base));
}

Result<std::string> load_delta_part(EngineClient& engine, const bundle::BundleFile& file,
                                    const bundle::Part& part) {
  ES_TRY(const auto delta, file.read(part));
  auto loaded = upload_delta(engine, *delta);
  if (loaded.ok() || loaded.error().code != Errc::kNotFound) return loaded;
  return precondition(loaded.error().message + "; apply a bundle made without --base");
}

}  // namespace

Status check_base_layers(EngineClient& engine, const bundle::BundleFile& file,
                         const std::vector<const bundle::Part*>& parts) {
  const bundle::Manifest& manifest = file.header().manifest;
  if (!manifest.is_delta()) return {};
  ES_TRY(const layers::DeltaBase stored, base_of_node(engine, {}));
  for (const bundle::Part* part : parts) {
    for (const std::string& diff_id : part->base_layers) {
      if (stored.has_layer(diff_id)) continue;
      return precondition(file.path() +
                          " is a delta bundle, and this node lacks images of its base, " +
                          manifest.base + "; apply that first, or a bundle made without --base");
    }
  }
  return {};
}

Status fetch_images(EngineClient& engine, const bundle::BundleFile& file,
                    const std::vector<const bundle::Part*>& parts) {
  if (!file.is_remote()) return {};
  std::vector<const bundle::Part*> incomplete;
  for (const bundle::Part* part : parts) {
    ES_TRY(const layers::BlockArchive archive, open_images(file, *part));
    ES_TRY(const bool is_incomplete, copy_from_cluster(engine, archive));
    if (is_incomplete) incomplete.push_back(part);
  }
  if (incomplete.empty()) return {};
  ES_TRY(layers::DeltaBase base, base_of_node(engine, {{"chunks", "1"}}));
  for (const bundle::Part* part : incomplete) {
    ES_TRY(const layers::BlockArchive archive, open_images(file, *part));
    ES_TRY(const auto added, archive.fetch(base));
    for (const layers::LayerSummary& layer : added) base.add_layer(layer.diff_id, layer.chunk_list);
  }
  return {};
}

Result<std::string> load_image_part(EngineClient& engine, const bundle::BundleFile& file,
                                    const bundle::Part& part) {
  if (part.is_delta()) return load_delta_part(engine, file, part);
  ES_TRY(const layers::BlockArchive archive, open_images(file, part));
  ES_TRY(const bool is_incomplete, lacks_layers(engine, archive));
  const bool uses_chunks = file.is_remote() && is_incomplete;
  auto loaded = load_delta(engine, archive, {{"chunks", uses_chunks ? "1" : ""}});
  const auto has_missed = [&] { return !loaded.ok() && loaded.error().code == Errc::kNotFound; };
  // A file may have changed on the card since it was hashed.
  if (has_missed() && uses_chunks)
    loaded = load_delta(engine, archive, {{"chunks", "1"}, {"rehash", "1"}});
  // Two chunks may have the same hash, or a layer may just have been removed.
  if (has_missed()) loaded = load_delta(engine, archive, {});
  return loaded;
}

}  // namespace es::client::bundles
