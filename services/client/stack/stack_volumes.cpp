#include "services/client/stack/stack_volumes.h"

#include <algorithm>
#include <map>
#include <set>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "services/client/console/document.h"
#include "services/client/console/terminal.h"
#include "services/client/progress/wait.h"
#include "services/client/stack/deployment.h"
#include "services/client/stack/merge_preview.h"

namespace es::client {

namespace {

// For a board to let go of the ended tasks, and for another to delete a mirror. It begins anew with each step.
constexpr Duration kRemovalTimeout = seconds(30);

std::string place_of(const schema::VolumeOverview& copy) { return copy.name + " on " + copy.node; }

// The row of a copy that was given up on a removed node only says what to do if that board joins again.
Status drop_forgotten(EngineClient& engine, StackVolumes& copies) {
  ES_TRY(const Json nodes, engine.get("/nodes"));
  std::erase_if(copies, [&](const schema::VolumeOverview& copy) {
    return copy.state == CopyState::kAbandoned &&
           std::ranges::none_of(nodes, [&](const Json& node) {
             return text_at(node, "/ID") == copy.node_id.to_string();
           });
  });
  return {};
}

// Under Compose, such a directory is no volume, so `down -v` leaves it.
void spare_project_data(const Console& console, EngineClient& engine, const std::string& stack,
                        StackVolumes& copies) {
  std::set<std::string> spared;
  for (const schema::VolumeOverview& copy : copies) {
    if (!spared.contains(copy.name) && has_project_data(engine, stack, copy))
      spared.insert(copy.name);
  }
  for (const std::string& name : spared) console.err(kept_project_data_line(name));
  std::erase_if(copies, [&](const schema::VolumeOverview& copy) {
    return spared.contains(copy.original_name.value_or(copy.name));
  });
}

// A mirror that outlives its volume becomes an old copy, so those count, too.
Result<StackVolumes> copies_left(EngineClient& engine, const std::set<std::string>& names) {
  StackVolumes left;
  for (const std::string& name : names) {
    ES_TRY(StackVolumes copies,
           read_as<StackVolumes>(
               engine.get("/edgeswarm/v1/volumes/" + path_escape(name) + "/copies?prefix=1")));
    for (schema::VolumeOverview& copy : copies) {
      if (copy.set_aside == SetAsideReason::kDisplaced) continue;
      if (copy.name == name || (copy.original_name == name && !names.contains(copy.name)))
        left.push_back(std::move(copy));
    }
  }
  ES_CHECK(drop_forgotten(engine, left));
  return left;
}

// Returns what keeps the copies and their mirrors from being deleted now. Sets `is_final` if a board is
// down or removed, because no wait helps then.
Result<std::vector<std::string>> missing_boards(EngineClient& engine, const StackVolumes& copies,
                                                bool& is_final) {
  ES_TRY(const Json nodes, engine.get("/nodes"));
  std::vector<std::string> obstacles;
  for (const schema::VolumeOverview& copy : copies) {
    std::set<NodeId> ids(copy.mirror_nodes.begin(), copy.mirror_nodes.end());
    ids.insert(copy.node_id);
    for (const NodeId id : ids) {
      const auto node = std::ranges::find_if(
          nodes, [&](const Json& one) { return text_at(one, "/ID") == id.to_string(); });
      const bool is_removed = node == nodes.end();
      if (is_removed ? id != copy.node_id : text_at(*node, "/Status/State") == "ready") continue;
      is_final = is_final || is_removed || text_at(*node, "/Status/State") == "down";
      obstacles.push_back(
          place_of(copy) +
          (is_removed ? " (its board was removed; give it up with `edgeswarm volume abandon " +
                            copy.name + " --node " + id.to_string() + "`)"
                      : " (" + text_at(*node, "/Description/Hostname") + " is not ready)"));
    }
  }
  return obstacles;
}

Error volumes_left(const char* which, const std::vector<std::string>& obstacles) {
  return unavailable(which + joined_with(obstacles, ", ") +
                     "; then, or when their boards are back, run this command again");
}

// Nothing is deleted unless all can be, because the next deploy would find only a part of the data.
Status await_boards(EngineClient& engine, const std::set<std::string>& names) {
  std::vector<std::string> obstacles;
  bool is_final = false;
  for (Polling poll(kRemovalTimeout); !is_final && poll.next();) {
    ES_TRY(const StackVolumes copies, copies_left(engine, names));
    ES_TRY(obstacles, missing_boards(engine, copies, is_final));
    if (obstacles.empty()) return {};
  }
  return volumes_left("no volume was deleted, because these cannot be: ", obstacles);
}

Status remove_copy(EngineClient& engine, const schema::VolumeOverview& copy, bool is_here) {
  const std::string name = path_escape(copy.name);
  // The leader is about to have these deleted, and they would outlive the volume as old copies.
  if (copy.mirror_nodes.size() > copy.mirrors.size())
    return unavailable("a former mirror is not deleted yet");
  ES_CHECK(engine.remove(is_here ? "/volumes/" + name
                                 : "/edgeswarm/v1/volumes/" + name +
                                       query({{"node", copy.node_id.to_string()}})));
  return {};
}

}  // namespace

std::string kept_project_data_line(const std::string& volume) {
  return one_line("Keeping volume " + volume +
                  ", a path of the project to which a container has written; to delete it, run "
                  "`edgeswarm volume rm " +
                  volume + "`") +
         "\n";
}

Result<StackVolumes> confirm_stack_volumes(const Console& console, const std::string& endpoint,
                                           const std::string& stack, bool is_forced) {
  EngineClient engine(endpoint);
  ES_TRY(StackVolumes volumes, read_as<StackVolumes>(engine.get(stack_path(stack) + "/volumes")));
  ES_CHECK(drop_forgotten(engine, volumes));
  spare_project_data(console, engine, stack, volumes);
  if (volumes.empty()) return volumes;
  std::ranges::sort(volumes, {}, place_of);
  console.err(one_line("This deletes these volumes of stack " + stack + ", with all their data:") +
              "\n");
  for (const schema::VolumeOverview& copy : volumes) {
    std::string line = place_of(copy) + (copy.has_options ? "; the files of its device stay" : "");
    for (const schema::MirrorOverview& mirror : copy.mirrors)
      line += ", and its mirror on " + mirror.node;
    console.err("  " + one_line(line) + "\n");
  }
  if (!is_forced && prompt(console, "Delete them? [y/N] ", false) != "y")
    return precondition("nothing was removed; answer y, or add --force");
  return volumes;
}

Status remove_stack_volumes(const Console& console, EngineClient& engine, const std::string& stack,
                            StackVolumes volumes) {
  spare_project_data(console, engine, stack, volumes);  // A program may write when it is stopped.
  ES_TRY(const Json info, engine.get("/info"));
  std::set<std::string> names;
  for (const schema::VolumeOverview& copy : volumes) names.insert(copy.name);
  ES_CHECK(await_boards(engine, names));
  std::set<std::string> removed;
  // A mirror stays as it is until its volume is gone. Its board then makes it one of these old copies.
  std::set<std::string> awaited;
  std::vector<std::string> obstacles;
  for (Polling poll(kRemovalTimeout); poll.next();) {
    ES_TRY(const StackVolumes left, copies_left(engine, names));
    for (const schema::VolumeOverview& copy : left) awaited.erase(place_of(copy));
    if (left.empty() && awaited.empty()) return {};
    obstacles.assign(awaited.begin(), awaited.end());
    for (const schema::VolumeOverview& copy : left) {
      const Status step =
          removed.contains(place_of(copy))
              ? unavailable("its node has not reported the removal")
              : remove_copy(engine, copy,
                            copy.node_id.to_string() == text_at(info, "/Swarm/NodeID"));
      if (!step.ok()) {
        obstacles.push_back(place_of(copy) + " (" + step.error().message + ")");
        continue;
      }
      removed.insert(place_of(copy));
      for (const schema::MirrorOverview& mirror : copy.mirrors) {
        if (mirror.is_complete)
          awaited.insert(set_aside_name(copy.name, mirror.id) + " on " + mirror.node);
      }
      console.out(one_line("Removing volume " + place_of(copy)) + "\n");
      poll.restart();
    }
  }
  return volumes_left("these volumes are left: ", obstacles);
}

}  // namespace es::client
