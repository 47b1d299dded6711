// `docker save`, `history` and `system df`

#include <fcntl.h>

#include <algorithm>

#include "platform/linux/layers/tree_archive.h"
#include "platform/linux/os/file.h"
#include "services/daemon/api/container_names.h"
#include "services/daemon/api/documents/documents.h"
#include "services/daemon/api/lookup.h"
#include "services/daemon/api/routes/containers.h"
#include "services/daemon/api/routes/volumes.h"
#include "services/daemon/container_api/container_api.h"
#include "services/shared/images/image_config.h"
#include "services/shared/images/image_digests.h"
#include "services/shared/images/reference.h"
#include "services/shared/images/saved_archive.h"
#include "services/shared/json/json.h"
#include "services/shared/json/lenient.h"
#include "services/shared/json/time_text.h"

namespace es::daemon::container_api {

namespace {

// Replaces each digest of an index or manifest by the IDs of this node's images below it.
std::vector<std::string> resolve_digests(const api::Call& call,
                                         const std::vector<std::string>& names) {
  const std::vector<ports::Image> all = call.storage.images().list();
  std::vector<std::string> resolved;
  for (const std::string& name : names) {
    const size_t count = resolved.size();
    for (const ports::Image& image : all) {
      if (images::is_known_by(image, name)) resolved.push_back(image.id);
    }
    if (resolved.size() == count) resolved.push_back(name);
  }
  return resolved;
}

// An image has only the names by which the client has asked for it. ?digests=1 is for a backup
// (services/shared/images/saved_digests.h).
void save_images(const CallPtr& call) {
  std::vector<std::string> names = call->arguments;
  for (const auto& [key, value] : call->request.target.query) {
    if (key == "names") names.push_back(value);
  }
  if (names.empty()) return call->fail(invalid("name at least one image"));
  ES_REPLY_CHECK(call, check_job_limit(context_of(call)));
  const bool with_digests = call->flag("digests");
  if (with_digests) names = resolve_digests(*call, names);
  std::vector<ports::Image> chosen;
  for (const std::string& name : names) {
    ES_REPLY_TRY(ports::Image image, call, api::find_image(call->storage.images(), name));
    const std::string tag = images::familiar_reference(name).value_or("");
    const bool is_tag = std::ranges::count(std::exchange(image.tags, {}), tag) > 0;
    auto same = std::ranges::find(chosen, image.id, &ports::Image::id);
    if (same == chosen.end()) same = chosen.insert(same, std::move(image));
    if (is_tag) same->tags.push_back(tag);
  }
  context_of(call).jobs.start(
      [call, chosen, with_digests, &store = context_of(call).store](const loop::Job& job) {
        return send_archive(job, *call, {}, *images::save_images(store, chosen, with_digests));
      },
      [call](const Status& sent) { finish_archive(*call, sent); });
}

uint64_t layer_bytes(const layers::LayerStore& store, const std::string& diff_id) {
  return store.layer_summary(diff_id).value_or({}).content_bytes;
}

// The newest step first.
Result<Json> history_of(const layers::LayerStore& store, const ports::Image& image) {
  ES_TRY(const std::string text, store.blob(image.id, images::kMaxConfigBytes));
  ES_TRY(const Json config, json::parse(text));
  ES_TRY(const auto steps, json::objects_member(config, "history"));
  Json::array_t list;
  size_t layer = 0;
  for (const Json* step : steps) {
    const auto text_of = [step](const char* name) {
      return json::text_member(*step, name).value_or("");
    };
    const bool has_layer =
        json::member(*step, "empty_layer") != true && layer < image.layers.size();
    Json& out = list.emplace_back();
    out["Id"] = step == steps.back() ? image.id : "<missing>";
    out["Tags"] = step == steps.back() ? Json(image.tags) : Json();
    out["Created"] = json::parse_rfc3339(text_of("created")).value_or({}).ns / seconds(1).ns;
    out["CreatedBy"] = text_of("created_by");
    out["Comment"] = text_of("comment");
    out["Size"] = has_layer ? layer_bytes(store, image.layers[layer++]) : 0;
  }
  std::ranges::reverse(list);
  return Json(std::move(list));
}

void show_history(const CallPtr& call) {
  ES_REPLY_TRY(const auto image, call, api::find_image(call->storage.images(), call->argument(0)));
  reply_later(call, [image, &store = context_of(call).store](const loop::Job&) {
    return history_of(store, image);
  });
}

Result<int64_t> tree_bytes(const loop::Job& job, const std::string& path) {
  ES_TRY(os::FileHandle top, os::open_file(path, O_PATH));
  layers::TreeArchive tree(std::move(top), ".");
  for (uint64_t sum = 0;;) {
    ES_CHECK(job.cancellation().check());
    ES_TRY(const auto member, tree.next_member());
    if (!member) return static_cast<int64_t>(sum);
    sum += member->entry.size;
  }
}

void add_sizes(const loop::Job& job, const layers::LayerStore& store,
               const std::vector<ports::Image>& all, Json& usage) {
  std::multiset<std::string> layers;
  for (const ports::Image& image : all) layers.insert(image.layers.begin(), image.layers.end());
  std::set<std::string> counted;
  uint64_t total = 0;
  for (size_t i = 0; i < all.size(); ++i) {
    uint64_t shared = 0;
    total += static_cast<uint64_t>(all[i].size_bytes);
    for (const std::string& diff_id : all[i].layers) {
      const uint64_t bytes = layers.count(diff_id) > 1 ? layer_bytes(store, diff_id) : 0;
      shared += bytes;
      if (!counted.insert(diff_id).second) total -= bytes;
    }
    usage["Images"][i]["SharedSize"] = shared;
  }
  usage["LayersSize"] = total;
  for (Json& volume : usage["Volumes"]) {
    // As in Docker, a volume on another device has no size. Its server might never answer.
    const bool is_elsewhere = volume["Options"].contains("device");
    volume["UsageData"]["Size"] =
        is_elsewhere ? -1 : tree_bytes(job, volume["Mountpoint"]).value_or(-1);
  }
  for (Json& container : usage["Containers"])
    container["SizeRw"] = tree_bytes(job, store.layers_dir() + "/../mounts/" +
                                              container["Id"].get<std::string>() + "/upper")
                              .value_or(0);
}

void reply_disk_usage(const CallPtr& call, Json volumes) {
  Json usage;
  for (const char* list : {"Images", "Containers", "BuildCache"}) usage[list] = Json::array();
  usage["Volumes"] = std::move(volumes);
  const std::vector<ports::Image> all = call->storage.images().list();
  for (const ports::Image& image : all)
    usage["Images"].emplace_back(api::image_summary(image))["Containers"] =
        call->storage.images().count_users(image.id);
  const std::vector<Task> tasks = call->tasks.local_tasks();
  for (const Task& task : tasks)
    usage["Containers"].push_back(
        api::container_summary(*call, task, api::holds_slot_name(*call, tasks, task)));
  reply_later(call, [all, usage, &store = context_of(call).store](const loop::Job& job) mutable {
    add_sizes(job, store, all, usage);
    return Result<Json>(std::move(usage));
  });
}

void show_disk_usage(const CallPtr& call) {
  if (call->storage.volumes() == nullptr) return reply_disk_usage(call, Json::array());
  call->storage.volumes()->list(api::Call::then<std::vector<Volume>>(
      call,
      [call](const auto& volumes) { reply_disk_usage(call, api::volume_usages(*call, volumes)); }));
}

constexpr std::array kDiskRoutes{
    api::Route{"GET", "/images/get", api::Access::kAnyNode, save_images},
    api::Route{"GET", "/images/{...}/get", api::Access::kAnyNode, save_images},
    api::Route{"GET", "/images/{...}/history", api::Access::kAnyNode, show_history},
    api::Route{"GET", "/system/df", api::Access::kAnyNode, show_disk_usage},
};

}  // namespace

std::span<const api::Route> disk_routes() { return kDiskRoutes; }

}  // namespace es::daemon::container_api
