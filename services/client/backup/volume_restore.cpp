#include "services/client/backup/volume_restore.h"

#include <algorithm>

#include "core/base/ascii.h"
#include "core/base/printable.h"
#include "core/base/text.h"
#include "core/state/volume_bindings.h"
#include "platform/linux/crypto/random.h"
#include "services/client/backup/summary.h"
#include "services/client/console/document.h"
#include "services/client/engine/engine_client.h"
#include "services/client/progress/wait.h"
#include "services/shared/json/write.h"
#include "services/shared/schema/restore.h"
#include "services/shared/schema/volume_copy.h"

namespace es::client::backup {

namespace {

using VolumeOverviews = std::vector<schema::VolumeOverview>;

// Above any usual stop grace period.
constexpr Duration kReplaceTimeout = minutes(5);

// For a node to report a volume that it has imported. Above node::kVolumeListTimeout.
constexpr Duration kImportReportTimeout = seconds(30);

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
  std::vector<std::string> hostnames;
  for (const schema::VolumeOverview& copy : copies) {
    // A node that was removed keeps its name here, which a new one may have by now.
    const bool is_unique =
        std::ranges::count(copies, copy.node, &schema::VolumeOverview::node) == 1;
    hostnames.push_back(is_unique ? copy.node : copy.node + " (" + copy.node_id.to_string() + ")");
  }
  const std::string where = joined_with(hostnames, ", ");
  if (!node.empty()) {
    std::erase_if(copies, [&](const auto& one) { return !is_on_node(one, node); });
    if (copies.empty())
      return not_found("volume " + name + " is not on " + node + ", but on " + where);
  }
  if (copies.size() > 1)
    return invalid("volume " + name + " is on " + where + "; choose one with --node");
  // Any worker can report a volume of this name, and would then get the data.
  if (!is_bound && node.empty()) {
    ES_TRY(const Json info, EngineClient(endpoint).get("/info"));
    if (copies[0].node_id.to_string() != text_at(info, "/Swarm/NodeID"))
      return precondition("volume " + name + " is bound to no node, but " + where +
                          " has one of this name; to restore it there, add --node " + where);
  }
  if (copies[0].moving_to || copies[0].is_being_restored)
    return precondition("volume " + name + " is being moved or restored; see `edgeswarm status`");
  return std::optional(copies[0]);
}

bool is_lost(const std::string& endpoint, const schema::VolumeOverview& copy) {
  const auto owner = EngineClient(endpoint).get("/nodes/" + copy.node_id.to_string());
  return copy.is_absent || !copy.exists ||
         (owner.ok() ? text_at(*owner, "/Status/State") == "down"
                     : owner.error().code == Errc::kNotFound);
}

// Returns the node that can take the place of a lost one.
Result<schema::RestorePlan> plan_new_owner(const std::string& endpoint,
                                           const schema::VolumeOverview& lost) {
  const schema::RestoreQuery request{lost.node_id, lost.node, {}, {}, true};
  ES_TRY(const auto plan, read_as<schema::RestorePlan>(EngineClient(endpoint).post(
                              "/edgeswarm/v1/restore/volumes/" + path_escape(lost.name) + "/plan",
                              json::write(request))));
  if (!plan.node.empty()) return plan;
  return precondition(
      "volume " + lost.name + " is lost on " + lost.node +
      ", and no other board can take it: " + plan.wait_reason +
      "; change that or join a board, or stop its services and run `edgeswarm volume abandon " +
      lost.name + "` first");
}

// Waits until the cluster knows the volume, and that is not being restored.
Status await_volume(const std::string& endpoint, const std::string& name) {
  for (Polling poll(kReplaceTimeout); poll.next();) {
    auto copies =
        read_as<VolumeOverviews>(EngineClient(endpoint).get(volume_path(name) + "/copies"))
            .value_or({});
    std::erase_if(copies, [](const auto& one) { return one.state == CopyState::kAbandoned; });
    if (!copies.empty() && std::ranges::none_of(copies, &schema::VolumeOverview::is_being_restored))
      return {};
  }
  return Error{Errc::kTimeout, "its node has not reported volume " + name +
                                   "; the restore may still go on; see `edgeswarm status`"};
}

// Where the archive of one source goes.
struct RestoreImport {
  const RestoreSource* source;
  std::string name;                                 // that of the source if the volume is created
  std::string node;                                 // empty: the node that is asked
  std::optional<schema::VolumeOverview> lost = {};  // the copy whose place it takes on another node

