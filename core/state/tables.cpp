#include "core/state/tables.h"

#include <algorithm>

#include "core/base/ascii.h"
#include "core/state/reservations.h"

namespace es::state {

Ref<Cluster> Tables::cluster() const {
  const auto& clusters = rows<Cluster>();
  return clusters.empty() ? nullptr : clusters.begin()->second;
}

// A field of the unstated level proves that each manager in service can read it, and must not get
// lost. The managers' versions cannot replace this proof: when all managers are upgraded, they no
// longer show to which program a rollback would return.
uint32_t Tables::feature_level() const {
  const uint32_t stated = cluster()->feature_level;
  if (stated != kMinFeatureLevel) return stated;
  uint32_t oldest = UINT32_MAX;
  for (const NodeId id : managers_) oldest = std::min(oldest, actual_feature_level(*node(id)));
  return has_unstated_level_ || oldest == kUnstatedLevel ? kUnstatedLevel : stated;
}

// The cluster's row is missing while it is being replaced.
bool Tables::needs_level_check() const {
  const auto& clusters = rows<Cluster>();
  return !has_unstated_level_ &&
         (clusters.empty() || clusters.begin()->second->feature_level == kMinFeatureLevel);
}

Ref<Service> Tables::service_by_name(std::string_view name) const {
  const auto it = service_names_.find(name);
  return it == service_names_.end() ? nullptr : service(it->second);
}

Ref<Network> Tables::network_by_name(std::string_view name) const {
  const auto it = network_names_.find(lowered(name));
  return it == network_names_.end() ? nullptr : find_row<Network>(rows<Network>(), it->second);
}

std::vector<Ref<Task>> Tables::tasks_of_service(ServiceId id) const {
  std::vector<Ref<Task>> found;
  for (auto it = tasks_by_slot_.lower_bound({id, 0, TaskId()});
       it != tasks_by_slot_.end() && std::get<ServiceId>(*it) == id; ++it) {
    found.push_back(task(std::get<TaskId>(*it)));
  }
  return found;
}

bool Tables::has_tasks(ServiceId id) const {
  const auto it = tasks_by_slot_.lower_bound({id, 0, TaskId()});
  return it != tasks_by_slot_.end() && std::get<ServiceId>(*it) == id;
}

namespace {

template <class T, class Key, class RowId>
std::vector<Ref<T>> rows_with(const std::map<RowId, Ref<T>>& rows,
                              const std::set<std::pair<Key, RowId>>& index, const Key& key) {
  std::vector<Ref<T>> found;
  for (auto it = index.lower_bound({key, {}}); it != index.end() && it->first == key; ++it)
    found.push_back(rows.at(it->second));
  return found;
}

}  // namespace

std::vector<Ref<Task>> Tables::tasks_of_node(NodeId id) const {
  return rows_with(rows<Task>(), tasks_by_node_, id);
}

std::vector<Ref<VolumeCopy>> Tables::copies_named(const std::string& volume) const {
  return rows_with(rows<VolumeCopy>(), copies_by_name_, volume);
}

std::vector<Ref<VolumeCopy>> Tables::copies_with_prefix(const std::string& prefix) const {
  std::vector<Ref<VolumeCopy>> found;
  for (auto it = copies_by_name_.lower_bound({prefix, {}});
       it != copies_by_name_.end() && it->first.starts_with(prefix); ++it)
    found.push_back(rows<VolumeCopy>().at(it->second));
  std::ranges::sort(found, {}, &VolumeCopy::id);
  return found;
}

std::vector<Ref<VolumeCopy>> Tables::copies_on(NodeId id) const {
  return rows_with(rows<VolumeCopy>(), copies_by_node_, id);
}

std::vector<Ref<VolumeCopy>> Tables::copies_mirrored_on(NodeId id) const {
  return rows_with(rows<VolumeCopy>(), copies_by_mirror_node_, id);
}

const std::set<ServiceId>& Tables::services_in(NetworkId id) const {
  static const std::set<ServiceId> kNone;
  const auto it = services_by_network_.find(id);
  return it == services_by_network_.end() ? kNone : it->second;
}

const NodeUsage& Tables::usage_of(NodeId id) const {
  static const NodeUsage kNone;
  const auto it = node_usages_.find(id);
  return it == node_usages_.end() ? kNone : it->second;
}

std::vector<Ref<Node>> Tables::nodes_named(std::string_view name) const {
  std::vector<Ref<Node>> found;
  for (const auto& [id, node] : rows<Node>()) {
    if (node->spec.name == name || node->description.hostname == name) found.push_back(node);
  }
  return found;
}

void Tables::add_to_indexes(const Node& node) {
  if (is_manager(node)) managers_.insert(node.id);
  each_address(node, [&](const NetworkAddress& one) { add_address(one); });
}

void Tables::remove_from_indexes(const Node& node) {
  managers_.erase(node.id);
  each_address(node, [&](const NetworkAddress& one) { remove_address(one); });
}

void Tables::add_to_indexes(const Network& network) {
  network_names_.insert_or_assign(lowered(network.spec.name), network.id);
}

void Tables::remove_from_indexes(const Network& network) {
  network_names_.erase(lowered(network.spec.name));
}

void Tables::add_to_indexes(const Service& service) {
  if (is_guest(*service.spec.task))
    guests_by_owner_.insert({std::string(network_owner_of(*service.spec.task)), service.id});
  service_names_.insert_or_assign(service.spec.name, service.id);
  for (const NetworkId network : networks_of(*service.spec.task))
    services_by_network_[network].insert(service.id);
  each_address(service, [&](const NetworkAddress& one) { add_address(one); });
  for (const PublishedPort& port : service.endpoint.ports) {
    if (port.mode == PublishMode::kIngress) published_ports_[key_of(port)] = service.id;
  }
}

void Tables::remove_from_indexes(const Service& service) {
  if (is_guest(*service.spec.task))
    guests_by_owner_.erase({std::string(network_owner_of(*service.spec.task)), service.id});
  service_names_.erase(service.spec.name);
  each_address(service, [&](const NetworkAddress& one) { remove_address(one); });
  for (const PublishedPort& port : service.endpoint.ports) {
    const auto owner = published_ports_.find(key_of(port));
    if (owner != published_ports_.end() && owner->second == service.id)
      published_ports_.erase(owner);
  }
  for (const NetworkId network : networks_of(*service.spec.task)) {
    const auto services = services_by_network_.find(network);
    if (services == services_by_network_.end()) continue;  // the spec names the network twice
    services->second.erase(service.id);
    if (services->second.empty()) services_by_network_.erase(services);
  }
}

void Tables::add_to_indexes(const Task& task) {
  tasks_by_slot_.insert({task.service_id, task.slot, task.id});
  if (!task.node_id.empty()) tasks_by_node_.insert({task.node_id, task.id});
  if (holds_reservation(task)) node_usages_[task.node_id].add(task);
  if (needs_node(task)) waiting_tasks_[group_of(task)].insert(task.id);
  each_address(task, [&](const NetworkAddress& one) {
    add_address(one);
    if (is_shared(one)) network_members_[one.network][task.node_id].insert(task.id);
  });
}

void Tables::remove_from_indexes(const Task& task) {
  tasks_by_slot_.erase({task.service_id, task.slot, task.id});
  tasks_by_node_.erase({task.node_id, task.id});
  if (holds_reservation(task)) {
    const auto it = node_usages_.find(task.node_id);
    it->second.remove(task);
    if (it->second.held_count == 0) node_usages_.erase(it);
  }
  if (needs_node(task)) {
    const auto it = waiting_tasks_.find(group_of(task));
    it->second.erase(task.id);
    if (it->second.empty()) waiting_tasks_.erase(it);
  }
  each_address(task, [&](const NetworkAddress& one) {
    remove_address(one);
    if (!is_shared(one)) return;
    const auto network = network_members_.find(one.network);
    const auto node = network->second.find(task.node_id);
    node->second.erase(task.id);
    if (node->second.empty()) network->second.erase(node);
    if (network->second.empty()) network_members_.erase(network);
  });
}

void Tables::add_to_indexes(const VolumeCopy& copy) {
  for (const VolumeMirror& one : copy.mirrors) copies_by_mirror_node_.emplace(one.node_id, copy.id);
  copies_by_name_.insert({copy.name, copy.id});
  copies_by_node_.insert({copy.node_id, copy.id});
}

void Tables::remove_from_indexes(const VolumeCopy& copy) {
  for (const VolumeMirror& one : copy.mirrors) copies_by_mirror_node_.erase({one.node_id, copy.id});
  copies_by_name_.erase({copy.name, copy.id});
  copies_by_node_.erase({copy.node_id, copy.id});
}

void Tables::add_address(const NetworkAddress& address) {
  ++addresses_[address.network][address.address];
}

void Tables::remove_address(const NetworkAddress& address) {
  const auto network = addresses_.find(address.network);
  const auto owners = network->second.find(address.address);
  if (--owners->second == 0) network->second.erase(owners);
  if (network->second.empty()) addresses_.erase(network);
}

std::vector<Ref<Service>> Tables::guests_of(const std::string& owner) const {
  std::vector<Ref<Service>> guests;
  for (auto one = guests_by_owner_.lower_bound({owner, ServiceId()});
       one != guests_by_owner_.end() && one->first == owner; ++one)
    guests.push_back(service(one->second));
  return guests;
}

}  // namespace es::state
