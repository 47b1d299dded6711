#pragma once
// NameTable: finds the tasks of services by name, as Docker Swarm does:
//
//   web                         the service, and the aliases that it has in a network: its VIP, or
//                               if it has none, each of its tasks
//   tasks.web                   each of its tasks
//   web.backend                 the service in this one of several networks
//   web.1.<task ID>             one task; also <task ID>, or its first 12 characters
//   shop-web-1                  the task whose container has this name
//   broker, broker.backend      each task with this host name, unless it is one of the names above
//
// The last two kinds of names prefer tasks that serve, and fall back to those that are starting.
// A task finds only what is in one of its own networks. A name in its own stack hides the same name
// elsewhere, also while that service has no task.

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/id.h"
#include "core/dns/message.h"
#include "core/wire/network.h"

namespace es::dns {

class NameTable {
 public:
  NameTable() = default;
  NameTable(NameTable&&) = default;
  NameTable(const NameTable&) = delete;  // its lists point into its sets

  // Applies changes of the network state. Returns the endpoints that were replaced or removed.
  std::vector<wire::Endpoint> update(
      const std::vector<wire::NetworkState>& state,
      const std::vector<wire::NetworkStateId>& removed,
      wire::NetworkStateScope scope = wire::NetworkStateScope::kChanges);

  // Records that gossip reports a node as lost, or as alive again. Returns the services with tasks
  // there; none if nothing has changed. See ports::Runtime::mark_node().
  std::set<ServiceId> mark_node(NodeId node, bool is_lost, bool may_answer = false);

  const std::map<NetworkId, wire::NetworkRange>& networks() const { return ranges_; }
  const std::set<NodeId>& lost_nodes() const { return lost_nodes_; }
  // Returns a copy of all networks, services and tasks.
  std::vector<wire::NetworkState> state() const;
  bool has_task_at(uint32_t address) const;
  bool has_published_ports() const;  // on all nodes
  bool has_ipv6_tasks() const { return ipv6_task_count_ > 0; }
  size_t task_count() const { return endpoints_.size(); }
  // 0 if the network has no IPv6, or is not known.
  uint64_t ipv6_prefix(NetworkId id) const;
  // These return null for an unknown ID.
  const wire::ServiceEntry* service(ServiceId id) const;
  const wire::Endpoint* task(TaskId id) const;
  // Returns the tasks that get traffic, which are the first of these that exist: running ones on
  // nodes that are not lost; fallbacks there; running ones on lost nodes, because this node may be the
  // one that is isolated; fallbacks on lost nodes that may answer.
  std::vector<const wire::Endpoint*> running_tasks(ServiceId id) const;
  std::vector<const wire::Endpoint*> tasks_on(NodeId node) const;
  // Also those that start or stop. Valid until the next update().
  std::span<const wire::Endpoint* const> tasks_of(ServiceId id) const;
  // The service with this ID, or that of the task with this ID; empty: none.
  ServiceId service_of(wire::NetworkStateId state_id) const;

  // Returns the response to a message from the task `client`; an empty string if the message gets
  // no response; nothing if the query must be relayed upstream. `max_size`: kMaxTcpBytes over TCP,
  // 0 over UDP.
  std::optional<std::string> respond(TaskId client, std::string_view message, size_t max_size);

 private:
  // There may be thousands of tasks on a board with little memory, so nothing here is stored twice.
  struct Name {
    NetworkId network;
    std::string text;  // in lower case
    ServiceId service;
    auto operator<=>(const Name&) const = default;
  };
  // Where a name is looked up.
  struct Scope {
    NetworkId network;
    std::string_view stack;  // empty: all services
  };
  using Endpoints = std::vector<std::unique_ptr<const wire::Endpoint>>;  // by ID
  using Owner = std::pair<uint32_t, const wire::Endpoint*>;              // of an address

  void add(const wire::NetworkRange& range) { ranges_.insert_or_assign(range.id, range); }
  void add(const wire::PeerRecord&) {}
  void add(wire::ServiceEntry entry);
  void add(const wire::Endpoint& endpoint);
  void remove(wire::NetworkStateId state_id);
  Endpoints::const_iterator lower_bound_of(TaskId id) const;
  std::vector<Owner>::iterator owner_of(uint32_t address);
  bool is_in_stack(ServiceId id, std::string_view stack) const;
  std::vector<ServiceId> services_named(Scope scope, std::string_view name) const;

  std::optional<Answer> resolve(TaskId client, const Query& query);
  std::optional<Answer> find(const wire::Endpoint& client, std::string_view name);
  using Finder = std::optional<Answer> (NameTable::*)(Scope scope, std::string_view name);
  std::optional<Answer> find_in_networks(const std::vector<NetworkAddress>& attachments,
                                         std::string_view stack, std::string_view name,
                                         Finder finder);
  std::optional<Answer> find_service(Scope scope, std::string_view name);
  std::optional<Answer> find_container(Scope scope, std::string_view name);
  std::optional<Answer> find_hostname(Scope scope, std::string_view name);
  Answer answer_with(const std::vector<const wire::Endpoint*>& tasks, NetworkId network);
  void keep_serving(std::vector<const wire::Endpoint*>& tasks) const;
  void keep_reachable(std::vector<const wire::Endpoint*>& tasks) const;
  void rotate(Answer& answer);
  std::optional<Answer> find_task(const std::vector<NetworkAddress>& attachments,
                                  std::string_view name);
  std::optional<Answer> find_ptr(const std::vector<NetworkAddress>& attachments,
                                 std::string_view name);
  std::string name_of(const wire::Endpoint& endpoint) const;
  std::string ptr_name_of(const wire::Endpoint& endpoint, NetworkId network) const;

  std::map<NetworkId, wire::NetworkRange> ranges_;
  std::map<ServiceId, wire::ServiceEntry> services_;
  Endpoints endpoints_;
  size_t ipv6_task_count_ = 0;  // among endpoints_
  std::set<Name> names_;
  std::set<std::pair<std::string_view, TaskId>> hostnames_;        // the texts are in endpoints_
  std::map<ServiceId, std::vector<const wire::Endpoint*>> tasks_;  // by ID; no list is empty
  std::vector<Owner> owners_;                                      // by address
  std::vector<wire::Endpoint> replaced_;                           // by the present update
  std::set<NodeId> lost_nodes_;
  std::set<NodeId> answering_nodes_;  // among lost_nodes_
  uint64_t rotation_ = 0;             // round robin: each answer starts with another task
  bool is_ready_ = false;             // no name is missing
};

}  // namespace es::dns
