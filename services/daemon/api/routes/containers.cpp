#include "services/daemon/api/routes/containers.h"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "core/agent/container.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/model/ipv6.h"
#include "core/model/stack.h"
#include "core/model/task_settings.h"
#include "core/model/task_spec.h"
#include "services/daemon/api/container_names.h"
#include "services/daemon/api/lookup.h"
#include "services/daemon/api/routes/container_filters.h"
#include "services/daemon/api/routes/routes.h"
#include "services/shared/json/json.h"
#include "services/shared/json/json_fwd.h"
#include "services/shared/json/time_text.h"
#include "services/shared/specs/shapes.h"

namespace es::daemon::api {

namespace {

// Adds the members for TaskSettings to "HostConfig".
void add_task_settings(const TaskSpec& spec, json::Json& host_config) {
  const Labels& labels = spec.container.labels;
  const TaskSettings settings = task_settings_of(labels);
  host_config["Devices"] = json::Json::array();
  for (const DeviceMapping& device : settings.devices) {
    json::Json& out = host_config[device.is_cdi() ? "DeviceRequests" : "Devices"].emplace_back();
    if (device.is_cdi()) {
      out["Driver"] = "cdi";
      out["DeviceIDs"].push_back(device.host);
      continue;
    }
    out["PathOnHost"] = device.host;
    out["PathInContainer"] = device.container;
    out["CgroupPermissions"] = device.permissions;
  }
  for (const auto& [name, label] :
       {std::pair("DeviceCgroupRules", kDeviceRulesLabel), {"SecurityOpt", kSecurityOptLabel}}) {
    const std::string list = label_value(labels, label);
    json::Json& out = host_config[name];
    if (!check_task_setting(label, list).ok()) continue;
    for (const std::string_view one : split_nonempty(list, ','))
      out.push_back(std::string(trimmed(one)));
  }
  json::Json& groups = host_config["GroupAdd"];
  for (const auto* list : {&spec.container.groups, &settings.host_groups}) {
    for (const std::string& group : *list) groups.push_back(group);
  }
  host_config["Privileged"] = settings.privileged;
  host_config["PidMode"] = settings.host_pid ? "host" : "";
  host_config["IpcMode"] = settings.ipc == IpcMode::kPrivate ? "private"
                           : settings.ipc == IpcMode::kHost  ? "host"
                                                             : "none";
  host_config["ShmSize"] = settings.shm_bytes;
}

std::string_view container_state(const Task& task) {
  if (container_runs(task.status)) return "running";
  return is_terminal(task.status.state) ? "exited" : "created";
}

std::string health_suffix(const Health* health) {
  if (health == nullptr) return {};
  const std::string state(to_string(health->state));
  return (health->state == HealthState::kStarting ? " (health: " : " (") + state + ")";
}

// "Up 5 minutes (healthy)", "Exited (0) 3 days ago", "Created"
std::string status_text(const Task& task, const Health* health, WallTime now) {
  const std::string age = json::human_duration(now - task.status.timestamp);
  if (container_runs(task.status)) return "Up " + age + health_suffix(health);
  if (!is_terminal(task.status.state)) return "Created";
  return "Exited (" + std::to_string(task.status.container.exit_code) + ") " + age + " ago";
}

std::string name_of(const Backends& backends, NetworkId id) {
  if (const state::Tables* tables = backends.cluster.tables()) {
    if (const auto network = state::find_row<Network>(tables->rows<Network>(), id))
      return network->spec.name;
  }
  const std::vector<Network> known = backends.tasks.local_networks();
  const auto network = std::ranges::find(known, id, &Network::id);
  return network == known.end() ? id.to_string() : network->spec.name;
}

// Docker's clients expect one address, so a range appears without its length.
std::vector<std::string> host_ips_of(const PublishedPort& port) {
  if (port.address.empty()) return {"0.0.0.0"};
  std::vector<std::string> ips;
  for (const std::string_view range : split_nonempty(port.address, ','))
    ips.emplace_back(cut_at(range, '/').first);
  return ips;
}

Json network_settings(const Backends& backends, const Task& task) {
  Json ports = Json::object();
  // Without a label that names the port, Traefik takes the lowest of these.
  if (const auto image = backends.storage.images().find(task.spec->container.image)) {
    for (const std::string& exposed : image->config.exposed_ports) ports[exposed] = nullptr;
  }
  for (const PublishedPort& port : task.host_ports) {
    const std::string key =
        std::to_string(port.target) + "/" + std::string(to_string(port.protocol));
    for (const std::string& ip : host_ips_of(port))
      ports[key].push_back({{"HostIp", ip}, {"HostPort", std::to_string(port.published)}});
  }
  Json networks = Json::object();
  for (const NetworkAddress& one : task.addresses) {
    Json& network = networks[name_of(backends, one.network)];
    network = {{"NetworkID", one.network.to_string()},
               {"IPAddress", ipv4_text(one.address)},
               {"IPPrefixLen", one.prefix_bits}};
    if (one.ipv6_prefix == 0) continue;
    network["GlobalIPv6Address"] = ipv6_text(ipv6_bytes(one.ipv6_prefix, one.address));
    network["GlobalIPv6PrefixLen"] = 64;
  }
  for (const NetworkAttachmentConfig& one : task.spec->networks) {
    if (!NetworkId::parse(one.target)) networks[one.target] = Json::object();
  }
  // Without an address, because no other task reaches it there.
  if (networks.empty() && task.spec->networks.empty()) networks[kBridgeNetwork] = Json::object();
  return {{"Ports", std::move(ports)}, {"Networks", std::move(networks)}};
}

std::string image_id_of(StorageBackend& storage, const Task& task) {
  const auto image = storage.images().find(task.spec->container.image);
  return image ? image->id : "";
}

// What the container runs with, also from its image. Without its secrets and configs, which would
// have to be read.
ports::ContainerConfig config_of(const Backends& backends, Task task) {
  ContainerSpec& container = task.spec.own().container;
  container.secrets.clear();
  container.configs.clear();
  const ports::Image image =
      backends.storage.images().find(container.image).value_or(ports::Image());
  ports::ContainerConfig known;  // if the image is not here yet
  known.mounts = container.mounts;
  known.env = container.env;
  return agent::make_container_config(task, image.config, {}, backends.host.description())
      .value_or(std::move(known));
}

// As in Docker, the source of a bind mount is the one that the service names.
Json mount_points(StorageBackend& storage, const ports::ContainerConfig& config) {
  Json list = Json::array();
  for (const Mount& mount : config.mounts) {
    Json& point = list.emplace_back();
    point["Type"] = to_string(mount.type);
    point["Source"] = mount.source;
    if (mount.is_volume()) {
      const ports::Volumes* const volumes = storage.volumes();
      point["Name"] = mount.source;
      point["Source"] = volumes != nullptr ? volumes->data_path(mount.source) : "";
      point["Driver"] = kVolumeDriver;
    }
    point["Destination"] = mount.target;
    point["Mode"] = "";
    point["RW"] = !mount.read_only;
    point["Propagation"] = mount.type == MountType::kBind
                               ? to_string(mount.propagation.value_or(MountPropagation::kRprivate))
                               : "";
  }
  return list;
}

// The ports in host mode, and those that the image exposes.
Json summary_ports(StorageBackend& storage, const Task& task) {
  Json ports = Json::array();
  const auto image = storage.images().find(task.spec->container.image);
  std::vector<std::string> exposed;
  if (image) exposed = image->config.exposed_ports;
  for (const PublishedPort& port : task.host_ports) {
    for (const std::string& ip : host_ips_of(port))
      ports.push_back({{"IP", ip},
                       {"PrivatePort", port.target},
                       {"PublicPort", port.published},
                       {"Type", to_string(port.protocol)}});
    std::erase(exposed, std::to_string(port.target) + "/" + std::string(to_string(port.protocol)));
  }
  for (const std::string& text : exposed) {
    const auto [digits, protocol] = cut_at(text, '/');
    if (const auto number = leading_number<uint16_t>(digits); number != 0)
      ports.push_back({{"PrivatePort", number}, {"Type", protocol.empty() ? "tcp" : protocol}});
  }
  return ports;
}

void list_containers(const CallPtr& call) {
  ES_REPLY_TRY(const ContainerFilters filters, call, ContainerFilters::parse(*call));
  const auto limit = leading_number<size_t>(call->query("limit"));  // Docker sends -1 for none
  const bool shows_all = call->flag("all") || filters.includes_stopped() || limit != 0;
  std::vector<Task> tasks = call->tasks.local_tasks();
  std::ranges::sort(tasks, is_newer_container);
  Json list = Json::array();
  for (const Task& task : tasks) {
    if (limit != 0 && list.size() == limit) break;
    if (!shows_all && !container_runs(task.status)) continue;
    const bool is_holder = holds_slot_name(*call, tasks, task);
    Json summary = container_summary(*call, task, is_holder);
    if (filters.matches(*call, task, is_holder, summary)) list.push_back(std::move(summary));
  }
  call->reply(list);
}

Json state_document(const Task& task, const Health* health) {
  const TaskStatus& status = task.status;
  const std::string since = json::rfc3339(status.timestamp);
  const std::string never = json::rfc3339({});
  Json state{{"Status", container_state(task)},
             {"Running", container_runs(status)},
             {"Paused", false},
             {"Restarting", false},
             {"OOMKilled", status.container.oom_killed},
             {"Dead", false},
             {"Pid", status.container.pid},
             {"ExitCode", status.container.exit_code},
             {"Error", status.err},
             {"StartedAt", container_runs(status) ? since : never},
             {"FinishedAt", is_terminal(status.state) ? since : never}};
  if (health != nullptr) state["Health"] = json::write(*health);
  return state;
}

Json config_document(const Backends& backends, const Task& task,
                     const ports::ContainerConfig& config) {
  const ContainerSpec& container = task.spec->container;
  const auto image = backends.storage.images().find(container.image);
  const std::vector<std::string>& entrypoint =
      container.command.empty() && image ? image->config.entrypoint : container.command;
  const bool begins_with_it =
      std::ranges::mismatch(entrypoint, config.args).in1 == entrypoint.end();
  Json out;
  out["Hostname"] = config.hostname;
  out["User"] = config.user;
  out["Tty"] = container.tty;
  out["OpenStdin"] = container.open_stdin;
  out["Env"] = config.env;
  out["Healthcheck"] =
      json::write(container.health_check ? container.health_check : config.health_check);
  out["Entrypoint"] = entrypoint.empty() ? Json() : Json(entrypoint);
  out["Cmd"] = std::vector(config.args.begin() + (begins_with_it ? std::ssize(entrypoint) : 0),
                           config.args.end());
  out["Image"] = container.image;
  out["WorkingDir"] = config.dir;
  return out;
}

Json host_document(const TaskSpec& spec) {
  Json out;
  out["Memory"] = spec.resources.limits.memory_bytes;
  out["MemoryReservation"] = spec.resources.reservations.memory_bytes;
  out["NanoCpus"] = spec.resources.limits.cpu_nano;
  out["PidsLimit"] = spec.resources.limits.pids;
  out["ReadonlyRootfs"] = spec.container.read_only;
  out["CapAdd"] = spec.container.capability_add;
  out["CapDrop"] = spec.container.capability_drop;
  add_task_settings(spec, out);
  const bool has_driver = spec.log_driver && !spec.log_driver->name.empty();
  out["LogConfig"]["Type"] = has_driver ? spec.log_driver->name : std::string(kMemoryLog);
  return out;
}

// A guest that waits for its owner has only the name of that service.
std::string network_mode_text(const Call& call, const TaskSpec& spec) {
  if (has_own_network(spec)) return "default";
  if (!is_guest(spec)) return is_attached_to(spec, kHostNetwork) ? kHostNetwork : kNoNetwork;
  const std::string owner(network_owner_of(spec));
  for (const Task& other : call.tasks.local_tasks()) {
    if (other.service_name == owner && container_runs(other.status))
      return "container:" + other.id.to_string();
  }
  return "container:" + owner;
}

void inspect_container(const CallPtr& call) {
  ES_REPLY_TRY(const Task task, call, find_container(*call));
  const ports::ContainerConfig config = config_of(*call, task);
  const bool is_holder = holds_slot_name(*call, call->tasks.local_tasks(), task);
  const auto arguments = config.args.begin() + (config.args.empty() ? 0 : 1);
  Json out;
  out["Id"] = task.id.to_string();
  out["Created"] = json::rfc3339(task.meta.created_at);
  out["Path"] = config.args.empty() ? "" : config.args.front();
  out["Args"] = std::vector(arguments, config.args.end());
  out["State"] = state_document(task, call->tasks.health_of(task.id));
  out["Image"] = image_id_of(call->storage, task);
  out["Name"] = "/" + container_name(task, is_holder);
  out["RestartCount"] = 0;
  out["Driver"] = "overlay2";
  out["Platform"] = "linux";
  out["HostConfig"] = host_document(*task.spec);
  out["HostConfig"]["NetworkMode"] = network_mode_text(*call, *task.spec);
  out["Mounts"] = mount_points(call->storage, config);
  out["Config"] = config_document(*call, task, config);
  out["Config"]["Labels"] = json::write(container_labels(task, is_holder));
  out["NetworkSettings"] = network_settings(*call, task);
  call->reply(out);
}

// The head of the response tells the client that the wait has begun.
void wait_for_container(const CallPtr& call) {
  ES_REPLY_TRY(const Task task, call, find_container(*call));
  const auto respond = [call](int64_t exit_code) {
    call->responder.write(json::print({{"StatusCode", exit_code}}) + "\n");
    call->responder.finish();
  };
  call->responder.start(200, {{"Content-Type", "application/json"}});
  if (call->query("condition") == "removed")
    return await_container(call, task.id, ContainerAction::kRemoved, respond);
  if (!container_runs(task.status)) return respond(task.status.container.exit_code);
  await_container(call, task.id, ContainerAction::kEnded, respond);
}

std::string advice_for_other_node(const state::Tables& tables, const Task& task) {
  const auto node = tables.node(task.node_id);
  if (!node) return "its node was removed";
  return "it runs on " + node->description.hostname + "; select that board with -H";
}

// Says what a name is that no container of this node has, and which command takes it.
std::string advice_for_name(const Call& call, const std::string& name) {
  constexpr const char* kUnknownName =
      "edgeswarm runs containers only as tasks; `docker ps` lists those of this node";
  const state::Tables* const tables = call.cluster.tables();
  if (tables == nullptr) return kUnknownName;
  const std::string_view path = call.request.target.path;
  const bool stops = path.ends_with("/stop") || path.ends_with("/kill");
  if (const auto service = tables->service_by_name(name)) {
    return stops && service->spec.mode.replicated
               ? "it is a service; use `edgeswarm service scale " + name + "=0`"
               : "it is a service; see `edgeswarm service ps " + name + "`";
  }
  for (const auto& [id, service] : tables->rows<Service>()) {
    if (name.empty() || label_value(service->spec.labels, kStackLabel) != name) continue;
    return stops ? "it is a stack; use `edgeswarm stack stop " + name + "`"
                 : "it is a stack; see `edgeswarm stack ps " + name + "`";
  }
  // The name of a container ends with the ID of its task.
  const auto task = find_task(*tables, name.substr(name.rfind('.') + 1));
  if (!task.ok() || !container_runs((*task)->status)) return kUnknownName;
  const bool is_meant = name.find('.') == name.npos || name == full_task_name(**task);
  return is_meant ? advice_for_other_node(*tables, **task) : kUnknownName;
}

// Says where the container with this name of `service` is, which this node does not have.
std::string advice_for_slot(const Call& call, const Service& service, const std::string& name) {
  const state::Tables& tables = *call.cluster.tables();
  const std::string& owner = service.spec.name;
  if (is_scaled_to_zero(service)) return "start it with `edgeswarm service scale " + owner + "=1`";
  if (service.spec.mode.replicated && call.request.target.path.ends_with("/stop"))
    return "stop it with `edgeswarm service scale " + owner + "=0`";
  for (const auto& task : tables.tasks_of_service(service.id)) {
    if (container_runs(task->status) && slot_name(*task) == name)
      return advice_for_other_node(tables, *task);
  }
  return "it is not running; see `edgeswarm service ps " + owner + "`";
}

constexpr std::array kContainerRoutes{
    Route{"GET", "/containers/json", Access::kAnyNode, list_containers},
    Route{"GET", "/containers/{}/json", Access::kAnyNode, inspect_container},
    Route{"POST", "/containers/{}/wait", Access::kAnyNode, wait_for_container},
};

}  // namespace

Result<Task> find_container(const Call& call, const std::string& text) {
  std::vector<Task> tasks = call.tasks.local_tasks();
  for (const Task& task : tasks) {
    if (task.id.to_string() == text || full_task_name(task) == text) return task;
  }
  ES_TRY(const std::string owner, service_with_slot_name(call, tasks, text));
  for (const Task& task : tasks) {
    if (slot_name(task) == text && holds_slot_name(call, tasks, task)) return task;
  }
  const auto missing = [&](const std::string& advice) {
    return not_found("No such container: " + shortened(text) + " (" + advice + ")");
  };
  // A name such as "db" may also be the prefix of an ID.
  const state::Tables* const tables = call.cluster.tables();
  if (const auto service = tables != nullptr ? tables->service_by_name(owner) : nullptr)
    return missing(advice_for_slot(call, *service, text));
  std::erase_if(tasks, [&](const Task& task) { return !task.id.to_string().starts_with(text); });
  if (tasks.size() == 1) return std::move(tasks.front());
  if (!tasks.empty()) return invalid("multiple IDs found with provided prefix: " + text);
  return missing(advice_for_name(call, text));
}

Result<Task> find_running_container(const Call& call) {
  ES_TRY(Task task, find_container(call));
  if (container_runs(task.status)) return task;
  return conflict("container " + task.id.to_string() + " is not running");
}

Json container_summary(const Backends& backends, const Task& task, bool is_holder) {
  const ports::ContainerConfig config = config_of(backends, task);
  std::string command;
  for (const std::string& word : config.args) command += (command.empty() ? "" : " ") + word;
  return {{"Id", task.id.to_string()},
          {"Names", {"/" + container_name(task, is_holder)}},
          {"Image", task.spec->container.image},
          {"ImageID", image_id_of(backends.storage, task)},
          {"Command", command},
          {"Created", task.meta.created_at.ns / seconds(1).ns},
          {"Ports", summary_ports(backends.storage, task)},
          {"Labels", json::write(container_labels(task, is_holder))},
          {"State", container_state(task)},
          {"Status", status_text(task, backends.tasks.health_of(task.id), backends.system.now())},
          {"HostConfig", Json::object()},
          {"NetworkSettings", {{"Networks", network_settings(backends, task)["Networks"]}}},
          {"Mounts", mount_points(backends.storage, config)}};
}

void await_container(const CallPtr& call, TaskId task, ContainerAction action,
                     std::function<void(int64_t)> then) {
  const auto watch =
      std::make_shared<std::unique_ptr<Subscription>>();  // owns itself until it is reset
  *watch = call->cluster.watch(
      [watch, task, action, then = std::move(then)](const Notification& notification) {
        const auto* change = std::get_if<ContainerNotification>(&notification);
        if (change == nullptr || change->id != task) return;
        if (change->action != action && change->action != ContainerAction::kRemoved) return;
        const auto ended = std::move(*watch);
        then(change->exit_code);
      });
  call->responder.on_gone([watch] { watch->reset(); });
}

std::span<const Route> container_routes() { return kContainerRoutes; }

}  // namespace es::daemon::api
