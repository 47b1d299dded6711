#include "services/client/backup/volume_restore.h"

#include <algorithm>

#include "core/base/printable.h"
#include "platform/linux/crypto/random.h"
#include "services/client/console/document.h"
#include "services/client/engine/engine_client.h"
#include "services/client/progress/wait.h"
#include "services/shared/json/write.h"
#include "services/shared/schema/volume_copy.h"

namespace es::client::backup {

namespace {

using VolumeOverviews = std::vector<schema::VolumeOverview>;

// Above any usual stop grace period.
constexpr Duration kReplaceTimeout = minutes(5);

std::string volume_path(const std::string& name) {
  return "/edgeswarm/v1/volumes/" + path_escape(name);
}

bool is_on_node(const schema::VolumeOverview& copy, const std::string& node) {
  return copy.node == node || copy.node_id.to_string() == node;
}

// Returns nothing if no node has the volume.
Result<std::optional<schema::VolumeOverview>> copy_to_replace(const std::string& endpoint,
                                                              const std::string& name,
                                                              const std::string& node) {
  ES_TRY(auto copies,
         read_as<VolumeOverviews>(EngineClient(endpoint).get(volume_path(name) + "/copies")));
  const bool is_bound =
      std::ranges::count(copies, CopyState::kBound, &schema::VolumeOverview::state) > 0;
  std::erase_if(copies, [&](const auto& one) {
    return one.state == CopyState::kAbandoned || (is_bound && one.state != CopyState::kBound);
  });
  if (copies.empty()) return std::optional<schema::VolumeOverview>();
  if (copies.size() > 1)
    std::erase_if(copies, [&](const auto& one) { return !is_on_node(one, node); });
  if (copies.size() != 1)
    return invalid("several nodes have volume " + name + "; choose one with --node");
  if (copies[0].is_absent || copies[0].moving_to || copies[0].is_being_restored)
    return precondition("volume " + name +
                        " is lost, or is being moved or restored; see `edgeswarm status`");
  const auto owner = EngineClient(endpoint).get("/nodes/" + copies[0].node_id.to_string());
  if (owner.ok() ? text_at(*owner, "/Status/State") == "down"
                 : owner.error().code == Errc::kNotFound)
    return precondition("volume " + name + " is on " + copies[0].node +
                        ", which is lost; stop its services, and run `edgeswarm volume abandon " +
                        name + "` first");
  return std::optional(copies[0]);
}

// Waits until the cluster knows the volume `awaited`, and `name` is not being restored.
Status await_volume(const std::string& endpoint, const std::string& name,
                    const std::string& awaited) {
  for (Polling poll(kReplaceTimeout); poll.next();) {
    const auto copies =
        read_as<VolumeOverviews>(EngineClient(endpoint).get(volume_path(name) + "/copies?prefix=1"))
            .value_or({});
    if (std::ranges::count(copies, awaited, &schema::VolumeOverview::name) > 0 &&
        std::ranges::none_of(
            copies, [&](const auto& one) { return one.name == name && one.is_being_restored; }))
      return {};
  }
  return Error{Errc::kTimeout, "its node has not reported volume " + awaited +
                                   "; the restore may still go on; see `edgeswarm status`"};
}

}  // namespace

Status check_volume_on_node(const std::string& endpoint, const std::string& name,
                            const std::string& node) {
  ES_TRY(const auto copy, copy_to_replace(endpoint, name, node));
  if (copy && is_on_node(*copy, node)) return {};
  return not_found("volume " + name + " is not on " + node + "; see `edgeswarm volume ls`");
}

Status restore_volume(const Console& console, const std::string& endpoint, const std::string& name,
                      const std::string& node, const Labels& labels, layers::ByteSource& archive) {
  ES_TRY(const auto copy, copy_to_replace(endpoint, name, node));
  crypto::OsRandom random;
  const std::string imported =
      copy ? set_aside_name(name, ".restored-", VolumeCopyId::draw(random).to_string()) : name;
  http::ClientRequest request;
  request.method = "PUT";
  request.target =
      volume_path(imported) + "/import" +
      query({{"node", copy ? copy->node_id.to_string() : ""},
             {"copy-of", copy ? name : ""},
             {"labels", copy || labels.empty() ? "" : json::print(json::write(labels))}});
  request.upload = [&] { return archive.next(); };
  ES_CHECK(EngineClient(endpoint).request(std::move(request)));
  ES_CHECK(await_volume(endpoint, name, imported));
  if (!copy) {
    console.err("No node had this volume, so it was created on the node that was asked.\n");
    return {};
  }
  EngineClient engine(endpoint);
  const auto begun = engine.post(volume_path(name) + "/update" + query({{"replacement", imported}}),
                                 Json::object());
  if (!begun.ok()) return prefixed("the data is in volume " + imported + ", but: ", begun.error());
  console.err("Stopping its tasks. The restore goes on after Ctrl-C.\n");
  ES_CHECK(await_volume(endpoint, name, replaced_volume_name(name, imported)));
  console.err(one_line("Its tasks start again. The earlier data is kept as volume " +
                       replaced_volume_name(name, imported)) +
              "\n");
  return {};
}

}  // namespace es::client::backup
