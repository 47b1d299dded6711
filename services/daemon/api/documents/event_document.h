#pragma once
// Events of Docker's API: for services and nodes (scope "swarm"), and for this node's containers
// and images (scope "local"). Docker has no such events for tasks.

#include <optional>
#include <string>

#include "core/model/meta.h"
#include "core/model/node.h"
#include "core/ports/images.h"
#include "services/daemon/api/notification.h"
#include "services/shared/json/json.h"

namespace es::daemon::api {

struct DockerEvent {
  std::string type;    // "service", "node", "container", "image"
  std::string action;  // "create", "update", "remove"…
  std::string id;
  Labels attributes;  // "name", and changes such as "replicas.new"
  WallTime at;

  bool operator==(const DockerEvent&) const = default;
};

// What a manager knows about a node, but does not store in the tables.
struct NodeStatus {
  NodeState state = NodeState::kUnknown;
  bool is_leader = false;

  bool operator==(const NodeStatus&) const = default;
};

// Returns nothing for a change that Docker does not report.
std::optional<DockerEvent> change_event(const state::Event& change);
DockerEvent node_status_event(const Node& node, const NodeStatus& before, const NodeStatus& after,
                              WallTime at);
DockerEvent container_event(const ContainerNotification& notification, WallTime at);
// `name` is the name that was loaded, added or removed, or the image's ID.
DockerEvent image_event(std::string action, const ports::Image& image, std::string name,
                        WallTime at);

std::string_view scope_of(const DockerEvent& event);
json::Json event_document(const DockerEvent& event);

}  // namespace es::daemon::api
