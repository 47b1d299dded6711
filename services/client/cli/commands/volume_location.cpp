// `volume inspect` and `volume rm`, which find the board of a volume through a manager.

#include <algorithm>

#include "core/base/text.h"
#include "services/client/backup/cluster_nodes.h"
#include "services/client/cli/args/common_flags.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/for_each_name.h"
#include "services/client/cli/remote/reading_client.h"
#include "services/client/console/document.h"
#include "services/client/console/inspect.h"
#include "services/client/engine/engine_client.h"
#include "services/shared/schema/volume_copy.h"

namespace es::client::cli {

namespace {

using PresentCopies = std::vector<schema::VolumeOverview>;

// Returns none if the board that is asked is no manager.
PresentCopies present_copies(EngineClient& engine, const std::string& name) {
  auto copies =
      read_as<PresentCopies>(engine.get("/edgeswarm/v1/volumes/" + path_escape(name) + "/copies"))
          .value_or({});
  std::erase_if(copies, [](const auto& copy) { return copy.state == CopyState::kAbandoned; });
  return copies;
}

// The manager knows where the volume and its mirrors are. Only its board knows the rest, and may be down.
Result<Json> inspect_anywhere(const Call& call, EngineClient& engine, const std::string& name) {
  const std::string path = "/volumes/" + path_escape(name);
  Result<Json> local = engine.get(path);
  if (local.ok() || local.error().code != Errc::kNotFound) return local;
  PresentCopies copies = present_copies(engine, name);
  if (copies.empty()) return local;
  Json document;
  ES_TRY(const Json listed, engine.get("/volumes"));
  for (const Json& one : value_at(listed, "/Volumes")) {
    if (text_at(one, "/Name") == name) document = one;
  }
  std::ranges::stable_partition(copies,
                                [](const auto& copy) { return copy.state == CopyState::kBound; });
  Result<Json> own = backup::ClusterNodes(call.console, call.endpoint, {})
                         .engine_of(copies.front().node_id)
                         .get(path);
  if (!own.ok()) return document.is_null() ? local : document;
  if (document.contains("Status")) (*own)["Status"] = document["Status"];
  return own;
}

Status remove_anywhere(const Call& call, EngineClient& engine, const std::string& name,
                       const std::string& node, bool is_forced) {
  const char* const force = is_forced ? "1" : "";
  const auto remove_here = [&]() -> Status {
    ES_CHECK(engine.remove("/volumes/" + path_escape(name) + query({{"force", force}})));
    return {};
  };
  // A user who has chosen a board means that board's copy.
  const bool has_chosen_board = node.empty() && call.failover_context.empty();
  if (has_chosen_board && engine.get("/volumes/" + path_escape(name)).ok()) return remove_here();
  PresentCopies copies = present_copies(engine, name);
  const bool is_only_copy = copies.size() == 1;
  std::vector<std::string> boards;
  for (const schema::VolumeOverview& copy : copies) boards.push_back(copy.node);
  std::ranges::sort(boards);
  std::erase_if(copies, [&](const auto& copy) {
    return !node.empty() && copy.node != node && copy.node_id.to_string() != node;
  });
  if (copies.empty() && node.empty()) return remove_here();
  if (copies.empty())
    return not_found("no manager knows of a volume " + name + " on " + node +
                     "; see `edgeswarm volume ls`");
  if (copies.size() > 1)
    return invalid("volume " + name + " is on " + joined_with(boards, ", ") +
                   "; choose one with --node");
  ES_TRY(const Json info, engine.get("/info"));
  const std::string id = copies.front().node_id.to_string();
  // The leader has an old copy deleted when its board is there, so that board need not answer now.
  if (id == text_at(info, "/Swarm/NodeID") || (is_only_copy && copies.front().set_aside))
    return remove_here();
  ES_CHECK(engine.remove("/edgeswarm/v1/volumes/" + path_escape(name) +
                         query({{"node", id}, {"force", force}})));
  return {};
}

}  // namespace

Result<int> volume_inspect(Call& call) {
  InspectOptions options;
  Syntax syntax(call, {"volume inspect --format '{{.CreatedAt}}' backend"});
  options.declare(syntax, false);
  auto& names = syntax.arguments(1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine = reading_client(call);
  std::vector<Json> volumes;
  for (const std::string& name : names) {
    ES_TRY(volumes.emplace_back(), inspect_anywhere(call, engine, name));
  }
  ES_CHECK(print_documents(call.console, volumes, options.format));
  return kExitSuccess;
}

Result<int> volume_rm(Call& call) {
  std::string node;
  Syntax syntax(call, {"volume rm backend", "volume rm --node pi-2 cache"});
  syntax.text(node, "node", "NODE", "The node whose copy to remove, if there are several");
  bool is_forced = false;
  syntax.flag(is_forced, "f,force", "Remove the volume although a service without a task names it");
  auto& names = syntax.arguments(1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  return for_each_name(call.console, names, [&](const std::string& name) -> Status {
    ES_CHECK(remove_anywhere(call, engine, name, node, is_forced));
    call.console.out(name + "\n");
    return {};
  });
}

}  // namespace es::client::cli
