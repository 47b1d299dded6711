#include "services/daemon/api/documents/documents.h"

#include "services/shared/json/time_text.h"
#include "services/shared/json/write.h"

namespace es::daemon::api {

using json::Json;

namespace {

// Writes a set as Go does: {"80/tcp":{}}. The names must be unique.
Json set_document(const std::vector<std::string>& names) {
  Json out = Json::object();
  for (const std::string& name : names) {
    out.get_ref<Json::object_t&>().emplace_back(name, Json::object());
  }
  return out;
}

Json list_or_null(const std::vector<std::string>& list) {
  return list.empty() ? Json() : Json(list);
}

Json config_document(const ports::ImageConfig& config) {
  Json out{{"User", config.user},
           {"Env", config.env},
           {"Cmd", list_or_null(config.command)},
           {"WorkingDir", config.dir},
           {"Entrypoint", list_or_null(config.entrypoint)},
           {"Labels", json::write(config.labels)}};
  if (!config.exposed_ports.empty()) out["ExposedPorts"] = set_document(config.exposed_ports);
  if (!config.volumes.empty()) out["Volumes"] = set_document(config.volumes);
  if (config.health_check != HealthCheck{}) out["Healthcheck"] = json::write(config.health_check);
  if (!config.stop_signal.empty()) out["StopSignal"] = config.stop_signal;
  return out;
}

// For an image without a date, returns Go's zero time, for which clients print "N/A".
int64_t created_seconds(const ports::Image& image) {
  constexpr int64_t kGoZeroTime = -62'135'596'800;
  return image.created_at.ns == 0 ? kGoZeroTime : image.created_at.ns / 1'000'000'000;
}

}  // namespace

Json image_summary(const ports::Image& image) {
  return Json{{"Id", image.id},
              {"ParentId", ""},
              {"RepoTags", image.tags},
              {"RepoDigests", image.digests},
              {"Created", created_seconds(image)},
              {"Size", image.size_bytes},
              {"SharedSize", -1},
              {"Labels", json::write(image.config.labels)},
              {"Containers", -1}};
}

Json image_document(const ports::Image& image) {
  Json out{{"Id", image.id},
           {"RepoTags", image.tags},
           {"RepoDigests", image.digests},
           {"Parent", ""},
           {"Comment", ""},
           {"Created", json::rfc3339(image.created_at)},
           {"DockerVersion", ""},
           {"Author", ""},
           {"Config", config_document(image.config)},
           {"Architecture", image.platform.architecture},
           {"Os", image.platform.os},
           {"Size", image.size_bytes},
           {"GraphDriver", Json{{"Data", nullptr}, {"Name", "overlay2"}}},
           {"RootFS", Json{{"Type", "layers"}, {"Layers", image.layers}}},
           {"Metadata", Json{{"LastTagTime", json::rfc3339(WallTime{})}}}};
  if (!image.platform.variant.empty()) out["Variant"] = image.platform.variant;
  return out;
}

Json distribution_document(const ports::RegistryEntry& entry) {
  Json platforms = Json::array();
  for (const Platform& one : entry.platforms) {
    Json platform{{"architecture", one.architecture}, {"os", one.os}};
    if (!one.variant.empty()) platform["variant"] = one.variant;
    platforms.push_back(std::move(platform));
  }
  return Json{
      {"Descriptor",
       Json{{"mediaType", entry.media_type}, {"digest", entry.digest}, {"size", entry.size_bytes}}},
      {"Platforms", std::move(platforms)}};
}

}  // namespace es::daemon::api