  bool creates() const { return name == source->name; }
};

// The volumes that exist come first, because their imports can be taken back.
Result<std::vector<RestoreImport>> plan_imports(const std::string& endpoint,
                                                const std::vector<RestoreSource>& sources,
                                                const std::string& node) {
  crypto::OsRandom random;
  std::vector<RestoreImport> imports;
  std::vector<RestoreImport> lost;
  std::vector<const RestoreSource*> missing;
  for (const RestoreSource& source : sources) {
    if (std::ranges::count(sources, source.name, &RestoreSource::name) > 1)
      return invalid("volume " + source.name + " is named twice; name it once");
    if (!source.board.empty()) {
      imports.push_back({&source, source.name, node.empty() ? source.board : node});
      continue;
    }
    ES_TRY(const auto copy, copy_to_replace(endpoint, source.name, node));
    const std::string id = VolumeCopyId::draw(random).to_string();
    if (copy && is_lost(endpoint, *copy))
      lost.push_back({&source, source.name, "", copy});
    else if (source.name.starts_with('/'))
      return precondition("directory " + source.name +
                          " is not lost, and other programs may use it; get its files with "
                          "`edgeswarm backup extract`, or add --as NAME");
    else if (copy)
      imports.push_back(
          {&source, set_aside_name(source.name, ".restored-", id), copy->node_id.to_string()});
    else
      missing.push_back(&source);
  }
  for (RestoreImport& one : lost) {
    ES_TRY(const schema::RestorePlan plan, plan_new_owner(endpoint, *one.lost));
    one.node = plan.node;
    imports.push_back(std::move(one));
  }
  // A task needs all of its volumes on one node.
  const std::string target = node.empty() && !imports.empty() ? imports.front().node : node;
  for (const RestoreSource* source : missing) imports.push_back({source, source->name, target});
  return imports;
}

Status run_import(const std::string& endpoint, const RestoreImport& planned) {
  ES_TRY(const std::string note,
         import_source(endpoint, *planned.source, planned.name, planned.node));
  // No node reports a host directory that ties no task.
  if (planned.name.starts_with('/')) return note.empty() ? Status() : conflict(note);
  return await_volume(endpoint, planned.name);
}

// The lost copy keeps the tasks waiting until the data is complete, so none starts with an empty volume.
// The plan is made again, because an earlier volume of its tasks has decided on the node since.
Status replace_lost_copy(const Console& console, const std::string& endpoint,
                         const RestoreImport& planned) {
  ES_TRY(const schema::RestorePlan plan, plan_new_owner(endpoint, *planned.lost));
  ES_TRY(const std::string note, import_source(endpoint, *planned.source, planned.name, plan.node));
  if (!note.empty()) console.err(one_line(note) + ".\n");
  ES_CHECK(bind_imported(endpoint, planned.name, planned.lost->node_id, plan.node, true));
  console.err(one_line("Volume " + planned.name + " was lost on " + planned.lost->node +
                       ", and is now on " + plan.hostname) +
              ".\n");
  return {};
}

Result<Json> request_exchange(const std::string& endpoint, const Labels& replacements) {
  return EngineClient(endpoint).post(volume_path(replacements.begin()->first) + "/replace",
                                     json::write(replacements));
}

Status exchange_volumes(const Console& console, const std::string& endpoint,
                        const Labels& replacements) {
  std::vector<std::string> imported;
  for (const auto& [name, replacement] : replacements) imported.push_back(replacement);
  const auto begun = request_exchange(endpoint, replacements);
  if (!begun.ok())
    return prefixed("the data is in volume " + joined_with(imported, ", ") + ", but: ",
                    begun.error());
  for (const Json& warning : value_at(*begun, "/Warnings"))
    console.warn(paragraph(console, "WARNING: " + text_of(warning) + "."));
  console.err("Stopping its tasks. The restore goes on after Ctrl-C.\n");
  std::string kept;
  for (const auto& [name, replacement] : replacements) {
    const std::string earlier = replaced_volume_name(name, replacement);
    ES_CHECK(await_volume(endpoint, earlier));
    ES_CHECK(await_volume(endpoint, name));
    kept += one_line("The earlier data is kept as volume " + earlier) + "\n";
  }
  console.err("Its tasks start again.\n" + kept);
  return {};
}

}  // namespace

std::string other_name_of(const Part& part, const SavedVolume& saved, const char* mark) {
  std::string name = saved.name.substr(0, 200);
  if (name.starts_with('/')) {
    std::ranges::replace_if(name, [](char c) { return !is_alphanumeric(c); }, '-');
    name.insert(0, "directory");
  }
  return name + mark + short_id(part.node.to_string());
}

