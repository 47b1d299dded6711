// /networks

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/amount.h"
#include "core/base/utf8.h"
#include "core/model/ipv6.h"
#include "core/planner/references.h"
#include "services/daemon/api/container_names.h"
#include "services/daemon/api/documents/documents.h"
#include "services/daemon/api/filters.h"
#include "services/daemon/api/lookup.h"
#include "services/daemon/api/routes/routes.h"
#include "services/shared/specs/network_spec.h"
#include "services/shared/specs/shapes.h"

namespace es::daemon::api {

namespace {

// A predefined network is the same on every node; its name is also its ID.
struct Predefined {
  std::string_view name;
  std::string_view driver;
};
constexpr std::array kPredefined{Predefined{kBridgeNetwork, "bridge"},
                                 Predefined{kHostNetwork, "host"}, Predefined{kNoNetwork, "null"}};

// What a list shows, and what filters compare.
struct NetworkSummary {
  std::string id;
  std::string name;
  std::string_view driver;
  std::string_view scope;
  std::string_view type;
  Labels labels;
};

NetworkSummary summary_of(const Predefined& network) {
  return {
      std::string(network.name), std::string(network.name), network.driver, "local", "builtin", {}};
}

// Like Docker, the ingress network counts as custom.
NetworkSummary summary_of(const Network& network) {
  return {network.id.to_string(), network.spec.name, network.spec.driver_name(), "swarm", "custom",
          network.spec.labels};
}

Json common_document(const NetworkSummary& summary) {
  return Json{
      {"Name", summary.name},
      {"Id", summary.id},
      {"Created", "0001-01-01T00:00:00Z"},
      {"Scope", summary.scope},
      {"Driver", summary.driver},
      {"EnableIPv4", true},
      {"EnableIPv6", false},
      {"IPAM", Json{{"Driver", "default"}, {"Options", nullptr}, {"Config", Json::array()}}},
      {"Internal", false},
      {"Attachable", false},
      {"Ingress", false},
      {"ConfigFrom", Json{{"Network", ""}}},
      {"ConfigOnly", false},
      {"Containers", Json::object()},
      {"Options", Json::object()},
      {"Labels", json::write(summary.labels)}};
}

// The tasks of this node that are in the network.
Json containers_in(const Backends& backends, NetworkId network) {
  Json containers = Json::object();
  const std::vector<Task> local = backends.tasks.local_tasks();
  for (const Task& task : local) {
    for (const NetworkAddress& one : task.addresses) {
      if (one.network != network || is_terminal(task.status.state)) continue;
      const std::vector<std::string> texts = address_texts(one, one.prefix_bits);
      containers[task.id.to_string()] = {
          {"Name", container_name(task, holds_slot_name(backends, local, task))},
          {"IPv4Address", texts[0]},
          {"IPv6Address", texts.size() > 1 ? texts[1] : ""}};
    }
  }
  return containers;
}

// The nodes that the network connects.
Json peers(const state::Tables& tables) {
  Json peers = Json::array();
  for (const auto& [id, node] : tables.rows<Node>())
    peers.push_back({{"Name", id.to_string()}, {"IP", node->address.ip}});
  return peers;
}

Json tasks_in(const state::Tables& tables, NetworkId network, ServiceId service) {
  Json tasks = Json::array();
  for (const auto& task : tables.tasks_of_service(service)) {
    const auto address = std::ranges::find(task->addresses, network, &NetworkAddress::network);
    if (address == task->addresses.end() || task->status.state != TaskState::kRunning ||
        is_interrupted(task->status))
      continue;
    const auto node = tables.node(task->node_id);
    tasks.push_back({{"Name", container_name(*task)},
                     {"EndpointID", task->id.to_string()},
                     {"EndpointIP", ipv4_text(address->address)},
                     {"Info", {{"Host IP", node ? node->address.ip : ""}}}});
  }
  return tasks;
}

Json services_in(const state::Tables& tables, NetworkId network) {
  Json services = Json::object();
  for (const ServiceId id : tables.services_in(network)) {
    const auto service = tables.service(id);
    const auto& vips = service->endpoint.vips;
    const auto own = std::ranges::find(vips, network, &NetworkAddress::network);
    Json ports = Json::array();
    for (const PublishedPort& port : service->endpoint.ports)
      ports.push_back("Target: " + std::to_string(port.target) +
                      ", Publish: " + std::to_string(port.published));
    services[service->spec.name] = {{"VIP", own == vips.end() ? "" : ipv4_text(own->address)},
                                    {"Ports", std::move(ports)},
                                    {"LocalLBIndex", 0},
                                    {"Tasks", tasks_in(tables, network, id)}};
  }
  return services;
}

Json network_document(const Network& network) {
  Json out = common_document(summary_of(network));
  out["Created"] = json::rfc3339(network.meta.created_at);
  out["Ingress"] = network.spec.ingress;
  out["Attachable"] = network.spec.attachable;
  out["Internal"] = network.spec.internal;
  Json range{{"Subnet", network.subnet.to_string()}};
  if (network.spec.ip_range) range["IPRange"] = network.spec.ip_range->to_string();
  range["Gateway"] =
      ipv4_text(network.spec.gateway != 0 ? network.spec.gateway : network.subnet.address + 1);
  out["IPAM"]["Config"] = Json::array({std::move(range)});
  out["EnableIPv6"] = network.ipv6_prefix != 0;
  if (network.ipv6_prefix != 0)
    out["IPAM"]["Config"].push_back({{"Subnet", ipv6_range_text(network.ipv6_prefix)}});
  out["Options"] = json::write(specs::network_options(network.spec));
  const DefaultEncryption by_default = network.spec.default_encryption;
  out["Encryption"] = network.spec.encrypted                 ? "always"
                      : by_default == DefaultEncryption::kOn ? "where-possible"
                                                             : "off";
  return out;
}

bool passes_filters(const Filters& filters, const NetworkSummary& summary) {
  return filters.matches_pattern("name", summary.name) &&
         filters.matches_prefix("id", summary.id) &&
         filters.matches_exactly("driver", summary.driver) &&
         filters.matches_exactly("scope", summary.scope) &&
         filters.matches_exactly("type", summary.type) &&
         filters.matches_labels("label", summary.labels);
}

void list_networks(const CallPtr& call) {
  ES_REPLY_TRY(const Filters filters, call,
               Filters::parse(call->query("filters"),
                              {"name", "id", "driver", "scope", "type", "label", "dangling"}));
  ES_REPLY_CHECK(call, filters.check_patterns("name"));
  ES_REPLY_TRY(const std::optional<bool> dangling, call, filters.flag("dangling"));
  Json list = Json::array();
  for (const Predefined& network : kPredefined) {
    if (!dangling.value_or(false) && passes_filters(filters, summary_of(network)))
      list.push_back(common_document(summary_of(network)));
  }
  if (const state::Tables* tables = call->cluster.tables()) {
    for (const auto& [id, network] : tables->rows<Network>()) {
      const bool is_dangling = !network->spec.ingress && tables->services_in(id).empty();
      if (dangling.value_or(is_dangling) == is_dangling &&
          passes_filters(filters, summary_of(*network)))
        list.push_back(network_document(*network));
    }
  } else if (!dangling.value_or(false)) {
    for (const Network& network : call->tasks.local_networks()) {
      if (passes_filters(filters, summary_of(network))) list.push_back(network_document(network));
    }
  }
  call->reply(list);
}

// On a worker
void inspect_local_network(const CallPtr& call) {
  const std::string& wanted = call->argument(0);
  const std::vector<Network> known = call->tasks.local_networks();
  auto found = std::ranges::find(known, wanted, [](const Network& one) { return one.spec.name; });
  if (found == known.end()) {
    found = std::ranges::find_if(
        known, [&](const Network& one) { return one.id.to_string().starts_with(wanted); });
  }
  if (found == known.end())
    return call->fail(not_found("network " + shortened(wanted) + " not found"));
  Json document = network_document(*found);
  document["Containers"] = containers_in(*call, found->id);
  call->reply(document);
}

void inspect_network(const CallPtr& call) {
  for (const Predefined& network : kPredefined) {
    if (network.name != call->argument(0)) continue;
    // Docker's client asks for these in scope "swarm", too.
    Json document = common_document(summary_of(network));
    if (call->query("scope") == "swarm") document["Scope"] = "swarm";
    return call->reply(document);
  }
  if (!call->query("scope").empty() && call->query("scope") != "swarm")
    return call->fail(not_found("network " + shortened(call->argument(0)) + " not found"));
  const state::Tables* tables = call->cluster.tables();
  if (tables == nullptr) return inspect_local_network(call);
  ES_REPLY_TRY(const auto network, call, find_network(*tables, call->argument(0)));
  Json document = network_document(*network);
  document["Containers"] = containers_in(*call, network->id);
  if (call->flag("verbose")) {
    document["Peers"] = peers(*tables);
    document["Services"] = services_in(*tables, network->id);
  }
  call->reply(document);
}

void create_network(const CallPtr& call) {
  ES_REPLY_TRY(const Json body, call, call->body());
  json::UnknownNames unknown;
  ES_REPLY_TRY(NetworkSpec spec, call, specs::read_network_spec(body, unknown));
  ES_REPLY_CHECK(call, orchestrator::validate(spec));
  std::string warning;
  for (const std::string& name : unknown)
    warning += (warning.empty() ? "ignored unknown fields: " : ", ") + name;
  const std::string dropped =
      planner::drop_default_encryption(call->cluster.tables()->feature_level(), spec);
  warning += (warning.empty() || dropped.empty() ? "" : "; ") + dropped;
  for (const auto& [name, value] : spec.bridge_options) {
    if (!warning.empty()) warning += "; ";
    warning += "option " + shortened(name) + " is ignored, as an overlay has no bridge";
  }
  submit_then(call, orchestrator::CreateNetwork{std::move(spec)},
              [call, warning](const auto& result) {
                call->reply({{"Id", result.id}, {"Warning", warning}}, 201);
              });
}

void remove_network(const CallPtr& call) {
  if (const std::string& name = call->argument(0); planner::is_predefined_network(name)) {
    return call->fail(
        {Errc::kUnauthorized, name + " is a pre-defined network and cannot be removed"});
  }
  ES_REPLY_TRY(const auto network, call, find_network(*call->cluster.tables(), call->argument(0)));
  submit_for_status(call, orchestrator::RemoveNetwork{network->id}, 204);
}

// A service may begin to use a network meanwhile; then it stays.
void prune_next(const CallPtr& call, std::vector<state::Ref<Network>> rest, Json removed) {
  if (rest.empty()) return call->reply({{"NetworksDeleted", removed}});
  const state::Ref<Network> network = rest.back();
  rest.pop_back();
  auto next = [=, rest = std::move(rest), removed = std::move(removed)](const auto& done) mutable {
    if (done.ok()) removed.push_back(network->spec.name);
    prune_next(call, std::move(rest), std::move(removed));
  };
  call->cluster.submit(orchestrator::RemoveNetwork{network->id}, std::move(next));
}

// The filter "until" is a time, or a duration before now.
Result<WallTime> created_until(const Filters& filters, WallTime now) {
  const std::vector<std::string>& values = filters.values("until");
  if (values.empty()) return WallTime{INT64_MAX};
  if (values.size() > 1) return invalid("more than one until filter specified");
  if (const auto age = parse_duration(values[0]); age.ok()) return WallTime{now.ns - age->ns};
  if (const auto time = json::parse_timestamp(values[0]); time.ok()) return *time;
  return invalid("invalid filter 'until=" + shortened(values[0]) +
                 "': must be a duration such as 24h, or a time such as 2026-12-24T18:00:00Z");
}

void prune_networks(const CallPtr& call) {
  ES_REPLY_TRY(const Filters filters, call,
               Filters::parse(call->query("filters"), {"label", "label!", "until"}));
  ES_REPLY_TRY(const auto until, call, created_until(filters, call->system.now()));
  std::vector<state::Ref<Network>> pruned;
  const state::Tables& tables = *call->cluster.tables();
  for (const auto& [id, network] : tables.rows<Network>()) {
    const bool is_unused = !network->spec.ingress && tables.services_in(id).empty();
    const bool is_kept = network->meta.created_at > until || filters.excludes(network->spec.labels);
    if (is_unused && !is_kept && passes_filters(filters, summary_of(*network)))
      pruned.push_back(network);
  }
  prune_next(call, std::move(pruned), Json::array());
}

constexpr std::array kNetworkRoutes{
    Route{"GET", "/networks", Access::kAnyNode, list_networks},
    Route{"GET", "/networks/{}", Access::kAnyNode, inspect_network},
    Route{"POST", "/networks/create", Access::kManager, create_network},
    Route{"POST", "/networks/prune", Access::kLinearizable, prune_networks},
    Route{"DELETE", "/networks/{}", Access::kLinearizable, remove_network},
};

}  // namespace

std::span<const Route> network_routes() { return kNetworkRoutes; }

}  // namespace es::daemon::api
