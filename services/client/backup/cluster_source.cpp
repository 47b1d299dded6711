// Makes a backup through the API of a manager.

#include <algorithm>
#include <map>
#include <set>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "core/state/image_catalog.h"
#include "services/client/backup/backup_source.h"
#include "services/client/backup/cluster_volumes.h"
#include "services/client/backup/image_check.h"
#include "services/client/backup/image_writer.h"
#include "services/client/console/document.h"
#include "services/client/engine/engine_client.h"
#include "services/shared/version/version.h"

namespace es::client::backup {

namespace {

// Below the limits for the head of a request, and for the images of one archive: a node reports an
// index once for each of its platforms.
constexpr size_t kMaxReferencesPerArchive = 32;
using ImageFilter = std::function<bool(const StoredImage&)>;

class ClusterImages {
 public:
  ClusterImages(const Console& console, ClusterNodes& nodes, const state::Tables& tables,
                const BackupReader* base, BackupWriter& out)
      : console_(console),
        nodes_(nodes),
        tables_(tables),
        base_parts_(base != nullptr ? base->parts() : std::vector<ListedPart>()),
        out_(out) {}

  Status copy_images();

 private:
  // Writes the archive that `source` sends for `target` as `part`. Returns the error of the request;
  // empty: none. A request that fails before its first byte leaves no part.
  Result<std::string> copy_archive(NodeId source, const std::string& target, const Part& part,
                                   std::vector<std::string> digests);
  // Copies images that `node` has reported, and asks `source` for them.
  Status copy_images_of(const Node& node, NodeId source, const state::ImageCatalog& catalog,
                        const ImageFilter& is_wanted);

