#include "core/state/draft.h"

#include <algorithm>
#include <utility>

#include "core/base/ascii.h"
#include "core/state/reservations.h"

namespace es::state {

namespace {

// Whether the objects are equal except for their metadata.
template <class T>
bool same_content(const T& a, const T& b) {
  T aligned = a;
  aligned.meta = b.meta;
  return aligned == b;
}

// Returns the difference as an update of the task, if that is possible.
std::optional<TaskUpdate> as_update(const Task& before, const Task& after) {
  TaskUpdate update;
  update.id = after.id;
  Task rest = before;
  rest.meta = after.meta;
  rest.node_id = after.node_id;
  rest.status = after.status;
  rest.desired_state = after.desired_state;
  rest.addresses = after.addresses;
  rest.connectivity = after.connectivity;
  if (!(rest == after)) return std::nullopt;
  if (before.node_id != after.node_id) update.node_id = after.node_id;
  if (!(before.status == after.status)) update.status = after.status;
  if (before.desired_state != after.desired_state) update.desired_state = after.desired_state;
  if (before.addresses != after.addresses) update.addresses = after.addresses;
  if (before.connectivity != after.connectivity) update.connectivity = after.connectivity;
  return update;
}

template <class T>
Removal removal_of(const T& object) {
  Removal removal{kKind<T>, ObjectId{object.id.bits}, object.meta.version};
  // A finished task cannot come back, so its removal is valid for any later version.
  if (std::is_same_v<T, Task>) removal.based_on = {};
  return removal;
}

bool by_slot(const Ref<Task>& a, const Ref<Task>& b) {
  return std::tie(a->slot, a->id) < std::tie(b->slot, b->id);
}
template <class T>
bool by_id(const Ref<T>& a, const Ref<T>& b) {
  return a->id < b->id;
}

// Adds the pending objects to the tables' result of a query.
template <class T, class Matches, class Less>
std::vector<Ref<T>> overlay(std::vector<Ref<T>> found, const Rows<T>& pending, Matches matches,
                            Less less) {
  if (pending.empty()) return found;
  std::erase_if(found, [&](const Ref<T>& object) { return pending.contains(object->id); });
  const auto committed = static_cast<std::ptrdiff_t>(found.size());
  for (const auto& [id, object] : pending) {
    if (object && matches(*object)) found.push_back(object);
  }
  std::sort(found.begin() + committed, found.end(), less);
  std::inplace_merge(found.begin(), found.begin() + committed, found.end(), less);
  return found;
}

bool frees_reservation(const Ref<Task>& before, const Ref<Task>& after) {
  return before && holds_reservation(*before) && !(after && holds_reservation(*after));
}

}  // namespace

Ref<Cluster> Draft::cluster() const {
  const Rows<Cluster>& clusters = pending<Cluster>();
  return clusters.empty() ? base_.cluster() : clusters.begin()->second;
}

// The level in the tables counts, because the draft's first change is encoded for it.

ReschedulePolicy Draft::reschedule_policy() const {
  const Ref<Cluster> current = cluster();
  return current ? reschedule_policy_of(current->spec.labels) : ReschedulePolicy();
}

Ref<Service> Draft::service_by_name(std::string_view name) const {
  for (const auto& [id, service] : pending<Service>()) {
    if (service && service->spec.name == name) return service;
  }
  const Ref<Service> committed = base_.service_by_name(name);
  return committed && !pending<Service>().contains(committed->id) ? committed : nullptr;
}

Ref<Network> Draft::network_by_name(std::string_view name) const {
  for (const auto& [id, network] : pending<Network>()) {
    if (network && equal_ignoring_case(network->spec.name, name)) return network;
  }
  const Ref<Network> committed = base_.network_by_name(name);
  return committed && !pending<Network>().contains(committed->id) ? committed : nullptr;
}

std::vector<Ref<Node>> Draft::managers() const {
  std::set<NodeId> ids = base_.managers();
  for (const auto& [id, node] : pending<Node>()) ids.insert(id);
  std::vector<Ref<Node>> found;
  for (const NodeId id : ids) {
    if (const Ref<Node> known = node(id); known && is_manager(*known)) found.push_back(known);
  }
  return found;
}

template <class T>
std::vector<Ref<T>> Draft::all() const {
  std::vector<Ref<T>> found;
  found.reserve(base_.rows<T>().size() + pending<T>().size());
  auto fresh = pending<T>().begin();
  const auto take_pending_below = [&](const decltype(T::id)* bound) {
    for (; fresh != pending<T>().end() && (!bound || fresh->first < *bound); ++fresh) {
      if (fresh->second) found.push_back(fresh->second);
    }
  };
  for (const auto& [id, object] : base_.rows<T>()) {
    take_pending_below(&id);
    if (fresh == pending<T>().end() || fresh->first != id) found.push_back(object);
  }
  take_pending_below(nullptr);
  return found;
}

template std::vector<Ref<Node>> Draft::all<Node>() const;
template std::vector<Ref<Network>> Draft::all<Network>() const;
template std::vector<Ref<StoredFile>> Draft::all<StoredFile>() const;
template std::vector<Ref<VolumeCopy>> Draft::all<VolumeCopy>() const;
template std::vector<Ref<StackRelease>> Draft::all<StackRelease>() const;
template std::vector<Ref<Service>> Draft::all<Service>() const;
template std::vector<Ref<Task>> Draft::all<Task>() const;

std::vector<Ref<Task>> Draft::tasks_of_service(ServiceId id) const {
  return overlay(
      base_.tasks_of_service(id), pending<Task>(),
      [id](const Task& task) { return task.service_id == id; }, by_slot);
}

std::vector<Ref<Task>> Draft::tasks_of_node(NodeId id) const {
  return overlay(
      base_.tasks_of_node(id), pending<Task>(),
      [id](const Task& task) { return task.node_id == id; }, by_id<Task>);
}

std::vector<Ref<VolumeCopy>> Draft::copies_named(const std::string& volume) const {
  return overlay(
      base_.copies_named(volume), pending<VolumeCopy>(),
      [&](const VolumeCopy& copy) { return copy.name == volume; }, by_id<VolumeCopy>);
}

std::vector<Ref<VolumeCopy>> Draft::copies_with_prefix(const std::string& prefix) const {
  return overlay(
      base_.copies_with_prefix(prefix), pending<VolumeCopy>(),
      [&](const VolumeCopy& copy) { return copy.name.starts_with(prefix); }, by_id<VolumeCopy>);
}

std::vector<Ref<VolumeCopy>> Draft::copies_on(NodeId id) const {
  return overlay(
      base_.copies_on(id), pending<VolumeCopy>(),
      [id](const VolumeCopy& copy) { return copy.node_id == id; }, by_id<VolumeCopy>);
}

template <class T>
void Draft::take_puts(std::vector<Action>& actions) const {
  for (const auto& [id, object] : pending<T>()) {
    if (!object) continue;
    const Ref<T> before = find_row<T>(base_.rows<T>(), id);
    if (before && !updated_.contains(ObjectId{id.bits}) && same_content(*object, *before)) continue;
    if constexpr (std::is_same_v<T, Task>) {
      if (before) {
        if (std::optional<TaskUpdate> update = as_update(*before, *object)) {
          actions.emplace_back(std::move(*update));
          continue;
        }
      } else if (const Ref<Service> service = find<Service>(object->service_id);
                 service && service->spec_version == object->spec_version &&
                 service->spec.task == object->spec) {
        TaskOfService made{*object};
        made.task.spec = {};
        actions.emplace_back(std::move(made));
        continue;
      }
    }
    actions.emplace_back(*object);
  }
}

template <class T>
void Draft::take_removals(std::vector<Action>& actions) const {
  for (const auto& [id, object] : pending<T>()) {
    if (object) continue;
    if (const Ref<T> before = find_row<T>(base_.rows<T>(), id))
      actions.emplace_back(removal_of(*before));
  }
}

std::vector<Action> Draft::take_actions() {
  std::vector<Action> actions;
  // Removals come first, because they free names for new objects. Removals of nodes come right
  // before the cluster object, so that one change contains a removed node and its entry in the list
  // of removed nodes.
  take_removals<Service>(actions);
  take_removals<Node>(actions);
  take_puts<Cluster>(actions);
  take_puts<Node>(actions);
  [&]<class... Later>(Kinds<Later...>) {
    (take_removals<Later>(actions), ...);  // their services are gone by now
    (take_puts<Later>(actions), ...);      // services may need them
  }(LaterObjects());
  take_puts<Service>(actions);
  // A large draft becomes several changes, and none may give out what a later one frees.
  Rows<Task> others = std::exchange(std::get<Rows<Task>>(pending_), {});
  for (const auto& [id, after] : others) {
    if (frees_reservation(base_.task(id), after)) std::get<Rows<Task>>(pending_)[id] = after;
  }
  for (const auto& [id, after] : pending<Task>()) others.erase(id);
  for (int turn = 0; turn < 2; ++turn) {
    take_puts<Task>(actions);
    take_removals<Task>(actions);
    std::swap(std::get<Rows<Task>>(pending_), others);
  }
  pending_ = {};
  updated_ = {};
  return actions;
}

std::vector<Ref<Service>> Draft::guests_of(const std::string& owner) const {
  std::vector<Ref<Service>> guests = base_.guests_of(owner);
  std::erase_if(guests,
                [&](const Ref<Service>& one) { return pending<Service>().contains(one->id); });
  for (const auto& [id, one] : pending<Service>()) {
    if (one && is_guest(*one->spec.task) && network_owner_of(*one->spec.task) == owner)
      guests.push_back(one);
  }
  return guests;
}

}  // namespace es::state
