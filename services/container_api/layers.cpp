// Tells `edgeswarm image load` and `bundle apply` what an archive may omit
// (docs/formats/layer-delta.md).

#include <algorithm>

#include "core/base/base64.h"
#include "services/container_api/container_api.h"
#include "services/images/reference.h"

namespace es::container_api {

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

void reply_layers(const CallPtr& call, bool has_base) {
  reply_later(call, [has_base, wants_chunks = call->flag("chunks"),
                     &store = context_of(call).store](const loop::Job&) {
    const std::vector<std::string> diff_ids = store.list_layers();
    const std::string hashes = wants_chunks ? store.chunk_index(diff_ids)->hashes() : "";
    Json inventory;
    inventory["HasBase"] = has_base;
    inventory["Layers"] = diff_ids;
    inventory["Chunks"] = base64(hashes);
    return Result<Json>(std::move(inventory));
  });
}

// Looks for a base for each of `repositories` in turn, and then replies.
void find_bases(const CallPtr& call, std::vector<std::string> repositories, bool has_base) {
  if (repositories.empty()) return reply_layers(call, has_base);
  const std::string repository = std::move(repositories.back());
  repositories.pop_back();
  find_bases(call, std::move(repositories), has_base || has_repository(*call, repository));
}

void list_layers(const CallPtr& call) {
  std::vector<std::string> repositories;
  for (const auto& [key, value] : call->request.target.query) {
    const std::string repository = key == "names" ? repository_of(value) : "";
    if (!repository.empty() && repositories.size() < kMaxBaseRepositories &&
        std::ranges::count(repositories, repository) == 0)
      repositories.push_back(repository);
  }
  find_bases(call, std::move(repositories), false);
}

constexpr std::array kLayerRoutes{
    api::Route{"POST", "/edgeswarm/v1/layers", api::Access::kAnyNode, list_layers},
};

}  // namespace

std::span<const api::Route> layer_routes() { return kLayerRoutes; }

}  // namespace es::container_api
