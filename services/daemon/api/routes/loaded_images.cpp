#include "services/daemon/api/routes/loaded_images.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/model/volume_mirror.h"
#include "core/state/image_catalog.h"
#include "services/daemon/api/routes/routes.h"
#include "services/shared/images/image_config.h"
#include "services/shared/images/image_digests.h"
#include "services/shared/json/write.h"
#include "services/shared/schema/checks.h"
#include "services/shared/schema/stack.h"

namespace es::daemon::api {

namespace {

using state::ImageCatalog;

ports::RegistryEntry entry_for(std::string digest, std::vector<Platform> platforms,
                               int64_t size_bytes = 0) {
  return {std::move(digest), "application/vnd.oci.image.manifest.v1+json",
          static_cast<uint64_t>(size_bytes), std::move(platforms)};
}

ports::RegistryEntry local_entry(const ports::Image& image, const ImagePin& pin) {
  return entry_for(pin.digest.empty() ? images::digest_of_tag(image, pin.name) : pin.digest,
                   image.platforms, image.size_bytes);
}

// Like an archive without an index, an image for one platform does not restrict its service.
ports::RegistryEntry cluster_entry(const ImageCatalog& catalog, const std::string& digest) {
  std::vector<Platform> platforms = catalog.platforms_of(digest);
  if (platforms.size() == 1) platforms.clear();
  return entry_for(digest, std::move(platforms));
}

// A pin would take the service from a node that has loaded an archive for its own processor.
Status check_covers_nodes(const ImageCatalog& catalog, const std::string& name,
                          const std::string& digest) {
  const std::vector<Platform> platforms = catalog.platforms_of(digest);
  for (const ImageCatalog::Entry& one : catalog.find(name)) {
    const Platform& node = one.node->description.platform;
    if (one.image->state == ImageState::kLoaded && runs(node, one.image->platform) &&
        !runs_any(node, platforms)) {
      return conflict(
          "node " + one.node->description.hostname + " has another image with this name, for " +
          platform_text(one.image->platform) + "; to pin it, load one archive with all platforms");
    }
  }
  return {};
}

std::string shortage_text(const ImageCatalog::Use& use, const std::string& holders) {
  const std::string& service = use.services.front()->spec.name;
  std::string failed;
  for (const ImageCatalog::Entry& one : use.entries) {
    if (one.image->state == ImageState::kFailed) failed = one.node->description.hostname;
  }
  const char* remedy = "load it on another node, unless a copy is under way";
  if (holders.empty())
    remedy = "start a node that has it, or load it again";
  else if (use.reference.empty())
    remedy = "pin the service with `edgeswarm service update --image`, so that it is copied";
  return "image " + (use.reference.empty() ? use.digest : use.reference) + " (" +
         platform_text(use.platform) + ") of service " + service + " is " +
         (holders.empty() ? "on no node that is up" : "only on node " + holders) +
         (failed.empty() ? "" : ", and node " + failed + " cannot copy it (see its log)") + "; " +
         remedy;
}

// For `edgeswarm doctor`.
void show_image_copies(const CallPtr& call) {
  const state::Tables& tables = *call->cluster.tables();
  const size_t wanted = std::min(state::kImageCopies, tables.rows<Node>().size());
  const ImageCatalog catalog(tables);
  const std::vector<ImageCatalog::Use> uses = catalog.uses();
  schema::ImageCopies out{uses.size(), wanted, {}};
  for (const ImageCatalog::Use& use : uses) {
    size_t count = 0;
    std::string holder;
    for (const ImageCatalog::Entry& one : use.entries) {
      if (one.image->state == ImageState::kFailed ||
          call->cluster.liveness(one.node->id) == NodeState::kDown)
        continue;
      ++count;
      holder = one.node->description.hostname;
    }
    const auto allowed = std::ranges::count_if(tables.rows<Node>(), [&](const auto& row) {
      return state::may_keep(tables, *row.second, use);
    });
    if (count < wanted && std::cmp_less(count, allowed))
      out.errors.push_back(shortage_text(use, holder));
  }
  call->reply(json::write(out));
}

using ImageNames = std::map<std::string, std::vector<std::string>>;

void name_next_image(const CallPtr& call, ImageNames rest, Labels named) {
  for (; !rest.empty(); rest.erase(rest.begin())) {
    const auto& [name, digests] = *rest.begin();
    const auto known = find_loaded_image(*call, name).value_or({});
    if (!known || digests != std::vector{known->digest}) break;
    named[name] = known->digest;
  }
  if (rest.empty()) return call->reply(json::write(named));
  const auto first = rest.extract(rest.begin());
  const auto next = Call::then<void>(call, [call, rest, named, name = first.key()] {
    Labels more = named;
    if (const auto own = find_own_image(*call, name)) more[name] = own->digest;
    name_next_image(call, rest, std::move(more));
  });
  if (first.mapped().size() == 1)
    call->storage.images().tag(first.mapped()[0], first.key(), next);
  else
    call->storage.images().create_index(first.key(), first.mapped(), next);
}

// The body has the digests of loaded images for each name, one for each platform. Gives each name to
// its image, or to an index of them, and responds with the digest of each name.
void name_images(const CallPtr& call) {
  ES_REPLY_TRY(auto names, call, call->body_as<ImageNames>());
  if (names.size() > kMaxStoredImages)
    return call->fail(invalid("name at most 256 images at once"));
  name_next_image(call, std::move(names), {});
}

void list_loaded_images(const CallPtr& call) {
  std::vector<schema::LoadedImage> list;
  for (const std::string_view name : split_nonempty(call->query("names"), ',')) {
    const auto found = find_loaded_image(*call, std::string(name)).value_or({});
    if (!found) continue;
    const auto own = call->storage.images().find(found->digest);
    list.push_back({std::string(name), found->digest,
                    own && own->id == found->digest ? images::content_digest(*own) : ""});
  }
  for (const ports::Image& image : call->storage.images().list()) {
    if (call->flag("all") && !image.is_copy)
      list.push_back({{}, image.id, images::content_digest(image)});
  }
  call->reply(json::write(list));
}

// Returns true if this node has reported the image under this name, and another manager a later one.
bool is_own_outdated(const Call& call, const ImageCatalog& catalog, const std::string& name,
                     const std::string& digest) {
  return std::ranges::any_of(catalog.find(name), [&](const ImageCatalog::Entry& one) {
    return one.node->id == call.membership.status().node && one.image->digest == digest &&
           catalog.is_outdated(one);
  });
}

constexpr std::array kLoadedImageRoutes{
    Route{"GET", "/edgeswarm/v1/loaded-images", Access::kLinearizable, list_loaded_images},
    Route{"GET", "/edgeswarm/v1/image-copies", Access::kManager, show_image_copies},
    Route{"POST", "/edgeswarm/v1/image-names", Access::kAnyNode, name_images},
};

}  // namespace

std::optional<ports::RegistryEntry> find_own_image(const Call& call, const std::string& reference) {
  const auto image = call.storage.images().find(reference);
  const ImagePin pin = ImagePin::parse(reference);
  if (!image || image->is_copy ||
      (pin.digest.empty() && std::ranges::count(image->copied_tags, pin.name) > 0))
    return std::nullopt;
  return local_entry(*image, pin);
}

Result<std::optional<ports::RegistryEntry>> find_loaded_image(const Call& call,
                                                              const std::string& reference) {
  const ImagePin pin = ImagePin::parse(reference);
  const auto local = call.storage.images().find(reference);
  std::optional<ports::RegistryEntry> found = find_own_image(call, reference);
  const bool is_pulled_here =
      local && local->is_copy && !local->digests.empty() &&
      std::ranges::count(local->tags, pin.name) > std::ranges::count(local->copied_tags, pin.name);
  if (const state::Tables* tables = call.cluster.tables(); tables != nullptr && !is_pulled_here) {
    const ImageCatalog catalog(*tables);
    if (!pin.digest.empty()) {
      if (!found && !catalog.find(pin.digest).empty()) found = cluster_entry(catalog, pin.digest);
      if (found) return found;
    } else {
      const ImageCatalog::Entry* const named = catalog.resolve(pin.name);
      if (named != nullptr && named->is_on_manager() &&
          (!found || is_own_outdated(call, catalog, pin.name, found->digest)))
        found = cluster_entry(catalog, named->image->digest);
      if (found) ES_CHECK(check_covers_nodes(catalog, pin.name, found->digest));
    }
  }
  // A copy without digests did not come from a registry.
  if (!found && local && local->digests.empty()) found = local_entry(*local, pin);
  return found;
}

std::optional<OfferedBuild> find_build(const Call& call, const std::string& name) {
  const auto found = find_loaded_image(call, name).value_or({});
  if (!found) return std::nullopt;
  OfferedBuild build{ImagePin::parse(name).name, found->digest};
  // This node's report may not be in the tables yet.
  if (const auto own = call.storage.images().find(name);
      own && images::is_known_by(*own, build.digest))
    build.load_count = own->load_count;
  const ImageCatalog catalog(*call.cluster.tables());
  for (const ImageCatalog::Entry& one : catalog.find(build.name)) {
    if (one.node->id != call.membership.status().node && one.image->digest == build.digest)
      build.load_count += one.image->load_count;
  }
  return build;
}

std::optional<ports::RegistryEntry> find_last_resort(const Call& call,
                                                     const std::string& reference) {
  const ImagePin pin = ImagePin::parse(reference);
  if (const auto local = call.storage.images().find(reference)) return local_entry(*local, pin);
  const state::Tables* const tables = call.cluster.tables();
  if (tables == nullptr || !pin.digest.empty()) return std::nullopt;
  for (const auto& [id, node] : tables->rows<Node>()) {
    if (state::is_manager(*node) && call.cluster.liveness(id) != NodeState::kReady)
      return std::nullopt;
  }
  const ImageCatalog catalog(*tables);
  const ImageCatalog::Entry* const named = catalog.resolve(pin.name);
  if (named == nullptr) return std::nullopt;
  return cluster_entry(catalog, named->image->digest);
}

std::optional<std::string> loaded_image_warning(const Call& call, const std::string& image) {
  const ImagePin pin = ImagePin::parse(image);
  if (pin.name.empty() || pin.digest.empty()) return std::nullopt;
  const ImageCatalog catalog(*call.cluster.tables());
  const std::vector<ImageCatalog::Entry>& holders = catalog.find(pin.digest);
  if (holders.empty()) return std::nullopt;
  if (std::ranges::all_of(holders, [&](const ImageCatalog::Entry& one) {
        return call.cluster.liveness(one.node->id) == NodeState::kDown;
      })) {
    return "image " + pin.name + " is on node " + holders.front().node->description.hostname +
           ", which is down; start it, or load the image on this manager";
  }
  const auto resolved = find_loaded_image(call, pin.name).value_or({});
  if (!resolved || resolved->digest != pin.digest) return std::nullopt;
  const ImageCatalog::Entry* last = nullptr;
  for (const ImageCatalog::Entry& one : catalog.find(pin.name)) {
    if (one.image->state == ImageState::kLoaded &&
        (last == nullptr || one.image->sequence > last->image->sequence))
      last = &one;
  }
  if (last == nullptr || last->image->digest == pin.digest) return std::nullopt;
  const auto part = call.storage.images().find(last->image->digest);
  if (part && images::is_known_by(*part, pin.digest)) return std::nullopt;  // one of its platforms
  return "node " + last->node->description.hostname + " has a later image named " + pin.name +
         ", which is not used; to deploy it, load it on this manager";
}

std::optional<std::string> loaded_image_origin(const Call& call, const std::string& name) {
  const auto found = find_loaded_image(call, name).value_or({});
  if (!found) return std::nullopt;
  const std::string text =
      "(" + std::string(cut_at(found->digest, ':').second.substr(0, 12)) + "), loaded ";
  const ImageCatalog catalog(*call.cluster.tables());
  const ImageCatalog::Entry* const last = catalog.resolve(ImagePin::parse(name).name);
  if (last == nullptr || last->image->digest != found->digest ||
      last->image->state != ImageState::kLoaded)
    return text + "earlier";
  // A clock that was not set at the time would give an age of decades.
  const WallTime named_at = last->image->named_at;
  const bool has_age = named_at.ns > hours(24 * 365 * 50).ns && named_at <= call.system.now();
  return text + "on " + last->node->description.hostname +
         (has_age ? " " + age_text(call.system.now() - named_at) + " ago" : "");
}

std::span<const Route> loaded_image_routes() { return kLoadedImageRoutes; }

}  // namespace es::daemon::api
