#include "core/base/printable.h"
#include "core/model/manager_policy.h"
#include "core/model/reschedule_policy.h"
#include "services/client/cli/args/common_flags.h"
#include "services/client/cli/commands/all.h"
#include "services/client/console/board_text.h"
#include "services/client/console/human.h"
#include "services/client/console/inspect.h"
#include "services/client/console/node_text.h"
#include "services/client/engine/engine_client.h"
#include "services/shared/json/json.h"

namespace es::client::cli {

namespace {

std::string failover_lines(const Json& cluster) {
  if (cluster.is_null()) return {};
  Labels labels;
  for (const auto& label : value_at(cluster, "/Spec/Labels").items())
    labels[label.key()] = text_of(label.value());
  const ReschedulePolicy policy = reschedule_policy_of(labels);
  const ManagerPolicy managers = manager_policy_of(labels);
  return (managers.count == 0
              ? ""
              : pretty_line(1, "Managers kept",
                            std::to_string(managers.count) + ", each replaced after " +
                                go_duration(managers.replace_delay) + " down")) +
         pretty_line(1, "Reschedule", "") +
         pretty_line(2, "Stateful delay", go_duration(policy.stateful_delay)) +
         pretty_line(2, "Keep original", go_duration(policy.keep_original)) +
         pretty_line(2, "Startup grace", go_duration(policy.startup_grace)) +
         pretty_line(2, "Rebalance delay", go_duration(policy.rebalance_delay));
}

std::string swarm_lines(const Json& swarm) {
  const bool is_manager = flag_at(swarm, "/ControlAvailable");
  std::string out = pretty_line(0, "Cluster", text_at(swarm, "/LocalNodeState"));
  out += optional_line(1, "Error", text_at(swarm, "/Error"));
  if (text_at(swarm, "/LocalNodeState") == "inactive") return out;
  out += pretty_line(1, "Node ID", text_at(swarm, "/NodeID"));
  const bool is_locked = text_at(swarm, "/LocalNodeState") == "locked";  // only managers are
  out += pretty_line(1, "Role", is_manager || is_locked ? "manager" : "worker");
  out += pretty_line(1, "Address", text_at(swarm, "/NodeAddr"));
  if (const Json& floating = value_at(swarm, "/FloatingAddr"); !floating.is_null())
    out += pretty_line(1, "Floating address", floating_text(floating));
  if (is_manager) {
    out += pretty_line(1, "Cluster ID", text_at(swarm, "/Cluster/ID"));
    out += pretty_line(1, "Nodes", digits_at(swarm, "/Nodes"));
    out += pretty_line(1, "Managers", digits_at(swarm, "/Managers"));
    out += failover_lines(value_at(swarm, "/Cluster"));
  }
  const std::string managers = list_text(value_at(swarm, "/RemoteManagers"), ", ", "/Addr");
  return out + optional_line(1, "Manager addresses", managers);
}

std::string written_line(const Json& info) {
  if (value_at(info, "/WrittenBytes").is_null()) return {};
  return pretty_line(
      0, "Written",
      size_at(info, "/WrittenBytes") + " to its disk since the daemon started, by all programs");
}

std::string store_lines(const Json& store) {
  if (store.is_null()) return {};
  return pretty_line(0, "Store", "aligned to " + digits_at(store, "/Alignment") + " bytes") +
         pretty_line(1, "Bytes written", size_at(store, "/WrittenBytes")) +
         pretty_line(1, "Blocks of 4KiB", digits_at(store, "/Blocks4K")) +
         pretty_line(1, "Pages of 16KiB", digits_at(store, "/Pages16K")) +
         pretty_line(1, "Flushes", digits_at(store, "/Flushes")) +
         pretty_line(1, "Repairs", digits_at(store, "/Repairs"));
}

std::string engine_lines(const Json& info) {
  const bool has_memory = flag_at(info, "/MemoryLimit");
  return pretty_line(0, "Tasks",
                     digits_at(info, "/ContainersRunning") + " running, " +
                         digits_at(info, "/ContainersStopped") + " ended") +
         pretty_line(0, "Images", digits_at(info, "/Images")) +
         pretty_line(0, "Version", text_at(info, "/ServerVersion")) +
         pretty_line(0, "Runtime", text_at(info, "/DefaultRuntime")) +
         pretty_line(0, "Storage", text_at(info, "/Driver")) +
         pretty_line(0, "Cgroups",
                     "version " + text_at(info, "/CgroupVersion") +
                         (has_memory ? "" : ", memory controller off")) +
         pretty_line(0, "Data directory", text_at(info, "/DockerRootDir")) + written_line(info) +
         store_lines(value_at(info, "/Store"));
}

std::string host_lines(const Json& info) {
  return pretty_line(0, "Name", text_at(info, "/Name")) +
         pretty_line(0, "System", text_at(info, "/OperatingSystem")) +
         pretty_line(0, "Kernel", text_at(info, "/KernelVersion")) +
         pretty_line(0, "Architecture", text_at(info, "/Architecture")) +
         pretty_line(0, "CPUs", digits_at(info, "/NCPU")) +
         pretty_line(0, "Memory",
                     human_memory(static_cast<uint64_t>(number_at(info, "/MemTotal"))));
}

}  // namespace

Result<int> info(Call& call) {
  InspectOptions options;
  Syntax syntax(call, {"info", "info --format '{{.Swarm.LocalNodeState}}'"});
  options.declare(syntax, false);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  ES_TRY(const Json document, engine.get("/info"));
  if (!options.format.empty()) {
    ES_CHECK(print_document(call.console, document, options.format));
    return kExitSuccess;
  }
  call.console.out(swarm_lines(value_at(document, "/Swarm")) + engine_lines(document) +
                   host_lines(document) + board_lines(value_at(document, "/Board")));
  for (const Json& warning : value_at(document, "/Warnings")) {
    const std::string text = one_line(text_of(warning));
    call.console.warn((text.starts_with("WARNING") ? "" : "WARNING: ") + text + "\n");
  }
  return kExitSuccess;
}

}  // namespace es::client::cli
