#pragma once
// Tables: the replicated state of a cluster. Only apply() changes them, in the order of the Raft
// log, and the same changes produce the same bytes on every manager. Owned by the node; all modules
// that make decisions read them.

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "core/base/result.h"
#include "core/model/feature_level.h"
#include "core/state/addresses.h"
#include "core/state/change.h"
#include "core/state/event.h"
#include "core/state/node_usage.h"
#include "core/state/objects.h"
#include "core/state/waiting.h"
#include "core/wire/codec.h"

namespace es::state {

class Draft;

inline bool is_manager(const Node& node) {
  return node.spec.role == NodeRole::kManager || node.manager.has_value();
}

// The result of a change.
struct Applied {
  std::optional<Error> refused;  // if set, nothing changed
  std::vector<Event> events;
};

class Tables {
 public:
  // Null until the cluster exists.
  Ref<Cluster> cluster() const;
  Ref<Node> node(NodeId id) const { return find_row<Node>(rows<Node>(), id); }
  Ref<Service> service(ServiceId id) const { return find_row<Service>(rows<Service>(), id); }
  Ref<Task> task(TaskId id) const { return find_row<Task>(rows<Task>(), id); }
  Ref<StoredFile> file(FileId id) const { return find_row<StoredFile>(rows<StoredFile>(), id); }

  template <class T>
  const Rows<T>& rows() const {
    return std::get<Rows<T>>(rows_);
  }

  Ref<Service> service_by_name(std::string_view name) const;
  Ref<Network> network_by_name(std::string_view name) const;    // ignores case
  std::vector<Ref<Task>> tasks_of_service(ServiceId id) const;  // by slot, then id
  bool has_tasks(ServiceId id) const;
  std::vector<Ref<Task>> tasks_of_node(NodeId id) const;                             // by id
  std::vector<Ref<VolumeCopy>> copies_named(const std::string& volume) const;        // by id
  std::vector<Ref<VolumeCopy>> copies_with_prefix(const std::string& prefix) const;  // by id
  std::vector<Ref<VolumeCopy>> copies_on(NodeId id) const;                           // by id
  // Those with a mirror on the node, also a discarded one; by id.
  std::vector<Ref<VolumeCopy>> copies_mirrored_on(NodeId id) const;
  const WaitingTasks& waiting_tasks() const { return waiting_tasks_; }
  const Addresses& addresses() const { return addresses_; }
  const NetworkMembers& network_members() const { return network_members_; }
  // The service that publishes each port on all nodes
  const std::map<PortKey, ServiceId>& published_ports() const { return published_ports_; }
  // The services whose tasks belong to the network; valid until the next change.
  const std::set<ServiceId>& services_in(NetworkId id) const;
  // The services that run in the network of the service with this name, which need not exist.
  std::vector<Ref<Service>> guests_of(const std::string& owner) const;  // by id
  // The resources that tasks reserve on the node; valid until the next change.
  const NodeUsage& usage_of(NodeId id) const;
  // Nodes that are managers, are being promoted, or are being demoted.
  const std::set<NodeId>& managers() const { return managers_; }
  // Finds nodes by name or host name. Host names need not be unique.
  std::vector<Ref<Node>> nodes_named(std::string_view name) const;

  // The log index of the last applied change or no-op. Object versions are such indexes.
  uint64_t index() const { return index_; }
  // A hash chain over the ids of all applied changes. Tables with the same index but different
  // state hashes have applied different changes. It is 0 before the first change.
  uint64_t state_hash() const { return state_hash_; }

  // Applies the change at log index `index`. Pre: index > this->index(). Every replica refuses the
  // same changes:
  //   kOutOfSequence  a version is not the current one, or the object is gone
  //   kConflict       the id exists already, or the name of a service or node is taken
  //   kLimit          too many actions, or too many objects of one kind
  //   kUnsupported    objects of this kind cannot be removed
  Applied apply(uint64_t index, const Change& change);

  // Returns the level of the data that a leader may write, and that each manager must know. It is the
  // level in the cluster's row, unless the cluster uses kUnstatedLevel. Pre: cluster() exists.
  uint32_t feature_level() const;

  // Encodes all tables. Equal tables give equal bytes.
  std::string snapshot() const;
  // Replaces all tables with a snapshot. `level`: the feature level of the manager that reads it.
  // Errors: kCorrupt; kUnsupported if a newer version wrote something that this level does not
  // know. After an error, nothing has changed.
  Status restore(std::string_view bytes, uint32_t level = kFeatureLevel);

 private:
  friend class SnapshotReader;  // snapshot.cpp

  template <class T>
  void put_row(Ref<T> object) {
    if (needs_level_check()) has_unstated_level_ = wire::needed_level(*object) >= kUnstatedLevel;
    add_to_indexes(*object);
    std::get<Rows<T>>(rows_)[object->id] = std::move(object);
  }
  template <class T>
  void erase_row(const T& object) {
    remove_from_indexes(object);
    std::get<Rows<T>>(rows_).erase(object.id);
  }
  template <class T>
  void add_to_indexes(const T&) {}
  template <class T>
  void remove_from_indexes(const T&) {}
  void add_address(const NetworkAddress& address);
  void remove_address(const NetworkAddress& address);
  void add_to_indexes(const Node& node);
  void remove_from_indexes(const Node& node);
  void add_to_indexes(const Network& network);
  void remove_from_indexes(const Network& network);
  void add_to_indexes(const Service& service);
  void remove_from_indexes(const Service& service);
  void add_to_indexes(const Task& task);
  void remove_from_indexes(const Task& task);
  void add_to_indexes(const VolumeCopy& copy);
  void remove_from_indexes(const VolumeCopy& copy);
  template <class T>
  void commit(const Draft& staged, uint64_t index, WallTime at, std::vector<Event>& events);
  bool needs_level_check() const;
  void raise_time_floor(WallTime at);
  void extend_state_hash(uint64_t index, const Change& change);

  AllRows rows_;
  std::set<NodeId> managers_;
  std::map<std::string, ServiceId, std::less<>> service_names_;
  std::map<std::string, NetworkId, std::less<>> network_names_;
  Addresses addresses_;
  NetworkMembers network_members_;
  std::map<NetworkId, std::set<ServiceId>> services_by_network_;  // no set is empty
  std::map<PortKey, ServiceId> published_ports_;
  std::set<std::pair<std::string, ServiceId>> guests_by_owner_;
  std::set<std::tuple<ServiceId, uint64_t, TaskId>> tasks_by_slot_;
  std::set<std::pair<NodeId, TaskId>> tasks_by_node_;  // only tasks that have a node
  std::set<std::pair<std::string, VolumeCopyId>> copies_by_name_;
  std::set<std::pair<NodeId, VolumeCopyId>> copies_by_node_;
  std::set<std::pair<NodeId, VolumeCopyId>> copies_by_mirror_node_;
  WaitingTasks waiting_tasks_;
  std::map<NodeId, NodeUsage> node_usages_;  // of nodes on which tasks hold reservations
  uint64_t index_ = 0;
  uint64_t state_hash_ = 0;
  bool has_unstated_level_ = false;  // A row has had a field of kUnstatedLevel.
};

}  // namespace es::state
