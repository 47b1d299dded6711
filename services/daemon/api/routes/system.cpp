// /_ping, /version, /info

#include <algorithm>

#include "core/base/text.h"
#include "core/model/manager_policy.h"
#include "platform/linux/crypto/ca.h"
#include "services/daemon/api/documents/documents.h"
#include "services/daemon/api/lan_views.h"
#include "services/daemon/api/routes/routes.h"
#include "services/daemon/api/views.h"
#include "services/shared/json/time_text.h"

namespace es::daemon::api {

namespace {

// Docker's CLI uses this value to hide commands that this node does not support.
std::string swarm_header(const LocalStatus& status) {
  if (status.state != SwarmState::kActive) return std::string(to_string(status.state));
  return status.is_manager ? "active/manager" : "active/worker";
}

// Returns the IDs of the managers and the candidates. A context must know a candidate before its
// promotion, because no manager that it knows may be left afterwards.
std::vector<std::string> possible_managers(const LocalStatus& status, const state::Tables* tables) {
  std::vector<std::string> ids;
  for (const auto& manager : status.managers) ids.push_back(manager.node.to_string());
  if (tables == nullptr) return ids;
  for (const auto& [id, node] : tables->rows<Node>()) {
    if (node->spec.role != NodeRole::kManager && !is_manager_candidate(node->spec.labels)) continue;
    if (std::ranges::count(ids, id.to_string()) == 0) ids.push_back(id.to_string());
  }
  return ids;
}

// The last four headers are for the contexts of our client.
void ping(const CallPtr& call) {
  const LocalStatus status = call->membership.status();
  const bool is_member = !status.node.empty();
  const std::vector<std::string> managers = possible_managers(status, call->cluster.tables());
  const auto cluster = call->cluster.cluster_row();
  // Whoever has the proof can pass for a manager, and so get the secrets of a deploy.
  const bool has_proof = cluster && !call->is_read_only;
  call->responder.send(
      {200,
       {{"Content-Type", "text/plain; charset=utf-8"},
        {"Cache-Control", "no-cache, no-store, must-revalidate"},
        {"Pragma", "no-cache"},
        {"Builder-Version", "1"},
        {"Swarm", swarm_header(status)},
        {"Edgeswarm-Cluster", is_member ? status.cluster.to_string() : ""},
        {"Edgeswarm-Node", is_member ? status.node.to_string() : ""},
        {"Edgeswarm-Manager-Proof", has_proof ? crypto::manager_proof(cluster->root_ca.key) : ""},
        {"Edgeswarm-Managers", joined_with(managers, ",")}},
       "OK"});
}

// Docker's clients print it in a line "Go version:".
constexpr const char* kGoVersion = "none (written in C++)";

void show_version(const CallPtr& call) {
  const DaemonInfo info = call->host.daemon_info();
  const ports::HostInfo board = call->host.board();
  Json details{{"ApiVersion", kApiVersion},
               {"MinAPIVersion", kMinApiVersion},
               {"Arch", board.platform.architecture},
               {"BuildTime", info.build_time},
               {"Experimental", "false"},
               {"GitCommit", info.git_commit},
               {"GoVersion", kGoVersion},
               {"KernelVersion", board.kernel_release},
               {"Os", "linux"}};
  Json components = Json::array(
      {Json{{"Name", "Engine"}, {"Version", info.version}, {"Details", std::move(details)}}});
  if (!info.runtime.empty()) {
    const auto [name, version] = cut_at(info.runtime, ' ');
    components.push_back(Json{{"Name", name}, {"Version", version}});
  }
  call->reply({{"Platform", Json{{"Name", "edgeswarm"}}},
               {"Components", std::move(components)},
               {"Version", info.version},
               {"ApiVersion", kApiVersion},
               {"MinAPIVersion", kMinApiVersion},
               {"GitCommit", info.git_commit},
               {"GoVersion", kGoVersion},
               {"Os", "linux"},
               {"Arch", board.platform.architecture},
               {"KernelVersion", board.kernel_release},
               {"BuildTime", info.build_time}});
}

// Not in Docker. Only a manager knows the holder's name.
Json floating_document(const Backends& backends, const FloatingStatus& status) {
  const state::Tables* const tables = backends.cluster.tables();
  Json out{{"Addr", status.address},
           {"OnLAN", status.is_on_lan},
           {"HolderAddr", status.holder_ip},
           {"Error", floating_address_error(backends, status)}};
  if (tables == nullptr || status.holder_ip.empty()) return out;
  for (const auto& [id, node] : tables->rows<Node>()) {
    const std::vector<std::string>& own = node->description.own_addresses;
    if (node->address.ip == status.holder_ip || std::ranges::count(own, status.holder_ip) > 0)
      out["Holder"] = node->description.hostname;
  }
  return out;
}

Json swarm_document(const Backends& backends) {
  const LocalStatus status = backends.membership.status();
  Json out{{"NodeID", status.node.to_string()},
           {"NodeAddr", status.address.ip},
           {"LocalNodeState", to_string(status.state)},
           {"ControlAvailable", status.is_manager && status.state == SwarmState::kActive},
           {"Error", status.error},
           {"RemoteManagers", nullptr}};
  for (const auto& manager : status.managers) {
    out["RemoteManagers"].push_back(
        Json{{"NodeID", manager.node.to_string()}, {"Addr", manager.address.to_string()}});
  }
  const state::Tables* tables = backends.cluster.tables();
  if (!status.floating.address.empty())
    out["FloatingAddr"] = floating_document(backends, status.floating);
  if (tables == nullptr || !tables->cluster()) return out;
  out["Nodes"] = tables->rows<Node>().size();
  out["Managers"] = count_managers(backends.cluster).first;
  out["Cluster"] = cluster_document(*tables->cluster(), tls_info(backends.cluster));
  return out;
}

void put_engine(Json& out, const DaemonInfo& info, const ports::HostInfo& board) {
  const std::string runtime = info.runtime.substr(0, info.runtime.find(' '));
  out["Driver"] = "overlay2";
  out["DriverStatus"] = Json::array();
  out["Plugins"] = Json{{"Volume", Json::array({kVolumeDriver})},
                        {"Network", Json::array({"bridge", "host", "null", "overlay"})},
                        {"Authorization", nullptr},
                        {"Log", Json(kLogDrivers)}};
  // Use one statement for each: adding a member invalidates references to the others.
  for (const char* name : {"MemoryLimit", "SwapLimit"}) out[name] = board.memory_controller;
  for (const char* name : {"CpuCfsPeriod", "CpuCfsQuota", "CPUShares"})
    out[name] = board.cpu_controller;
  out["PidsLimit"] = board.pids_controller;
  // Docker 20.10's client, which is Debian 12's, warns about each of these that is not true. There
  // is no bridge whose packets could miss iptables.
  for (const char* name :
       {"CPUSet", "IPv4Forwarding", "OomKillDisable", "BridgeNfIptables", "BridgeNfIp6tables"}) {
    out[name] = true;
  }
  out["Debug"] = false;
  out["LoggingDriver"] = kMemoryLog;
  out["CgroupDriver"] = "cgroupfs";
  out["CgroupVersion"] = info.cgroup_version;
  out["DefaultRuntime"] = runtime;
  out["Runtimes"] = runtime.empty() ? Json::object() : Json{{runtime, Json{{"path", runtime}}}};
  // Docker's client prints these as the versions of runc, containerd and the init.
  const auto version = [](std::string id) { return Json{{"ID", id}, {"Expected", std::move(id)}}; };
  out["RuncCommit"] = version(info.runtime);
  out["ContainerdCommit"] = version("none");
  out["InitCommit"] = version(info.version);
  out["SecurityOptions"] = Json::array({"name=seccomp,profile=builtin"});
  out["IndexServerAddress"] = "";
  out["RegistryConfig"] = nullptr;
  out["LiveRestoreEnabled"] = true;  // tasks outlive the daemon
  out["Isolation"] = "";
  out["InitBinary"] = "docker-init";
  out["ExperimentalBuild"] = false;
  out["ServerVersion"] = info.version;
  out["Program"] = info.program;
  out["DockerRootDir"] = info.data_directory;
  for (const auto& [name, value] : info.store) out["Store"][name] = value;  // not in Docker
  if (!info.store.empty()) out["WrittenBytes"] = info.written_bytes;
}

void put_host(Json& out, const Backends& backends, const ports::HostInfo& board) {
  const BoardReadings readings = backends.host.read_board();
  const NodeDescription description = backends.host.description();
  const std::string& model = description.board.model;
  out["Name"] = description.hostname;
  out["KernelVersion"] = board.kernel_release;
  out["OperatingSystem"] = board.os_name + (model.empty() ? "" : " on " + model);
  out["Board"] = board_document(description.board, readings);
  out["OSVersion"] = "";
  out["OSType"] = "linux";
  out["Architecture"] = machine_name(board.platform);
  out["NCPU"] = board.cpu_count;
  out["MemTotal"] = board.memory_bytes;
  Json labels = Json::array();
  for (const auto& [name, value] : description.engine_labels) labels.push_back(name + "=" + value);
  out["Labels"] = std::move(labels);
  out["SystemTime"] = json::rfc3339(backends.system.now());
}

void show_info(const CallPtr& call) {
  const Backends& backends = *call;
  const DaemonInfo info = backends.host.daemon_info();
  const ports::HostInfo board = backends.host.board();
  int64_t running = 0;
  int64_t ended = 0;
  for (const Task& task : backends.tasks.local_tasks()) {
    if (container_runs(task.status))
      ++running;
    else if (is_terminal(task.status.state))
      ++ended;
  }
  Json out{{"ID", backends.membership.status().node.to_string()},
           {"Containers", running + ended},
           {"ContainersRunning", running},
           {"ContainersPaused", 0},
           {"ContainersStopped", ended},
           {"Images", call->storage.images().list().size()}};
  put_engine(out, info, board);
  put_host(out, backends, board);
  out["Swarm"] = swarm_document(backends);
  out["Warnings"] = info.warnings;
  if (const std::string warning = fault_tolerance_warning(backends).text; !warning.empty())
    out["Warnings"].push_back(warning);
  call->reply(out);
}

constexpr std::array kSystemRoutes{
    Route{"GET", "/_ping", Access::kAnyNode, ping},
    Route{"GET", "/version", Access::kAnyNode, show_version},
    Route{"GET", "/info", Access::kAnyNode, show_info},
};

}  // namespace

std::span<const Route> system_routes() { return kSystemRoutes; }

}  // namespace es::daemon::api
