#pragma once
// Converts model objects to the JSON documents of Docker's API and back. The JSON is derived from
// the field lists, with the differences defined in shapes.h. This module adds what Docker returns
// in addition, such as the state of a node or the endpoint of a service.

#include <optional>
#include <string>

#include "core/model/cluster.h"
#include "core/model/node.h"
#include "core/model/service.h"
#include "core/model/task.h"
#include "core/ports/image_distribution.h"
#include "core/ports/images.h"
#include "services/shared/json/json.h"
#include "services/shared/json/path.h"

namespace es::daemon::api {

using json::Json;

// Information about a node that is not in its replicated object.
struct NodeView {
  NodeState state = NodeState::kUnknown;
  std::string message;
  bool is_leader = false;
  bool is_reachable = true;  // for Raft
  Json tls_info;
  std::optional<BoardReadings> readings;  // only this node knows its own
  std::string data_path_message = {};     // empty unless a data path of the node has failed
  Json devices = {};                      // null if the node has none
};

Json board_document(const BoardDescription& board, const std::optional<BoardReadings>& readings);
Json node_document(const Node& node, const NodeView& view);
// Like Docker's daemon, the functions that read a document ignore unknown members. Errors:
// kInvalid, kUnsupported.
Result<NodeSpec> read_node_spec(const Json& in);

// As Docker prints them: "10.0.1.2/24", and for a network with IPv6 also "fd00:1::a00:102/64".
std::vector<std::string> address_texts(const NetworkAddress& address, uint32_t prefix_bits);

Json service_document(const Service& service);
// Includes the defaults for all settings that the user did not set (?insertDefaults=1).
Json service_document_with_defaults(Service service);

Json task_document(const Task& task);

Json cluster_spec_document(const ClusterSpec& spec);
Json cluster_document(const Cluster& cluster, const Json& tls_info);
// Settings that edgeswarm does not use (Raft's ticks, the dispatcher's period) must be missing,
// zero, or as in cluster_spec_document(). Errors: kInvalid, kUnsupported.
Result<ClusterSpec> read_cluster_spec(const Json& in);

Json image_summary(const ports::Image& image);
Json image_document(const ports::Image& image);
// Descriptor and platforms, as returned by GET /distribution/{name}/json.
Json distribution_document(const ports::RegistryEntry& entry);

}  // namespace es::daemon::api
