// Tells `edgeswarm image load` and `bundle apply` what an archive may omit
// (docs/internals/formats/layer-delta.md).

#include <algorithm>
#include <set>
#include <tuple>

#include "core/base/base64.h"
#include "core/model/config_archive.h"
#include "core/state/image_catalog.h"
#include "services/daemon/container_api/container_api.h"
#include "services/shared/images/reference.h"

namespace es::daemon::container_api {

namespace {

// Each can make this node copy an image.
constexpr size_t kMaxBaseNames = 16;
constexpr size_t kMaxBaseImages = 64;

std::string repository_of(const std::string& name) {
  return images::RemoteName::parse(name).value_or({}).repository;
}

bool has_repository(const api::Call& call, const std::string& repository) {
  for (const ports::Image& image : call.storage.images().list()) {
    for (const auto* names : {&image.tags, &image.digests}) {
      for (const std::string& name : *names) {
        if (repository_of(name) == repository) return true;
      }
    }
  }
  return false;
}

// Returns requests for the image that is most likely the latest release of `wanted`: one of its
// repository that is loaded on a node that is up, or else one that runs there. They name a digest,
// so no tag moves. Pre: this node is a manager.
std::vector<ports::PullRequest> base_in_cluster(const api::ClusterBackend& cluster,
                                                const std::string& wanted, const Platform& own) {
  const state::Tables& tables = *cluster.tables();
  const std::string repository = repository_of(wanted);
  const std::string short_name = ImagePin::parse(wanted).name;
  std::set<std::string> deployed;
  for (const auto& [id, service] : tables.rows<Service>()) {
    for (const std::string& image : images_of(service->spec.task->container))
      deployed.insert(ImagePin::parse(image).digest);
  }
  // Longer names count as later, so that "app:10" follows "app:9".
  const auto rank = [&](const StoredImage& image) {
    return std::tuple(image.name == short_name, deployed.contains(image.digest),
                      !image.is_superseded, image.name.size(), std::string_view(image.name),
                      image.sequence, runs_natively(own, image.platform));
  };
  const StoredImage* loaded = nullptr;
  std::vector<ports::PullRequest> running;
  for (const auto& [id, node] : tables.rows<Node>()) {
    if (cluster.liveness(id) == NodeState::kDown) continue;
    for (const StoredImage& image : node->images) {
      if (image.state != ImageState::kFailed && repository_of(image.name) == repository &&
          (loaded == nullptr || rank(image) > rank(*loaded)))
        loaded = &image;
    }
    for (const auto& task : tables.tasks_of_node(id)) {
      if (!running.empty() || task->status.state != TaskState::kRunning) continue;
      const auto name = images::RemoteName::parse(task->spec->container.image).value_or({});
      if (name.repository == repository && !name.digest.empty())
        running.push_back({repository + "@" + name.digest, {}, node->description.platform});
    }
  }
  if (loaded == nullptr) return running;
  const std::vector<Platform> platforms = state::ImageCatalog(tables).platforms_of(loaded->digest);
  std::vector<ports::PullRequest> requests;
  for (const Platform& platform : platforms)
    requests.push_back({repository + "@" + loaded->digest, {}, platform, platforms.size() > 1});
  return requests;
}

// Returns the names of the loaded images that services use. Pre: this node is a manager.
std::set<std::string> names_in_use(const state::Tables& tables) {
  const state::ImageCatalog catalog(tables);
  std::set<std::string> names;
  for (const auto& [id, service] : tables.rows<Service>()) {
    const ImagePin pin = ImagePin::parse(service->spec.task->container.image);
    if (!pin.name.empty() && !pin.digest.empty() && !catalog.find(pin.digest).empty())
      names.insert(pin.name);
  }
  return names;
}

void reply_layers(const CallPtr& call, bool has_base) {
  reply_later(call, [has_base, wants_chunks = call->flag("chunks"), verifies = call->flag("rehash"),
                     &store = context_of(call).store](const loop::Job& job) {
    std::vector<std::string> diff_ids = store.list_layers();
    if (verifies) {
      for (const std::string& one : diff_ids) (void)store.verify_layer(one, job.cancellation());
    }
    const std::string hashes = wants_chunks ? store.chunk_index(diff_ids)->hashes() : "";
    // A damaged layer is sent again, but without the chunks that are intact.
    for (const std::string& damaged : store.damaged_layers()) std::erase(diff_ids, damaged);
    return Json{{"HasBase", has_base}, {"Layers", diff_ids}, {"Chunks", base64(hashes)}};
  });
}

// Copies each of `bases` in turn, and then replies. If a copy fails, the client sends more.
void copy_bases(const CallPtr& call, std::vector<ports::PullRequest> bases, bool has_base) {
  ports::ImageDistribution* distribution = call->storage.image_distribution();
  if (bases.empty() || distribution == nullptr) return reply_layers(call, has_base);
  ports::PullRequest base = std::move(bases.back());
  bases.pop_back();
  distribution->ensure_image(TaskId(), std::move(base), [call, bases, has_base](const Status&) {
    copy_bases(call, bases, has_base);
  });
}

void find_bases(const CallPtr& call, const std::set<std::string>& names) {
  bool has_base = std::ranges::any_of(
      names, [&](const std::string& name) { return has_repository(*call, repository_of(name)); });
  const state::Tables* const tables = call->cluster.tables();
  if (!call->flag("copy") || tables == nullptr) return reply_layers(call, has_base);
  std::vector<ports::PullRequest> bases;
  for (const std::string& name : call->flag("used") ? names_in_use(*tables) : names) {
    if (bases.size() >= kMaxBaseImages) break;
    if (!names.empty() && std::ranges::count(names, repository_of(name), repository_of) == 0)
      continue;
    for (auto& base : base_in_cluster(call->cluster, name, call->host.board().platform))
      bases.push_back(std::move(base));
  }
  // A copy that is made by an image's ID has no name, so has_repository() would not find it.
  has_base = has_base || !bases.empty();
  copy_bases(call, std::move(bases), has_base);
}

void list_layers(const CallPtr& call) {
  context_of(call).expect_load();
  std::set<std::string> names;
  for (const auto& [key, value] : call->request.target.query) {
    if (key == "names" && !repository_of(value).empty() && names.size() < kMaxBaseNames)
      names.insert(value);
  }
  const auto begin = [call, names](const Status&) { find_bases(call, names); };
  // A base may just have been loaded on another node.
  if (call->flag("copy") && call->cluster.tables() != nullptr && call->membership.status().leader)
    return call->cluster.barrier(begin);
  begin({});
}

constexpr std::array kLayerRoutes{
    api::Route{"POST", "/edgeswarm/v1/layers", api::Access::kAnyNode, list_layers},
};

}  // namespace

std::span<const api::Route> layer_routes() { return kLayerRoutes; }

}  // namespace es::daemon::container_api
