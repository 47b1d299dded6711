// Makes a backup through the API of a manager.

#include <algorithm>
#include <map>
#include <set>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "core/state/image_catalog.h"
#include "core/state/volume_bindings.h"
#include "services/client/backup/backup_source.h"
#include "services/client/backup/image_check.h"
#include "services/client/backup/summary.h"
#include "services/client/console/document.h"
#include "services/client/engine/engine_client.h"
#include "services/client/engine/upgrade.h"
#include "services/client/progress/wait.h"
#include "services/shared/version/version.h"

namespace es::client::backup {

namespace {

// Below the limits for the head of a request, and for the images of one archive: a node reports an
// index once for each of its platforms.
constexpr size_t kMaxReferencesPerArchive = 32;
// A manager waits only 2 s for another node, which suits a person at a terminal. A backup runs
// unattended, and must outlast a busy card or a hiccup of the link.
constexpr int kMaxBackupAttempts = 10;
constexpr Duration kBackupRetryInterval = seconds(1);

using ImageFilter = std::function<bool(const StoredImage&)>;

class ClusterCopy {
 public:
  ClusterCopy(const Console& console, const std::string& endpoint, BackupWriter& out)
      : console_(console), endpoint_(endpoint), out_(out) {}

  Status copy_state();
  Status copy_images();
  Status copy_volumes(bool with_binds);

 private:
  // Writes the body of the response as `part`. Returns the error of the request; empty: none.
  // Unless `is_required`, a request that fails before its first byte leaves no part.
  Result<std::string> copy_response(EngineClient engine, const std::string& target, Part part,
                                    bool is_required, ImageCheck* check = nullptr);
  Status copy_volume(const VolumeCopy& copy, bool with_binds);
  // Returns true, after a pause, if the node of `part` was silent and has attempts left. A node that
  // is down gets none.
  bool should_retry(const Part& part, const Error& error);
  // For another node, it allows only the requests of wire::BackupAccess.
  EngineClient engine_of(NodeId node) const;
  // Copies images that `node` has reported, and asks `source` for them.
  Status copy_images_of(const Node& node, NodeId source, const state::ImageCatalog& catalog,
                        const ImageFilter& is_wanted);

