// Lets the daemon probe the paths that tasks use (docs/internals/design/networks.md#data-paths).

#include <net/if.h>
#include <poll.h>

#include "core/model/data_path.h"
#include "core/model/network.h"
#include "platform/linux/dataplane/names.h"
#include "services/client/console/document.h"
#include "services/client/console/node_text.h"
#include "services/onboard/doctor/checks.h"
#include "services/shared/schema/checks.h"

namespace es::client {

namespace {

constexpr const char* kDataPathTopic = "data path";
constexpr int kPathPollIntervalMs = 100;
// The daemon ends its check sooner.
constexpr int kMaxPathPolls = 400;
// After a repair on this node, the others need a moment to probe it again.
constexpr int kMaxPeerPolls = 50;

Result<schema::DataPaths> run_path_check(EngineClient& engine) {
  ES_CHECK(engine.post(kPathCheckTarget));
  for (int i = 0; i < kMaxPathPolls; ++i) {
    poll(nullptr, 0, kPathPollIntervalMs);
    ES_TRY(auto result, read_as<schema::DataPaths>(engine.get(kPathCheckTarget)));
    if (!result.is_pending) return result;
  }
  return Error{Errc::kTimeout, "the daemon has not finished in time"};
}

// Returns what the other nodes report. Only a manager knows it.
std::vector<std::string> failures_of_peers(Report& report) {
  std::vector<std::string> errors;
  if (!flag_at(report.info, "/Swarm/ControlAvailable")) return errors;
  const Status listed = report.engine.for_each("/nodes", [&](Json& node) {
    const std::string message = text_at(node, "/Status/DataPath");
    if (!message.empty() && text_at(node, "/ID") != text_at(report.info, "/Swarm/NodeID"))
      errors.push_back("node " + text_at(node, "/Description/Hostname") + ": " + message);
    return Status();
  });
  return listed.ok() ? errors : std::vector<std::string>();
}

bool has_overlapping_network(EngineClient& engine) {
  const Json overview = engine.get("/edgeswarm/v1/overview/local").value_or({});
  return !value_at(overview, "/NetworkOverlaps").empty();
}

}  // namespace

void check_floating_address(Report& report) {
  constexpr const char* kTopic = "floating";
  const Json& floating = value_at(report.info, "/Swarm/FloatingAddr");
  if (floating.is_null()) return;
  const std::string text = floating_text(floating);
  const bool has_error = !text_at(floating, "/Error").empty();
  if (!has_error && !flag_at(floating, "/OnLAN")) return report.add_note(kTopic, text);
  report.add_result(kTopic, has_error ? text : "", text);
}

void check_data_paths(Report& report) {
  if (text_at(report.info, "/Swarm/LocalNodeState") != "active") return;
  const auto result = run_path_check(report.engine);
  if (!result.ok())
    return report.add_note(kDataPathTopic, "not checked: " + result.error().message);
  if (result->gateway == GatewayState::kUnknown)
    return report.add_note(kDataPathTopic, "not checked: the daemon has no network for tasks now");

  std::vector<std::string> errors = result->errors;
  if (!errors.empty() && has_overlapping_network(report.engine))
    errors = {
        "a probe has failed, and a network overlaps a LAN; `edgeswarm status` names the remedy"};
  std::vector<std::string> of_peers = failures_of_peers(report);
  for (int i = 0; i < kMaxPeerPolls && errors.empty() && !of_peers.empty(); ++i) {
    poll(nullptr, 0, kPathPollIntervalMs);
    of_peers = failures_of_peers(report);
  }
  errors.insert(errors.end(), of_peers.begin(), of_peers.end());
  const bool reaches_lan = result->lan == PathState::kWorks;
  const int64_t reached = result->reached_nodes;
  if (reaches_lan || reached > 0 || !errors.empty()) {
    report.add_results(kDataPathTopic, errors,
                       std::string("tasks reach ") + (reaches_lan ? "the LAN and " : "") +
                           std::to_string(reached) +
                           (reached == 1 ? " other node" : " other nodes"));
  }
  if (const int64_t skipped = result->skipped_nodes; skipped > 0)
    report.add_note(kDataPathTopic, "nodes that were not probed: " + std::to_string(skipped) +
                                        "; both ends need VXLAN and a leader");
  if (if_nametoindex(dataplane::kEncryptedDevice) != 0)
    report.add_note(kDataPathTopic, "encrypted networks are not probed; they also need " +
                                        std::to_string(kEncryptedPort) + "/udp between the nodes");
  if (result->gateway == GatewayState::kMissing)
    report.add_note(kDataPathTopic, "this board has no default gateway");
  if (result->gateway == GatewayState::kSilent)
    report.add_note(kDataPathTopic, "the default gateway does not answer the pings of tasks");
}

}  // namespace es::client
