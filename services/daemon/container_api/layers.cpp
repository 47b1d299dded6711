// Tells `edgeswarm image load` and `bundle apply` what an archive may omit
// (docs/formats/layer-delta.md).

#include <algorithm>
#include <tuple>

#include "core/base/base64.h"
#include "services/daemon/container_api/container_api.h"
#include "services/shared/images/reference.h"

namespace es::daemon::container_api {

namespace {

// Each can make this node copy an image.
constexpr size_t kMaxBaseRepositories = 16;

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

// Returns a request for the image of the repository that is most likely the latest release: one that
// is loaded on a node that is up, or else one that runs there. It names a digest, so no tag moves.
// Pre: this node is a manager.
std::optional<ports::PullRequest> base_in_cluster(const api::ClusterBackend& cluster,
                                                  const std::string& repository,
                                                  const Platform& own) {
  // Longer names count as later, so that "app:10" follows "app:9".
  const auto rank = [&](const StoredImage& image) {
    return std::tuple(!image.is_superseded, image.name.size(), std::string_view(image.name),
                      image.sequence, runs_natively(own, image.platform));
  };
  const state::Tables& tables = *cluster.tables();
  const StoredImage* loaded = nullptr;
  std::optional<ports::PullRequest> running;
  for (const auto& [id, node] : tables.rows<Node>()) {
    if (cluster.liveness(id) == NodeState::kDown) continue;
    for (const StoredImage& image : node->images) {
      if (image.state != ImageState::kFailed && repository_of(image.name) == repository &&
          (loaded == nullptr || rank(image) > rank(*loaded)))
        loaded = &image;
    }
    for (const auto& task : tables.tasks_of_node(id)) {
      if (running || task->status.state != TaskState::kRunning) continue;
      const auto name = images::RemoteName::parse(task->spec->container.image).value_or({});
      if (name.repository == repository && !name.digest.empty())
        running = {repository + "@" + name.digest, {}, node->description.platform};
    }
  }
  if (loaded == nullptr) return running;
  return ports::PullRequest{repository + "@" + loaded->digest, {}, loaded->platform};
}

void reply_layers(const CallPtr& call, bool has_base) {
  reply_later(call, [has_base, wants_chunks = call->flag("chunks"),
                     &store = context_of(call).store](const loop::Job& job) {
    const std::vector<std::string> diff_ids = store.list_layers();
    const auto may_continue = [&job] { return job.cancellation().check().ok(); };
    const std::string hashes =
        wants_chunks ? store.chunk_index(diff_ids, may_continue)->hashes() : "";
    return Json{{"HasBase", has_base}, {"Layers", diff_ids}, {"Chunks", base64(hashes)}};
  });
}

// Looks for a base for each of `repositories` in turn, and then replies.
void find_bases(const CallPtr& call, std::vector<std::string> repositories, bool has_base) {
  if (repositories.empty()) return reply_layers(call, has_base);
  const std::string repository = std::move(repositories.back());
  repositories.pop_back();
  // If the copy fails, the client sends more.
  const auto next = [=](const Status&) {
    find_bases(call, repositories, has_base || has_repository(*call, repository));
  };
  ports::ImageDistribution* distribution = call->storage.image_distribution();
  if (!call->flag("copy") || call->cluster.tables() == nullptr || distribution == nullptr)
    return next({});
  auto base = base_in_cluster(call->cluster, repository, call->host.board().platform);
  if (!base) return next({});
  distribution->ensure_image(TaskId(), std::move(*base), next);
}

void list_layers(const CallPtr& call) {
  std::vector<std::string> repositories;
  for (const auto& [key, value] : call->request.target.query) {
    const std::string repository = key == "names" ? repository_of(value) : "";
    if (!repository.empty() && repositories.size() < kMaxBaseRepositories &&
        std::ranges::count(repositories, repository) == 0)
      repositories.push_back(repository);
  }
  const auto begin = [=](const Status&) { find_bases(call, repositories, false); };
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