  const Console& console_;
  ClusterNodes& nodes_;
  const NodeId self_ = nodes_.self();
  const state::Tables& tables_;
  const std::vector<ListedPart> base_parts_;
  BackupWriter& out_;
  std::set<std::string> copied_images_;  // names, and digests with their platforms
};

std::string image_key(const StoredImage& image) {
  return image.digest + " " + platform_text(image.platform);
}

// Returns true if the name means this image in the cluster. If that is open, the last load counts.
bool owns_name(const state::ImageCatalog& catalog, const StoredImage& image) {
  if (image.name.empty()) return false;
  if (const auto* named = catalog.resolve(image.name)) return named->image->digest == image.digest;
  return std::ranges::none_of(catalog.find(image.name), [&](const auto& other) {
    return other.image->sequence > image.sequence;
  });
}

Result<std::string> ClusterImages::copy_archive(NodeId source, const std::string& target,
                                                const Part& part,
                                                std::vector<std::string> digests) {
  for (uint32_t number = 0; number < base_parts_.size(); ++number) {
    const ListedPart& same = base_parts_[number];
    if (same.part.fingerprint != part.fingerprint || !same.end.error.empty()) continue;
    ES_CHECK(out_.begin_part(part));
    ES_CHECK(out_.write_reference({number, {0, same.end.size_bytes}}));
    ES_CHECK(out_.end_part());
    return std::string();
  }
  ES_TRY(os::SocketPair pipe, os::socket_pair(os::Blocking::kYes));
  StreamCheck check(image_check(std::move(digests)), std::move(pipe));
  ImageWriter archive(out_, base_parts_);
  bool has_begun = false;
  Status written;
  http::ClientRequest request;
  request.target = target;
  request.on_body = [&](std::string_view chunk) {
    if (!std::exchange(has_begun, true)) written = out_.begin_part(part);
    if (written.ok()) written = archive.write(chunk);
    check.add(chunk);
    return written.ok();
  };
  auto response = nodes_.engine_of(source).request(request);
  while (!response.ok() && !has_begun && nodes_.should_retry(part, response.error()))
    response = nodes_.engine_of(source).request(request);
  ES_CHECK(written);
  const Status received = response.ok() ? check.finish() : response.error();
  const Result<Ranges> blobs = received.ok() ? archive.finish() : received.error();
  const PartEnd end = blobs.ok() ? PartEnd{.ranges = *blobs} : PartEnd{blobs.error().message};
  if (has_begun) ES_CHECK(out_.end_part(end));
  return end.error;
}

Status ClusterImages::copy_images_of(const Node& node, NodeId source,
                                     const state::ImageCatalog& catalog,
                                     const ImageFilter& is_wanted) {
  for (auto image = node.images.begin(); image != node.images.end();) {
    std::vector<std::pair<std::string, std::string>> parameters{{"digests", "1"}};
    std::vector<std::string> keys;
    std::vector<std::string> names;
    std::vector<std::string> digests;
    for (; image != node.images.end() && parameters.size() <= kMaxReferencesPerArchive; ++image) {
      const bool has_name = owns_name(catalog, *image) && !copied_images_.contains(image->name);
      if (image->state == ImageState::kFailed || !is_wanted(*image) ||
          (!has_name && copied_images_.contains(image_key(*image))))
        continue;
      parameters.emplace_back("names", has_name ? image->name : image->digest);
      keys.push_back(image_key(*image));
      digests.push_back(image->digest);
      if (has_name) names.push_back(image->name);
    }
    if (keys.empty()) break;
    const std::string target = "/images/get" + query(parameters);
    Part part{PartKind::kImages, names.empty() ? "<none>" : joined_with(names, ", "), node.id,
              node.description.hostname, console_.now()};
    part.fingerprint = layers::digest_of(source.to_string() + target + joined_with(keys, ","));
    ES_TRY(const std::string error, copy_archive(source, target, part, std::move(digests)));
    if (!error.empty()) {
      if (source == node.id)
        console_.warn("Cannot read the images of " + one_line(part.hostname) + ": " +
                      one_line(error) + "\n");
      break;
    }
    copied_images_.insert(keys.begin(), keys.end());
    copied_images_.insert(names.begin(), names.end());
  }
  return {};
}

// Each image comes from the first node that can send it, beginning with this one.
Status ClusterImages::copy_images() {
  const state::ImageCatalog catalog(tables_);
  const ImageRetention needs = state::image_needs(tables_);
  const auto is_in = [](const std::vector<uint64_t>& keys, const StoredImage& image) {
    return std::ranges::count(keys, es::image_key(image.digest)) +
               std::ranges::count(keys, es::image_key(image.name)) >
           0;
  };
  const ImageFilter is_needed = [&](const StoredImage& one) { return is_in(needs.needed, one); };
  const ImageFilter stays = [&](const StoredImage& one) {
    return is_needed(one) || (!one.is_superseded && !one.name.empty());
  };
  const ImageFilter is_useful = [&](const StoredImage& one) {
    return stays(one) || is_in(needs.released, one);
  };
  // An old image may go meanwhile, and then fails its whole archive.
  for (const ImageFilter& filter : {is_useful, stays}) {
    if (const auto self = tables_.node(self_))
      ES_CHECK(copy_images_of(*self, self_, catalog, filter));
    for (const auto& [id, node] : tables_.rows<Node>()) {
      if (id != self_) ES_CHECK(copy_images_of(*node, id, catalog, filter));
    }
  }
  for (const auto& [id, node] : tables_.rows<Node>()) {
    for (const StoredImage& image : node->images) {
      if (image.state == ImageState::kFailed || !is_needed(image)) continue;
      // This node may run the image without reporting it. Its copy has only one platform.
      const ImageFilter is_this = [&](const StoredImage& one) { return &one == &image; };
      if (id != self_ && !copied_images_.contains(image_key(image)) &&
          catalog.platforms_of(image.digest).size() == 1)
        ES_CHECK(copy_images_of(*node, self_, catalog, is_this));
      if (!copied_images_.insert(image_key(image)).second) continue;
      const Part part{PartKind::kImages, image.name.empty() ? image.digest : image.name, id,
                      node->description.hostname, console_.now()};
      ES_CHECK(out_.add_failed_part(part, "no node that has it could send it"));
    }
  }
  return {};
}

Result<state::Tables> copy_cluster_state(const Console& console, const std::string& endpoint,
                                         BackupWriter& out) {
  std::string snapshot;
  http::ClientRequest request;
  request.method = "POST";
  request.target = "/edgeswarm/v1/backup";
  request.on_body = [&snapshot](std::string_view chunk) {
    snapshot += chunk;
    return snapshot.size() <= kMaxStatePartBytes;
  };
  EngineClient engine(endpoint);
  ES_CHECK(engine.request(std::move(request)));
  state::Tables tables;
  ES_CHECK(tables.restore(snapshot));
  const bool is_stale = engine.stale_age_s().has_value();
  ES_TRY(const Json info, engine.get("/info"));
  const NodeId self = NodeId::parse(text_at(info, "/Swarm/NodeID")).value_or(NodeId());
  ES_CHECK(out.begin_part({PartKind::kState, std::string(version::kVersion), self,
                           text_at(info, "/Name"), console.now()}));
  ES_CHECK(out.write(snapshot));
  ES_CHECK(out.end_part(
      {is_stale ? "the manager had no leader, so recent changes may be missing" : ""}));
  return tables;
}

}  // namespace

Result<DirectoryOutcome> copy_cluster(const Console& console, const std::string& endpoint,
                                      const Selection& selection, BackupReader* base,
                                      BackupWriter& out) {
  const uint64_t first_room_bytes = selection.room_bytes ? selection.room_bytes() : UINT64_MAX;
  ES_TRY(const state::Tables tables, copy_cluster_state(console, endpoint, out));
  ClusterNodes nodes(console, endpoint, out.parts().front().part.node);
  if (selection.has_images)
    ES_CHECK(ClusterImages(console, nodes, tables, base, out).copy_images());
  if (!selection.has_volumes) return DirectoryOutcome();
  return ClusterVolumes(console, nodes, tables, selection, base, out).copy_all(first_room_bytes);
}

}  // namespace es::client::backup
