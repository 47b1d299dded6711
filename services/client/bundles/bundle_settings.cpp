#include "services/client/bundles/bundle_settings.h"

#include "core/base/printable.h"
#include "core/model/update_window.h"
#include "services/client/console/document.h"
#include "services/client/engine/change.h"
#include "services/client/progress/wait.h"
#include "services/shared/registry/url.h"

namespace es::client::bundles {

namespace {

// A new leader knows within this time whether a node is ready or down.
constexpr Duration kNodeStateTimeout = minutes(2);

// The daemon demotes a manager, as for `node rm`. Errors: kConflict if the node is ready; any other
// may pass.
Status remove_if_down(const Console& console, EngineClient& engine, const std::string& id) {
  const Result<Json> node = engine.get("/nodes/" + id);
  if (!node.ok() && node.error().code != Errc::kNotFound) return node.error();
  // The daemon also finds a node by its name, which may look like an ID.
  if (!node.ok() || text_at(*node, "/ID") != id) return {};
  if (text_at(*node, "/Status/State") == "ready") return conflict("it is not down");
  if (text_at(*node, "/Status/State") != "down") return unavailable("it is not down yet");
  const Result<Json> response = engine.remove("/nodes/" + id);
  if (!response.ok()) return unavailable(response.error().message);
  print_warnings(console, parse_update_result(*response, id));
  console.out("Removed node " + one_line(text_at(*node, "/Description/Hostname")) + "\n");
  return {};
}

}  // namespace

Status check_settings(const bundle::Manifest& manifest) {
  ES_CHECK(check_channel_settings({{}, manifest.urls, manifest.window}));
  for (const std::string& url : manifest.urls) {
    if (!registry::Url::parse(url).ok()) return invalid("a channel needs an http or https URL");
  }
  if (manifest.urls.size() > 1 && manifest.urls[0] == manifest.urls[1])
    return invalid("the two URLs of a channel must differ");
  if (manifest.removed_nodes.size() > kMaxNodesToRemove)
    return invalid("a bundle can remove at most 64 nodes");
  if (manifest.repairs.size() > kMaxBundleRepairs)
    return invalid("a bundle can have at most 16 repairs");
  for (const std::string& repair : manifest.repairs) ES_CHECK(VolumeRepair::parse(repair));
  if (manifest.window.empty() || manifest.window == kAnyHour) return {};
  const auto window = UpdateWindow::parse(manifest.window);
  return window.ok() ? Status() : window.error();
}

// No fault here may stop the rest of the bundle.
std::vector<NodeId> remove_dead_nodes(const Console& console, EngineClient& engine,
                                      const std::vector<NodeId>& nodes) {
  std::vector<NodeId> kept;
  Polling poll(kNodeStateTimeout);
  for (const NodeId node : nodes) {
    Status removed = remove_if_down(console, engine, node.to_string());
    while (!removed.ok() && removed.error().code != Errc::kConflict && poll.next())
      removed = remove_if_down(console, engine, node.to_string());
    if (removed.ok()) continue;
    kept.push_back(node);
    console.warn("WARNING: node " + node.to_string() +
                 " stays: " + one_line(removed.error().message) + "\n");
  }
  return kept;
}

}  // namespace es::client::bundles
