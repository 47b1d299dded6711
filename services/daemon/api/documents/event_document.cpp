#include "services/daemon/api/documents/event_document.h"

#include "services/daemon/api/container_names.h"
#include "services/daemon/api/lookup.h"
#include "services/shared/json/write.h"

namespace es::daemon::api {

namespace {

template <class T>
DockerEvent event_about(const state::Altered<T>& change, std::string_view type,
                        const Labels& attributes) {
  const char* const action = change.created() ? "create" : change.removed() ? "remove" : "update";
  return {std::string(type), action, change.object().id.to_string(), attributes, change.at};
}

// Adds both values if they differ. Omits an empty old value.
void add_change(Labels& attributes, const std::string& name, std::string_view before,
                std::string_view after) {
  if (before == after || after.empty()) return;
  if (!before.empty()) attributes[name + ".old"] = before;
  attributes[name + ".new"] = after;
}

std::string replicas_of(const Service& service) {
  const auto& mode = service.spec.mode.replicated;
  return mode ? std::to_string(mode->replicas.value_or(1)) : std::string();
}

std::string_view update_state_of(const Service& service) {
  return service.update_status ? to_string(service.update_status->state) : "";
}

std::string name_of(const Node& node) {
  return node.spec.name.empty() ? node.description.hostname : node.spec.name;
}

std::optional<DockerEvent> describe(const state::Altered<Service>& change) {
  const Service& service = change.object();
  DockerEvent event = event_about(change, "service", {{"name", service.spec.name}});
  if (!change.before || !change.after) return event;
  const Service& before = *change.before;
  add_change(event.attributes, "image", before.spec.task->container.image,
             service.spec.task->container.image);
  add_change(event.attributes, "replicas", replicas_of(before), replicas_of(service));
  add_change(event.attributes, "updatestate", update_state_of(before), update_state_of(service));
  return event;
}

std::optional<DockerEvent> describe(const state::Altered<Node>& change) {
  const Node& node = change.object();
  DockerEvent event = event_about(change, "node", {{"name", name_of(node)}});
  if (!change.before || !change.after) return event;
  const NodeSpec& before = change.before->spec;
  add_change(event.attributes, "availability", to_string(before.availability),
             to_string(node.spec.availability));
  add_change(event.attributes, "role", to_string(before.role), to_string(node.spec.role));
  return event;
}

std::optional<DockerEvent> describe(const state::Altered<Network>& change) {
  return event_about(
      change, "network",
      {{"name", change.object().spec.name}, {"type", change.object().spec.driver_name()}});
}

std::optional<DockerEvent> describe(const state::Altered<StoredFile>& change) {
  const StoredFile& file = change.object();
  return event_about(change, to_string(file.spec.kind), {{"name", file.spec.name}});
}

template <class T>
std::optional<DockerEvent> describe(const state::Altered<T>&) {
  return std::nullopt;
}

std::string reachability(const NodeStatus& status) {
  if (status.state == NodeState::kUnknown) return "unknown";
  return status.state == NodeState::kReady ? "reachable" : "unreachable";
}

}  // namespace

std::optional<DockerEvent> change_event(const state::Event& change) {
  return std::visit([](const auto& one) { return describe(one); }, change);
}

DockerEvent node_status_event(const Node& node, const NodeStatus& before, const NodeStatus& after,
                              WallTime at) {
  DockerEvent event{"node", "update", node.id.to_string(), {{"name", name_of(node)}}, at};
  add_change(event.attributes, "state", to_string(before.state), to_string(after.state));
  if (!node.manager) return event;
  add_change(event.attributes, "leader", before.is_leader ? "true" : "false",
             after.is_leader ? "true" : "false");
  add_change(event.attributes, "reachability", reachability(before), reachability(after));
  return event;
}

DockerEvent container_event(const ContainerNotification& notification, WallTime at) {
  const std::string action(to_string(notification.action));
  DockerEvent event{"container", action, notification.id.to_string(), {}, at};
  if (notification.task != nullptr) {
    event.attributes = container_labels(*notification.task);
    event.attributes["image"] = notification.task->spec->container.image;
    event.attributes["name"] = container_name(*notification.task);
  }
  if (notification.action == ContainerAction::kEnded)
    event.attributes["exitCode"] = std::to_string(notification.exit_code);
  return event;
}

DockerEvent image_event(std::string action, const ports::Image& image, std::string name,
                        WallTime at) {
  DockerEvent event{"image", std::move(action), image.id, image.config.labels, at};
  event.attributes["name"] = std::move(name);
  return event;
}

std::string_view scope_of(const DockerEvent& event) {
  return event.type == "container" || event.type == "volume" || event.type == "image" ? "local"
                                                                                      : "swarm";
}

json::Json event_document(const DockerEvent& event) {
  json::Json out{
      {"Type", event.type},
      {"Action", event.action},
      {"Actor", json::Json{{"ID", event.id}, {"Attributes", json::write(event.attributes)}}},
      {"scope", scope_of(event)},
      {"time", event.at.ns / 1'000'000'000},
      {"timeNano", event.at.ns}};
  if (scope_of(event) == "swarm") return out;
  // Docker sends these values twice, for older clients.
  out["status"] = event.action;
  out["id"] = event.id;
  if (const auto image = event.attributes.find("image"); image != event.attributes.end())
    out["from"] = image->second;
  return out;
}

}  // namespace es::daemon::api
