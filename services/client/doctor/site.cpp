#include "services/client/doctor/site.h"

#include <algorithm>

#include "core/base/text.h"
#include "services/client/doctor/report.h"
#include "services/client/engine/overview.h"
#include "services/shared/status/clocks.h"

namespace es::client {

namespace {

void check_site_managers(Report& report, const schema::Overview& overview) {
  const auto count = std::ranges::count_if(overview.nodes, [](const schema::NodeOverview& node) {
    return node.role != schema::Role::kWorker && node.is_reachable;
  });
  const char* const remedy = overview.nodes.size() < 3
                                 ? "add boards with `edgeswarm node add`"
                                 : "start those that are down, or use `edgeswarm node promote`";
  report.add_result("managers",
                    count >= 3 ? ""
                               : "only " + std::to_string(count) +
                                     " of the 3 managers with which the site outlives any one "
                                     "board; " +
                                     remedy,
                    std::to_string(count) + " are reachable");
}

void check_site_mirrors(Report& report, const schema::Overview& overview) {
  std::vector<std::string> errors;
  size_t count = 0;
  for (const schema::VolumeOverview& volume : overview.volumes) {
    if (volume.state != CopyState::kBound) continue;
    ++count;
    if (!volume.max_age_s)
      errors.push_back("volume " + volume.name + " is only on " + volume.node +
                       "; run `edgeswarm volume update --mirror 5m " + volume.name + "`");
    else if (volume.is_mirror_complete != true)
      errors.push_back("the mirror of volume " + volume.name + " is not complete yet");
  }
  report.add_results("mirrors", errors,
                     count == 0 ? "no service has a volume" : "each volume has a mirror");
}

void check_site_backup(Report& report, const schema::Overview& overview) {
  const std::optional<schema::BackupOverview>& backup = overview.backup;
  const bool has_data =
      std::ranges::count(overview.volumes, CopyState::kBound, &schema::VolumeOverview::state) > 0;
  const char* const error = !backup ? "none is scheduled; see `edgeswarm backup schedule --help`"
                            : !backup->age_s ? "none has succeeded yet; run `edgeswarm backup run`"
                            : has_data && !backup->has_volumes
                                ? "it lacks the volumes; schedule it again without --no-volumes"
                                : "";
  report.add_result("backup", error,
                    !backup ? "" : "to " + backup->directory + " on " + backup->node);
}

void check_site_alerts(Report& report, const schema::Overview& overview) {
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

}  // namespace

Result<int> check_this_site(const Console& console, const std::string& endpoint) {
  Report report{EngineClient(endpoint)};
  ES_TRY(const schema::Overview overview, fetch_overview(report.engine, true));
  if (overview.scope != schema::Scope::kCluster)
    return unavailable(overview.cluster_error.value_or(
        "only a manager of a cluster knows the site; run this command on one"));
  check_site_managers(report, overview);
  check_site_mirrors(report, overview);
  check_site_backup(report, overview);
  check_site_alerts(report, overview);
  report.add_result("time",
                    status::has_time_source(overview)
                        ? ""
                        : "no manager has a time server, a clock chip or GPS, so the time is wrong "
                          "after a power cut; see `edgeswarm time ls`",
                    "a manager has a source of time");
  const size_t count = overview.problems->size();
  report.add_result("status",
                    count == 0 ? ""
                               : "`edgeswarm status` shows " + std::to_string(count) +
                                     (count == 1 ? " problem" : " problems"),
                    "no problems");
  return report.print(console) ? kExitSuccess : kExitFailure;
}

}  // namespace es::client
