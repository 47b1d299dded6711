#include "services/client/doctor/site.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/model/volume_mirror.h"
#include "services/client/console/document.h"
#include "services/client/doctor/report.h"
#include "services/client/doctor/reservations.h"
#include "services/client/engine/overview.h"
#include "services/shared/schema/board_loss.h"
#include "services/shared/status/clocks.h"

namespace es::client {

namespace {

void check_site_managers(Report& report, const schema::Overview& overview) {
  const auto count = std::ranges::count_if(overview.nodes, [](const schema::NodeOverview& node) {
    return node.role != schema::Role::kWorker && node.is_reachable;
  });
  const char* const remedy =
      overview.nodes.size() < 3 ? "add boards; see `edgeswarm node add --help`"
                                : "start those that are down, or use `edgeswarm node promote NODE`";
  report.add_result("managers",
                    count >= 3 ? ""
                               : "only " + std::to_string(count) +
                                     " of the 3 managers with which the site outlives any one "
                                     "board; " +
                                     remedy,
                    std::to_string(count) + " are reachable");
}

std::string title_of(const schema::VolumeOverview& volume) {
  return (volume.name.starts_with('/') ? "directory " : "volume ") + volume.name;
}

// Volumes that are mounted together need their mirror together.
std::string update_command(const char* flags, const schema::VolumeOverview& volume) {
  return std::string("`edgeswarm volume update ") + flags + " " +
         (volume.group.empty() ? volume.name : joined_with(volume.group, " ")) + "`";
}

// Host directories and volumes with driver options cannot have one. The notes on the boards name them.
void check_site_mirrors(Report& report, const schema::Overview& overview) {
  std::vector<std::string> errors;
  size_t count = 0;
  for (const schema::VolumeOverview& volume : overview.volumes) {
    if (volume.state != CopyState::kBound || volume.has_options) continue;
    ++count;
    const std::string only = "volume " + volume.name + " is only on " + volume.node;
    if (overview.nodes.size() == 1)
      errors.push_back(only + "; a mirror needs a second board; see `edgeswarm node add --help`");
    else if (!volume.max_age_s)
      errors.push_back(only + "; run " + update_command("--mirror 5m", volume));
    else if (volume.is_mirror_complete != true)
      errors.push_back("the mirror of volume " + volume.name + " is not complete yet");
  }
  report.add_results(
      "mirrors", errors,
      count == 0 ? "no service has a volume that can have one" : "each volume has a mirror");
}

// An image whose allocator is built for pages of 4 KiB crashes on a Raspberry Pi 5, and so only after the failover.
void check_site_page_sizes(Report& report, const schema::Overview& overview) {
  const auto page_kib = [&](NodeId id) {
    const auto node = std::ranges::find(overview.nodes, id, &schema::NodeOverview::id);
    return node == overview.nodes.end() ? 0 : node->board.page_bytes / 1'024;
  };
  for (const schema::VolumeOverview& volume : overview.volumes) {
    if (volume.state != CopyState::kBound || !volume.is_failover_armed) continue;
    const int64_t here = page_kib(volume.node_id);
    for (const schema::MirrorOverview& mirror : volume.mirrors) {
      const int64_t there = page_kib(mirror.node_id);
      if (here == 0 || there == 0 || here == there) continue;
      report.add_note(
          "mirrors",
          "volume " + volume.name + " fails over from " + volume.node + ", with pages of " +
              std::to_string(here) + " KiB, to " + mirror.node + ", with pages of " +
              std::to_string(there) +
              " KiB. Some images crash with pages of 16 KiB, so try "
              "its service on both boards, or add `kernel=kernel8.img` to config.txt of the "
              "Raspberry Pi 5");
    }
  }
}

void check_site_backup(Report& report, const schema::Overview& overview) {
  const std::optional<schema::BackupOverview>& backup = overview.backup;
  std::vector<std::string> too_new;
  std::vector<std::string> left_out;
  for (const schema::VolumeOverview& volume : overview.volumes) {
    if (volume.state != CopyState::kBound || volume.is_in_backup || !backup) continue;
    (volume.not_saved ? left_out : too_new).push_back(title_of(volume));
  }
  const std::string error =
      !backup           ? "none is scheduled; see `edgeswarm backup schedule --help`"
      : !backup->age_s  ? "none has succeeded yet; run `edgeswarm backup run`"
      : too_new.empty() ? ""
      : !backup->has_volumes
          ? "it lacks the volumes; schedule it again without --no-volumes"
          : "the last one lacks " + joined_with(too_new, ", ") + "; run `edgeswarm backup run`";
  const std::string place = !backup ? "" : "to " + backup->directory + " on " + backup->node;
  if (!error.empty()) return report.add_result("backup", error, place);
  const std::string shared = joined_with(backup->data_on_its_disk, ", ");
  if (!shared.empty() && backup->copied_by.empty())
    return report.add_result("backup",
                             "the only backups, in " + backup->directory + " on " + backup->node +
                                 ", are on the same disk as data without a mirror: " + shared +
                                 "; schedule them to another disk, see `edgeswarm backup schedule "
                                 "--help`, or copy them off the site",
                             place);
  std::vector<std::string> caveats;
  if (!left_out.empty()) caveats.push_back("without " + joined_with(left_out, ", "));
  if (!shared.empty())
    caveats.push_back("on the same disk as " + shared + ", so only what job " + backup->copied_by +
                      " copies would outlast that disk");
  if (caveats.empty()) return report.add_result("backup", "", place);
  report.add_note("backup", place + ", but " + joined_with(caveats, ", and "));
}

std::string lost_data_text(const schema::Overview& overview, const schema::VolumeOverview& volume) {
  const std::string title = title_of(volume);
  if (volume.is_mirror_complete == true && volume.max_age_s)
    return title + " loses the writes of up to " + age_text(seconds(*volume.max_age_s));
  if (volume.is_in_backup && overview.backup->node == volume.node)
    return title + " goes back to its backup, if the disk with that survives";
  return title + (volume.is_in_backup ? " goes back to its backup" : " is lost");
}

void describe_loss(Report& report, const schema::Overview& overview,
                   const schema::BoardLoss& loss) {
  std::vector<std::string> effects;
  for (const auto& [service, reason] : loss.stopped)
    effects.push_back(service + " stops (" + reason + ")");
  if (loss.loses_quorum) effects.emplace_back("nothing can be changed or moved");
  if (overview.backup && overview.backup->node == loss.node)
    effects.emplace_back("no backup is made");
  std::vector<std::string> commands;
  bool has_host_data = !loss.with_anonymous_volumes.empty();
  for (const schema::VolumeOverview& volume : overview.volumes) {
    if (volume.state != CopyState::kBound || volume.node != loss.node) continue;
    effects.push_back(lost_data_text(overview, volume));
    has_host_data = has_host_data || volume.has_options;
    const std::string command = update_command("--failover 30s", volume);
    if (!volume.has_options && !volume.is_failover_armed &&
        !std::ranges::contains(commands, command))
      commands.push_back(command);
  }
  for (const std::string& service : loss.with_anonymous_volumes)
    effects.push_back(service + " starts elsewhere with empty anonymous volumes");
  std::string text =
      "if " + loss.node + " dies, " +
      (effects.empty() ? "no service stops, and no data is lost" : joined_with(effects, "; ")) +
      ".";
  if (has_host_data) text += " Only a named volume can have a mirror and a failover.";
  const auto managers = std::ranges::count_if(
      overview.nodes, [](const auto& node) { return node.role != schema::Role::kWorker; });
  if (!commands.empty() && managers < 3)
    text += " With three managers, a failover could keep its services running.";
  else if (!commands.empty())
    text += " To keep its services running, run " + joined_with(commands, " and ") +
            ". The price: a failover drops the newest writes without asking, and a board that is "
            "cut off from the others stops these services.";
  report.add_note("board", text);
}

// Returns the boards for whose edgeswarm.conf `has` is true. Only a manager asks a server.
template <class Predicate>
std::vector<std::string> boards_with(const schema::Overview& overview, Predicate has) {
  std::vector<std::string> names;
  for (const schema::NodeOverview& node : overview.nodes) {
    if (node.readings && has(node.readings->updates, node.role != schema::Role::kWorker))
      names.push_back(node.name);
  }
  return names;
}

// This is a note, because the owner may reach the site over ssh. Returns true if only sticks come and go.
bool check_site_updates(Report& report, const schema::Overview& overview) {
  using Updates = const wire::UpdateSettings&;
  const bool is_trusting = !boards_with(overview, [](Updates one, bool is_manager) {
                              return is_manager && one.trusts_a_key;
                            }).empty();
  const auto with_sticks =
      boards_with(overview, [](Updates one, bool) { return one.takes_sticks; });
  bool has_server = !boards_with(overview, [](Updates one, bool is_manager) {
                       return is_manager && one.has_channel;
                     }).empty();
  for (const Channel& channel :
       read_as<std::vector<Channel>>(report.engine.get("/edgeswarm/v1/channels")).value_or({}))
    has_server = has_server || !channel.settings.urls.empty();
  std::vector<std::string> ways;
  if (has_server) ways.emplace_back("from a server");
  if (!with_sticks.empty()) ways.push_back("from a USB stick in " + joined_with(with_sticks, ", "));
  if (!is_trusting || ways.empty()) {
    report.add_note(
        "updates",
        std::string("the site has no way to get an update unless somebody logs in; add ") +
            (is_trusting ? "" : "the line of `edgeswarm bundle key`, and ") +
            "`bundle-usb = yes` or a bundle-url to edgeswarm.conf");
    return false;
  }
  report.add_result("updates", "", joined_with(ways, ", and "));
  return !has_server &&
         boards_with(overview, [](Updates one, bool) { return one.sends_reports; }).empty();
}

void check_site_alerts(Report& report, const schema::Overview& overview, bool reports_by_stick) {
  if (reports_by_stick && overview.alerts.empty())
    return report.add_note(
        "alerts",
        "only the LEDs and the report on a stick tell of a problem; if the site has "
        "internet, see `edgeswarm alert add --help`");
  for (const bool wants_heartbeat : {false, true}) {
    std::vector<std::string> names;
    std::vector<std::string> errors;
    for (const schema::AlertOverview& alert : overview.alerts) {
      if ((alert.heartbeat_interval_s > 0) != wants_heartbeat) continue;
      names.push_back(alert.name + (alert.silence_s > 0 ? " (silenced)" : ""));
      if (!alert.error.empty())
        errors.push_back("alert " + alert.name + " gets nothing: " + alert.error);
    }
    const char* const missing =
        wants_heartbeat ? "nobody would notice that the whole site is dead; run `edgeswarm alert "
                          "add NAME --heartbeat 5m --url URL`"
                        : "nobody is told of a problem; run `edgeswarm alert add NAME --url URL`";
    if (names.empty()) errors.emplace_back(missing);
    report.add_results(wants_heartbeat ? "heartbeat" : "alerts", errors, joined_with(names, ", "));
  }
}

// These are notes, because a user may have chosen a clear network, and cannot add WireGuard to every kernel.
Status check_site_encryption(Report& report, const schema::Overview& overview) {
  if (overview.nodes.size() == 1) return {};
  std::vector<std::string> boards;
  for (const schema::NodeOverview& node : overview.nodes) {
    if (!node.encrypts) boards.push_back(node.name);
  }
  std::vector<std::string> networks;
  ES_CHECK(report.engine.for_each("/networks", [&](const Json& network) {
    if (text_at(network, "/Encryption") == "off" && !flag_at(network, "/Ingress"))
      networks.push_back(text_at(network, "/Name"));
    return Status();
  }));
  if (!boards.empty())
    report.add_note("encryption",
                    "the traffic of the tasks on " + joined_with(boards, ", ") +
                        " is in clear; the kernel has no WireGuard, or edgeswarm is older there");
  if (!networks.empty())
    report.add_note("encryption", "the traffic is in clear in " + joined_with(networks, ", ") +
                                      "; a network that you create anew is encrypted");
  if (boards.empty() && networks.empty())
    report.add_result("encryption", "", "the traffic between tasks is encrypted");
  return {};
}

}  // namespace

Result<int> check_this_site(const Console& console, const std::string& endpoint) {
  Report report{EngineClient(endpoint)};
  ES_TRY(const schema::Overview overview, fetch_overview(report.engine, true));
  if (overview.scope != schema::Scope::kCluster)
    return unavailable(overview.cluster_error.value_or(
        "only a manager of a cluster knows the site; run this command on one"));
  check_site_managers(report, overview);
  check_site_mirrors(report, overview);
  check_site_page_sizes(report, overview);
  check_site_backup(report, overview);
  check_site_alerts(report, overview, check_site_updates(report, overview));
  ES_CHECK(check_site_encryption(report, overview));
  // A manager of an earlier version knows no peaks.
  check_reservations(
      report, read_as<schema::SiteUsage>(report.engine.get("/edgeswarm/v1/usage")).value_or({}));
  report.add_result("time",
                    status::has_time_source(overview)
                        ? ""
                        : "no manager has a time server, a clock chip or GPS, so the time is wrong "
                          "after a power cut; see `edgeswarm time ls`",
                    "a manager has a source of time");
  const auto count = std::ranges::count_if(
      *overview.problems, [](const schema::Problem& one) { return !one.caused_by; });
  report.add_result("status",
                    count == 0 ? ""
                               : "`edgeswarm status` shows " + std::to_string(count) +
                                     (count == 1 ? " problem" : " problems"),
                    "no problems");
  ES_TRY(auto losses, read_as<std::vector<schema::BoardLoss>>(
                          report.engine.get("/edgeswarm/v1/overview/losses")));
  std::ranges::sort(losses, {}, &schema::BoardLoss::node);
  for (const schema::BoardLoss& loss : losses) describe_loss(report, overview, loss);
  return report.print(console) ? kExitSuccess : kExitFailure;
}

}  // namespace es::client
