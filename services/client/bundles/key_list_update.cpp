#include "services/client/bundles/key_list_update.h"

#include "core/model/key_list.h"
#include "platform/linux/os/file.h"
#include "services/client/console/document.h"
#include "services/shared/upgrade/board_trust.h"

namespace es::client::bundles {

namespace {

constexpr const char* kKeyListPath = "/edgeswarm/v1/key-list";

}  // namespace

Result<bundle::KeyList> fetch_key_list(EngineClient& engine) {
  ES_TRY(const Json document, engine.get(kKeyListPath));
  const std::string text = text_at(document, "/Text");
  if (text.empty()) return bundle::KeyList();
  auto list = bundle::parse_key_list(text, "");
  if (!list.ok()) return prefixed("the cluster ", list.error());
  return list;
}

Status offer_key_list(EngineClient& engine, std::string_view text) {
  ES_CHECK(engine.post(kKeyListPath, Json{{"Text", std::string(text)}}));
  return {};
}

Result<bundle::Trust> update_trust(EngineClient& engine, const config::Settings& settings,
                                   std::string_view start) {
  const Result<Json> info = engine.get("/info");
  const std::string data_dir = info.ok() ? text_at(*info, "/DockerRootDir") : settings.data_dir;
  const std::string_view text = bundle::key_list_text(start);
  const Status stored = upgrade::store_key_list(settings, data_dir, text);
  if (!info.ok()) ES_CHECK(stored);
  // The daemon finds a stored list on the disk. Without a leader or without room, it tries again by
  // itself. The command goes on, because the bundle may remove what has filled the disk.
  if (info.ok() && !settings.root_key.empty())
    static_cast<void>(offer_key_list(engine, stored.ok() ? "" : text).ok());
  return upgrade::read_trust(settings, data_dir);
}

Result<bundle::BundleFile> open_trusted(EngineClient& engine, const config::Settings& settings,
                                        const std::string& path) {
  ES_TRY(const std::string start, os::read_small_file(path, kMaxKeyListBytes));
  ES_TRY(const bundle::Trust trust, update_trust(engine, settings, start));
  return bundle::BundleFile::open(path, &trust);
}

}  // namespace es::client::bundles