  const Console& console_;
  const std::string& endpoint_;
  BackupWriter& out_;
  NodeId self_;
  state::Tables tables_;
  std::map<NodeId, int> failed_attempts_;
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

Status ClusterCopy::copy_state() {
  std::string snapshot;
  http::ClientRequest request;
  request.method = "POST";
  request.target = "/edgeswarm/v1/backup";
  request.on_body = [&snapshot](std::string_view chunk) {
    snapshot += chunk;
    return snapshot.size() <= kMaxStatePartBytes;
  };
  EngineClient engine(endpoint_);
  ES_CHECK(engine.request(std::move(request)));
  ES_CHECK(tables_.restore(snapshot));
  const bool is_stale = engine.stale_age_s().has_value();
  ES_TRY(const Json info, engine.get("/info"));
  self_ = NodeId::parse(text_at(info, "/Swarm/NodeID")).value_or(NodeId());
  ES_CHECK(out_.begin_part({PartKind::kState, std::string(version::kVersion), self_,
                            text_at(info, "/Name"), console_.now()}));
  ES_CHECK(out_.write(snapshot));
  return out_.end_part(is_stale ? "the manager had no leader, so recent changes may be missing"
                                : "");
}

bool ClusterCopy::should_retry(const Part& part, const Error& error) {
  if (error.reason != Reason::kNodeTimeout || ++failed_attempts_[part.node] >= kMaxBackupAttempts)
    return false;
  console_.err(one_line(part.hostname) + " does not answer; trying again\n");
  sleep_for(kBackupRetryInterval);
  return true;
}

Result<std::string> ClusterCopy::copy_response(EngineClient engine, const std::string& target,
                                               Part part, bool is_required, ImageCheck* check) {
  part.read_at = console_.now();
  bool has_begun = false;
  Status written;
  http::ClientRequest request;
  request.target = target;
  request.on_body = [&](std::string_view chunk) {
    if (!std::exchange(has_begun, true)) written = out_.begin_part(part);
    if (written.ok()) written = out_.write(chunk);
    if (check != nullptr) check->add(chunk);
    return written.ok();
  };
  auto response = engine.request(request);
  while (!response.ok() && !has_begun && should_retry(part, response.error()))
    response = engine.request(request);
  ES_CHECK(written);
  if (!has_begun && is_required) ES_CHECK(out_.begin_part(part));
  const Status received = !response.ok()     ? response.error()
                          : check != nullptr ? check->finish()
                                             : Status();
  const std::string error = received.ok() ? "" : received.error().message;
  if (has_begun || is_required) ES_CHECK(out_.end_part(error));
  return error;
}

EngineClient ClusterCopy::engine_of(NodeId node) const {
  if (node == self_) return EngineClient(endpoint_);
  return EngineClient(http::Client::Connect([this, node] {
    return upgrade(EngineClient(endpoint_),
                   "/edgeswarm/v1/nodes/" + node.to_string() + "/backup-stream", "");
  }));
}

Status ClusterCopy::copy_images_of(const Node& node, NodeId source,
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
    const Part part{PartKind::kImages, names.empty() ? "<none>" : joined_with(names, ", "), node.id,
                    node.description.hostname};
    ES_TRY(os::SocketPair pipe, os::socket_pair(os::Blocking::kYes));
    ImageCheck check(std::move(digests), std::move(pipe));
    ES_TRY(
        const std::string error,
        copy_response(engine_of(source), "/images/get" + query(parameters), part, false, &check));
    if (!error.empty()) {
      if (source == node.id)
        console_.err("Cannot read the images of " + one_line(part.hostname) + ": " +
                     one_line(error) + "\n");
      break;
    }
    copied_images_.insert(keys.begin(), keys.end());
    copied_images_.insert(names.begin(), names.end());
  }
  return {};
}

// Each image comes from the first node that can send it, beginning with this one.
Status ClusterCopy::copy_images() {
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

Status ClusterCopy::copy_volume(const VolumeCopy& copy, bool with_binds) {
  const auto node = tables_.node(copy.node_id);
  Part part{PartKind::kVolume, copy.name, copy.node_id,
            node ? node->description.hostname : copy.hostname, console_.now()};
  const auto fail = [&](std::string cause) {
    const VolumeMirror* const mirror = state::newest_mirror(copy);
    if (const auto holder = mirror != nullptr ? tables_.node(mirror->node_id) : nullptr)
      cause += "; to save its mirror, run `edgeswarm volume export --mirror " + copy.name +
               " FILE` on " + holder->description.hostname;
    return out_.add_failed_part(part, cause);
  };
  if (copy.is_absent() && copy.fault != DiskFault::kReadOnly)
    return fail(copy.fault == DiskFault::kNone ? "it is missing on its node"
                                               : "its disk has failed");
  if (copy.is_host_path() || (copy.has_options && !with_binds)) {
    console_.err(skipped_volume_text(console_, part));
    return {};
  }
  const std::string path = "/volumes/" + path_escape(copy.name);
  auto volume = engine_of(copy.node_id).get(path);
  while (!volume.ok() && should_retry(part, volume.error()))
    volume = engine_of(copy.node_id).get(path);
  if (!volume.ok()) return fail(volume.error().message);
  for (const auto& [key, value] : value_at(*volume, "/Labels").items())
    part.labels[key] = text_of(value);
  part.is_bind = copy.has_options;
  if (part.is_bind && !Volume{{}, {}, {{"o", text_at(*volume, "/Options/o")}}}.is_bind()) {
    console_.err(skipped_volume_text(console_, part));
    return {};
  }
  ES_CHECK(copy_response(EngineClient(endpoint_),
                         "/edgeswarm/v1" + path + "/export?node=" + copy.node_id.to_string(), part,
                         true));
  return {};
}

// Bound copies come first, so that a restore gives them the first choice of a node.
Status ClusterCopy::copy_volumes(bool with_binds) {
  for (const CopyState state : {CopyState::kBound, CopyState::kUnbound}) {
    for (const auto& [id, copy] : tables_.rows<VolumeCopy>()) {
      const bool has_had_data =
          copy->exists() || copy->is_missing() || !copy->promoted_from.empty();
      if (copy->state == state && has_had_data && !copy->is_old_copy())
        ES_CHECK(copy_volume(*copy, with_binds));
    }
  }
  return {};
}

}  // namespace

Status copy_cluster(const Console& console, const std::string& endpoint, Selection selection,
                    BackupWriter& out) {
  ClusterCopy copy(console, endpoint, out);
  ES_CHECK(copy.copy_state());
  if (selection.has_images) ES_CHECK(copy.copy_images());
  return selection.has_volumes ? copy.copy_volumes(selection.has_bind_volumes) : Status();
}

}  // namespace es::client::backup
