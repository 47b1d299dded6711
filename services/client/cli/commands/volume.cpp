// The commands for volumes.

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <map>
#include <set>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "core/model/volume_mirror.h"
#include "platform/linux/os/file.h"
#include "services/client/backup/volume_export.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/format/object_list.h"
#include "services/client/console/document.h"
#include "services/client/console/output_file.h"
#include "services/client/console/terminal.h"
#include "services/client/engine/archives.h"
#include "services/client/engine/change.h"
#include "services/client/engine/engine_client.h"
#include "services/client/progress/wait.h"
#include "services/client/spec/values.h"
#include "services/client/stack/stack_volumes.h"
#include "services/shared/json/json.h"
#include "services/shared/schema/volume_copy.h"
#include "services/shared/status/readings.h"

namespace es::client::cli {

namespace {

constexpr Duration kMoveOutageTimeout = minutes(1);  // the move goes on during an election

// Returns what the move is doing; empty: it is complete. Errors: kPrecondition if it has failed.
Result<std::string> move_progress(const std::vector<schema::VolumeOverview>& copies,
                                  const std::string& target_id, const std::string& target) {
  std::string error = "the move was cancelled, or the volume was removed";
  for (const schema::VolumeOverview& copy : copies) {
    if (copy.state == CopyState::kAbandoned) continue;
    // One that a user has created there meanwhile is not bound.
    if (copy.node_id.to_string() == target_id &&
        (copy.state == CopyState::kBound || copies.size() == 1))
      return std::string(copy.exists ? "" : "waiting until " + target + " has taken over");
    if (copy.move_error) error = *copy.move_error + "; the volume stays on " + copy.node;
  }
  for (const schema::VolumeOverview& copy : copies) {
    if (copy.move_phase == MovePhase::kCopying)
      return "copying to " + target + " while its tasks run";
    if (copy.move_phase == MovePhase::kCaughtUp)
      return "waiting for other volumes, jobs, a comparison, or images on " + target;
    if (copy.move_phase) return std::string("stopping its tasks, and copying the rest");
  }
  return precondition(error);
}

// Returns the ID of this node's mirror of the volume, and tells its age.
Result<std::string> choose_mirror(const Call& call, const std::string& volume) {
  ES_TRY(auto mirrors, read_as<std::vector<MirrorSummary>>(
                           EngineClient(call.endpoint).get("/edgeswarm/v1/mirrors")));
  std::erase_if(mirrors, [&](const auto& one) { return one.name != volume || !one.is_complete; });
  if (mirrors.empty()) return not_found("this node has no complete mirror of volume " + volume);
  if (mirrors.size() > 1)
    return invalid("this node has the mirrors of several replicas of volume " + volume +
                   "; copy them from volumes/.mirrors in its data directory");
  call.console.err(
      one_line("Exporting the mirror of " + volume + ", which is " +
               (mirrors[0].age ? age_text(*mirrors[0].age) + " old" : "of unknown age")) +
      "\n");
  return mirrors[0].id.to_string();
}

Result<int> change_volume(const Call& call, const std::string& name, const std::string& action,
                          const Json& body = {}) {
  ES_TRY(const Json response,
         EngineClient(call.endpoint)
             .post("/edgeswarm/v1/volumes/" + path_escape(name) + action, body));
  print_warnings(call.console, parse_update_result(response, name));
  call.console.out(name + "\n");
  return kExitSuccess;
}

Result<std::set<NodeId>> nodes_with_volume(const Call& call, const std::string& name) {
  ES_TRY(const auto copies,
         read_as<std::vector<schema::VolumeOverview>>(
             EngineClient(call.endpoint)
                 .get("/edgeswarm/v1/volumes/" + path_escape(name) + "/copies")));
  std::set<NodeId> nodes;
  for (const schema::VolumeOverview& copy : copies) {
    if (copy.state != CopyState::kAbandoned) nodes.insert(copy.node_id);
  }
  return nodes;
}

// Empty for a standard stream.
std::string archive_file_in(const std::vector<std::string>& arguments) {
  return arguments.size() < 2 || arguments[1] == "-" ? std::string() : arguments[1];
}

}  // namespace

Result<int> volume_create(Call& call) {
  std::string driver;
  std::vector<std::string> options;
  std::vector<std::string> labels;
  Syntax syntax(
      call, {"volume create data", "volume create -o type=none -o o=bind -o device=/mnt/usb data",
             "volume create -o type=tmpfs -o o=size=16m cache"});
  syntax.text(driver, "d,driver", "DRIVER", "Volume driver; only \"local\" is supported");
  syntax.texts(options, "o,opt", "KEY=VALUE", "Set type, device or o, as for mount(8)");
  syntax.texts(labels, "label", "KEY=VALUE", "Add a label");
  auto& names = syntax.arguments(0, 1);
  if (const auto code = syntax.parse()) return *code;

  const Json body{{"Name", names.empty() ? "" : names[0]},
                  {"Driver", driver},
                  {"DriverOpts", key_values(options)},
                  {"Labels", key_values(labels)}};
  ES_TRY(const Json volume, EngineClient(call.endpoint).post("/volumes/create", body));
  call.console.out(text_at(volume, "/Name") + "\n");
  return kExitSuccess;
}

Result<int> volume_ls(Call& call) {
  std::optional<status::Readings> readings;  // asks all nodes, so only if there is a mirror
  const auto row_of = [&](const Json& volume) -> std::vector<std::string> {
    std::vector<std::string> nodes;
    std::vector<std::string> mirrors;
    for (const Json& node : value_at(volume, "/Status/BoundTo")) nodes.push_back(text_of(node));
    using Copies = std::vector<schema::VolumeOverview>;
    for (auto& copy : read_as<Copies>(value_at(volume, "/Status/Copies")).value_or({})) {
      if (copy.moving_to) nodes.push_back("moving to " + *copy.moving_to);
      if (!copy.max_age_s && !copy.is_failover_armed) continue;
      if (!readings)
        readings =
            read_as<status::Readings>(EngineClient(call.endpoint).get("/edgeswarm/v1/readings"))
                .value_or({});
      status::add_mirror_state(copy, *readings);
      mirrors.push_back(status::mirror_text(copy));
    }
    return {text_at(volume, "/Name"), text_at(volume, "/Driver"), joined_with(nodes, ", "),
            text_at(volume, "/Mountpoint"), joined_with(mirrors, "; ")};
  };
  return list_objects(call, {"volume ls", "volume ls --filter dangling=true"},
                      {{"Name", "VOLUME NAME"},
                       {"Driver", "DRIVER"},
                       {"Node", "NODE"},
                       {"Mountpoint", "MOUNTPOINT", false},
                       {"Mirror", "MIRROR", true, 0, true}},
                      row_of, {.list_pointer = "/Volumes", .extra_columns = 1});
}

Result<int> volume_update(Call& call) {
  std::vector<std::string> added;
  std::vector<std::string> removed;
  Syntax syntax(call, {"volume update --mirror 5m --failover 30s shop_db",
                       "volume update --mirror off shop_db"});
  bool accepts_loss = false;
  for (const auto& [flag, label, help] :
       {std::tuple("mirror", kMirrorLabel,
                   "Keep a copy of at most this age on another node, or off"),
        std::tuple("failover", kFailoverLabel,
                   "Promote the mirror when the node is lost for this long, or off")}) {
    syntax.value(flag, "DURATION", help, [&added, name = label](const std::string& text) {
      added.push_back(name + ("=" + text));
      return check_mirror_label(name, text);
    });
  }
  syntax.flag(accepts_loss, "accept-data-loss",
              "Go on with a volume that is older than its mirror, and set that aside");
  syntax.texts(added, "label-add", "KEY=VALUE", "Set a label of the mirror");
  syntax.texts(removed, "label-rm", "KEY", "Set one of them back to its default");
  syntax.hide("label-add");
  syntax.hide("label-rm");
  auto& names = syntax.arguments(1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;
  if (added.empty() && removed.empty() && !accepts_loss)
    return syntax.usage_error("give --mirror, --failover or --accept-data-loss");

  for (const std::string& name : removed) {
    added.insert(
        added.begin(),
        name + "=" + (name != kFreezeTimeoutLabel ? "off" : age_text(kDefaultFreezeTimeout)));
  }
  const std::string action = "/update" + query({{"accept-data-loss", accepts_loss ? "1" : ""}});
  for (const std::string& name : names)
    ES_CHECK(change_volume(call, name, action, key_values(added)));
  return kExitSuccess;
}

Result<int> volume_move(Call& call) {
  std::string from;
  bool is_detached = false;
  Syntax syntax(call, {"volume move shop_db pi-2"});
  syntax.flag(is_detached, "d,detach", "Do not wait until the volume has moved");
  syntax.text(from, "from", "NODE", "The node whose copy to move, if there are several");
  auto& names = syntax.arguments(2, 2);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  const std::string path = "/edgeswarm/v1/volumes/" + path_escape(names[0]);
  ES_TRY(const Json response,
         engine.post(path + "/move" + query({{"to", names[1]}, {"from", from}})));
  print_warnings(call.console, parse_update_result(response, names[0]));
  std::string shown;
  for (Polling poll; !is_detached && poll.next();) {
    const auto copies = read_as<std::vector<schema::VolumeOverview>>(engine.get(path + "/copies"));
    if (!copies.ok() && poll.elapsed() < kMoveOutageTimeout) continue;
    if (!copies.ok())
      return Error{copies.error().code, copies.error().message + "; the move may still go on"};
    poll.restart();
    ES_TRY(const std::string step, move_progress(*copies, text_at(response, "/ID"), names[1]));
    if (step.empty()) break;
    if (std::exchange(shown, step) != step) call.console.err(one_line(step) + "\n");
  }
  call.console.out(names[0] + "\n");
  return kExitSuccess;
}

Result<int> volume_promote(Call& call) {
  std::string node;
  Syntax syntax(call, {"volume promote shop_db"});
  syntax.text(node, "from", "NODE", "The lost node, if several nodes have a copy");
  auto& names = syntax.arguments(1, 1);
  if (const auto code = syntax.parse()) return *code;

  return change_volume(call, names.front(), "/promote" + query({{"from", node}}));
}

Result<int> volume_abandon(Call& call) {
  std::string node;
  Syntax syntax(call, {"volume abandon shop_db", "volume abandon --node pi-2 shop_db"});
  syntax.text(node, "node", "NODE", "The node whose copy to abandon, if there are several");
  bool is_forced = false;
  syntax.flag(is_forced, "f,force", "Abandon the copy even if a task runs with it");
  auto& names = syntax.arguments(1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  // A volume may go together with an earlier one. Its name then means a new volume, which must stay.
  std::map<std::string, std::set<NodeId>> before;
  for (size_t i = 1; i < names.size(); ++i) {
    ES_TRY(before[names[i]], nodes_with_volume(call, names[i]));
  }
  for (const std::string& name : names) {
    ES_TRY(const auto now,
           before.contains(name) ? nodes_with_volume(call, name) : std::set<NodeId>());
    if (std::ranges::includes(now, before[name]))
      ES_CHECK(change_volume(
          call, name, "/abandon" + query({{"node", node}, {"force", is_forced ? "1" : ""}})));
    else
      call.console.out(name + "\n");
  }
  return kExitSuccess;
}

// `volume export` and `volume import`
Result<int> volume_export(Call& call) {
  std::string node;
  Syntax syntax(call, {"volume export shop_db db.tar", "volume export shop_db | gzip > db.tar.gz"});
  syntax.text(node, "node", "NODE",
              "Export the volume of this node (default: the node that it is bound to)");
  bool takes_mirror = false;
  syntax.flag(takes_mirror, "mirror", "Export the mirror on this node as it is; needs no manager");
  auto& arguments = syntax.arguments(1, 2);
  if (const auto code = syntax.parse()) return *code;
  const std::string path = archive_file_in(arguments);
  if (path.empty() && call.console.is_terminal)
    return syntax.usage_error("standard output is a terminal; name a file");

  if (takes_mirror && !node.empty())
    return syntax.usage_error("--mirror takes no --node; run it on that node");
  ES_TRY(const std::string mirror,
         takes_mirror ? choose_mirror(call, arguments[0]) : std::string());
  // The disk that is to take the archive is the one that is known to have room.
  struct stat info{};
  const bool is_file = !path.empty() && (lstat(path.c_str(), &info) != 0 || S_ISREG(info.st_mode));
  const size_t slash = path.rfind('/');
  const std::string beside = slash == path.npos ? "." : path.substr(0, slash + 1);
  const auto download = [&](int file) {
    return backup::export_volume(call.endpoint, {arguments[0], node, mirror}, file,
                                 is_file ? beside : os::temporary_directory());
  };
  ES_CHECK(path.empty() ? download(STDOUT_FILENO) : write_output_file(path, download));
  return kExitSuccess;
}

Result<int> volume_verify(Call& call) {
  constexpr int kPollIntervalMs = 500;
  // A busy board may miss a request for its readings, and a pass that has failed is tried again.
  constexpr Duration kObstacleTimeout = seconds(15);
  bool detaches = false;
  Syntax syntax(call, {"volume verify shop_db"});
  syntax.flag(detaches, "d,detach", "Do not wait; `edgeswarm status` reports a difference");
  auto& names = syntax.arguments(1, 1);
  if (const auto code = syntax.parse()) return *code;

  const std::string path = "/edgeswarm/v1/volumes/" + path_escape(names.front());
  EngineClient engine(call.endpoint);
  ES_CHECK(engine.post(path + "/verify"));
  if (detaches) return kExitSuccess;
  call.console.err(
      "Comparing all data, at a pace that spares the tasks. It goes on after Ctrl-C.\n");
  for (Instant unhindered_at = os::steady_now();; poll(nullptr, 0, kPollIntervalMs)) {
    ES_TRY(auto copies,
           read_as<std::vector<schema::VolumeOverview>>(engine.get(path + "/copies?prefix=1")));
    for (const schema::VolumeOverview& copy : copies) {
      if (copy.present_damage && copy.name == names.front())
        return corrupt(*copy.present_damage + "; the mirror is kept; see `edgeswarm status`");
      if (copy.is_absent && copy.fault && copy.name == names.front())
        return corrupt("the disk of " + copy.node + " " + disk_fault_text(*copy.fault) +
                       "; see `edgeswarm status`");
      if (copy.is_absent && copy.name == names.front())
        return unavailable("the volume is lost on " + copy.node + "; see `edgeswarm status`");
    }
    std::erase_if(copies, [&](const auto& copy) { return copy.name != names.front(); });
    const auto readings =
        read_as<status::Readings>(engine.get("/edgeswarm/v1/readings")).value_or({});
    std::vector<std::string> equal;
    std::string obstacle;
    bool is_done = true;
    for (schema::VolumeOverview& copy : copies) {
      status::add_mirror_state(copy, readings);
      if (!copy.mirrors.empty() && !readings.contains(copy.node_id.to_string()))
        obstacle = copy.node + " does not answer; the comparison goes on when it is back";
      if (!copy.mirror_error->empty())
        obstacle = "the comparison waits for a pass that succeeds: " + *copy.mirror_error;
      for (const schema::MirrorOverview& mirror : copy.mirrors) {
        const bool has_ended = mirror.comparison >= copy.requested_comparisons;
        if (has_ended && mirror.difference && mirror.is_of_owner)
          return corrupt("the disk of " + copy.node + " " + *mirror.difference);
        if (has_ended && mirror.difference)
          return corrupt("the mirror on " + mirror.node + " was repaired: " + *mirror.difference);
        is_done = is_done && has_ended;
        equal.push_back(mirror.node);
      }
    }
    if (equal.empty()) return not_found("volume " + names.front() + " no longer has a mirror");
    if (obstacle.empty())
      unhindered_at = os::steady_now();
    else if (os::steady_now() - unhindered_at > kObstacleTimeout)
      return unavailable(obstacle);
    if (!is_done || !obstacle.empty()) continue;
    call.console.out(one_line("The mirror on " + joined_with(equal, ", ") + " is equal.") + "\n");
    return kExitSuccess;
  }
}

Result<int> volume_unfence(Call& call) {
  bool is_forced = false;
  Syntax syntax(call, {"volume unfence shop_db"});
  syntax.flag(is_forced, "f,force", "Do not ask whether all other boards are off");
  auto& names = syntax.arguments(1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;
  constexpr const char* kQuestion =
      "Another board may have taken this volume over. If it runs, both would write.\n"
      "Are all other boards off? [y/N] ";
  if (!is_forced && prompt(call.console, kQuestion, false) != "y")
    return precondition(
        "nothing was changed; switch all other boards off, and then answer y or use --force");
  for (const std::string& name : names) {
    ES_CHECK(EngineClient(call.endpoint)
                 .remove("/edgeswarm/v1/volumes/" + path_escape(name) + "/lease"));
    call.console.out(name + "\n");
  }
  return kExitSuccess;
}

Result<int> volume_import(Call& call) {
  std::string node;
  std::vector<std::string> labels;
  Syntax syntax(
      call, {"volume import shop_db db.tar.gz", "volume import --node pi-2 photos < photos.tar"});
  syntax.text(node, "node", "NODE",
              "Create the volume on this node (default: the node that is asked)");
  syntax.texts(labels, "label", "KEY=VALUE", "Add a label");
  auto& arguments = syntax.arguments(1, 2);
  if (const auto code = syntax.parse()) return *code;
  os::FileHandle file;
  if (const std::string path = archive_file_in(arguments); !path.empty()) {
    ES_TRY(file, os::open_file(path, O_RDONLY));
  }
  http::ClientRequest request;
  request.upload_fd = file ? file.get() : STDIN_FILENO;
  if (::isatty(request.upload_fd) == 1)
    return syntax.usage_error(
        "standard input is a terminal; name a file, or pipe an archive to this command");

  request.method = "PUT";
  request.target =
      "/edgeswarm/v1/volumes/" + path_escape(arguments[0]) + "/import" +
      query({{"node", node}, {"labels", labels.empty() ? "" : json::print(key_values(labels))}});
  ES_CHECK(EngineClient(call.endpoint).request(std::move(request)));
  call.console.out(arguments[0] + "\n");
  return kExitSuccess;
}

Result<int> volume_prune(Call& call) {
  std::vector<std::string> filters;
  bool all = false;
  bool force = false;
  Syntax syntax(call, {"volume prune --force", "volume prune --force --all --filter label!=keep"});
  syntax.flag(all, "a,all", "Also remove named volumes");
  syntax.texts(filters, "filter", "FILTER", "Filter by label=KEY[=VALUE] or label!=KEY[=VALUE]");
  syntax.flag(force, "f,force", "Confirm the deletion of the volumes' data (required)");
  if (const auto code = syntax.parse()) return *code;
  // Docker prompts for confirmation here, and users rely on that.
  if (!force)
    return syntax.usage_error("this deletes the data of unused volumes; confirm with --force");

  if (all) filters.emplace_back("all=true");
  const std::string target = "/volumes/prune" + query({{"filters", filters_document(filters)}});
  ES_TRY(const Json response, EngineClient(call.endpoint).post(target));
  for (const Json& name : value_at(response, "/VolumesDeleted"))
    call.console.out(text_of(name) + "\n");
  for (const Json& name : value_at(response, "/VolumesKept"))
    call.console.err(kept_project_data_line(text_of(name)));
  return kExitSuccess;
}

}  // namespace es::client::cli
