#include <algorithm>

#include "core/base/text.h"
#include "services/cli/doctor/report.h"

namespace es::cli {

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
                       "; run `edgeswarm volume update --label-add "
                       "edgeswarm.volume.mirror=5m " +
                       volume.name + "`");
    else if (volume.is_mirror_complete != true)
      errors.push_back("the mirror of volume " + volume.name + " is not complete yet");
  }
  report.add_results("mirrors", errors,
                     count == 0 ? "no service has a volume" : "each volume has a mirror");
}

void check_site_alerts(Report& report, const schema::Overview& overview) {
  for (const bool wants_heartbeat : {false, true}) {
    std::vector<std::string> names;
    for (const schema::AlertOverview& alert : overview.alerts) {
      if ((alert.heartbeat_interval_s > 0) == wants_heartbeat && alert.error.empty())
        names.push_back(alert.name + (alert.silence_s > 0 ? " (silenced)" : ""));
    }
    const char* const missing =
        wants_heartbeat ? "nobody would notice that the whole site is dead; run `edgeswarm alert "
                          "add NAME --heartbeat 5m --url URL`"
                        : "nobody is told of a problem; run `edgeswarm alert add NAME --url URL`";
    report.add_result(wants_heartbeat ? "heartbeat" : "alerts", names.empty() ? missing : "",
                      joined_with(names, ", "));
  }
}

}  // namespace

void check_site(Report& report, const schema::Overview& overview) {
  check_site_managers(report, overview);
  check_site_mirrors(report, overview);
  check_site_alerts(report, overview);
  const size_t count = overview.problems->size();
  report.add_result("status",
                    count == 0 ? ""
                               : "`edgeswarm status` shows " + std::to_string(count) +
                                     (count == 1 ? " problem" : " problems"),
                    "no problems");
}

}  // namespace es::cli