bool is_global_directory(const state::Tables& tables, const Part& part, const SavedVolume& saved) {
  return saved.name.starts_with('/') && saved.directory &&
         !state::copy_on(state::Draft(tables), saved.name, part.node);
}

std::optional<schema::DirectoryPlace> place_of(const state::Tables& tables, const Part& part,
                                               const SavedVolume& saved) {
  if (!saved.directory) return std::nullopt;
  const auto node = tables.node(part.node);
  const bool is_volume = !saved.name.starts_with('/');
  return schema::DirectoryPlace{is_volume ? saved.options : Labels(), saved.directory->is_file,
                                saved.directory->mount_point,
                                other_name_of(part, saved, ".restored-"), node && node->manager};
}

Result<std::string> import_source(const std::string& endpoint, const RestoreSource& source,
                                  const std::string& name, const std::string& node) {
  ES_TRY(const std::unique_ptr<layers::ByteSource> archive, source.open_archive());
  const bool creates = name == source.name;
  http::ClientRequest request;
  request.method = "PUT";
  request.target =
      volume_path(name) + "/import" +
      query({{"node", node},
             {"copy-of", creates ? "" : source.name},
             {"labels",
              creates && !source.labels.empty() ? json::print(json::write(source.labels)) : ""},
             {"record", creates ? json::print(json::write(source.record)) : ""},
             {"place", creates && source.place ? json::print(json::write(*source.place)) : ""}});
  layers::JoinedChunks chunks(*archive);
  request.upload = [&] { return chunks.next(); };
  ES_TRY(const http::Response response, EngineClient(endpoint).request(std::move(request)));
  return text_at(json::parse(response.body).value_or(Json()), "/Note");
}

Status bind_imported(const std::string& endpoint, const std::string& name, NodeId from,
                     const std::string& to, bool is_requested) {
  const std::string target =
      "/edgeswarm/v1/restore/volumes/" + path_escape(name) + "/bind" +
      query({{"from", from.to_string()}, {"to", to}, {"requested", is_requested ? "1" : ""}});
  Result<Json> bound = EngineClient(endpoint).post(target);
  for (Polling poll(kImportReportTimeout);
       !bound.ok() && bound.error().code == Errc::kNotFound && poll.next();)
    bound = EngineClient(endpoint).post(target);
  ES_CHECK(bound);
  const std::string unused = text_at(*bound, "/Warnings/0");
  return unused.empty() ? Status() : conflict(unused);
}

Status begin_replacements(const std::string& endpoint, const std::vector<RestoreSource>& sources,
                          const std::string& node) {
  ES_TRY(const std::vector<RestoreImport> imports, plan_imports(endpoint, sources, node));
  Labels replacements;
  for (const RestoreImport& planned : imports) {
    ES_CHECK(run_import(endpoint, planned));
    replacements[planned.source->name] = planned.name;
  }
  ES_CHECK(request_exchange(endpoint, replacements));
  return {};
}

Status check_volume_on_node(const std::string& endpoint, const std::string& name,
                            const std::string& node) {
  ES_TRY(const auto copy, copy_to_replace(endpoint, name, node));
  if (copy && is_on_node(*copy, node)) return {};
  return not_found("volume " + name + " is not on " + node + "; see `edgeswarm volume ls`");
}

Status restore_volumes(const Console& console, const std::string& endpoint,
                       const std::vector<RestoreSource>& sources, const std::string& node) {
  ES_TRY(const std::vector<RestoreImport> imports, plan_imports(endpoint, sources, node));
  Labels replacements;
  for (const RestoreImport& planned : imports) {
    if (Status imported = planned.lost ? replace_lost_copy(console, endpoint, planned)
                                       : run_import(endpoint, planned);
        !imported.ok()) {
      // They would take the room of the next attempt. If one stays, `status` names it.
      for (const auto& [name, replacement] : replacements)
        static_cast<void>(
            EngineClient(endpoint).remove("/volumes/" + path_escape(replacement)).ok());
      return imported;
    }
    if (planned.lost || !planned.source->board.empty()) continue;
    std::string place = planned.node.empty() ? "the node that was asked" : "the node of the others";
    if (!node.empty()) place = node;
    if (planned.creates())
      console.err(
          one_line("No node had volume " + planned.name + ", so it was created on " + place) +
          ".\n");
    else
      replacements[planned.source->name] = planned.name;
  }
  return replacements.empty() ? Status() : exchange_volumes(console, endpoint, replacements);
}

}  // namespace es::client::backup
