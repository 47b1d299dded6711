#pragma once
// Draft: a temporary layer on top of the tables. Reads see its pending writes. take_actions()
// returns the writes as actions of a change. A draft contains a command and all its consequences
// (new tasks, chosen nodes), so they need only one proposal and one sync.
//
// Writing an object that has not changed is not a write, unless a client has updated it. If all
// objects of a draft equal those in the tables, it has no actions.

#include <set>
#include <string_view>
#include <tuple>
#include <vector>

#include "core/model/reschedule_policy.h"
#include "core/state/change.h"
#include "core/state/objects.h"
#include "core/state/tables.h"

namespace es::state {

class Draft {
 public:
  // `base` must outlive the draft and must not change meanwhile.
  explicit Draft(const Tables& base) : base_(base) {}

  const Tables& base() const { return base_; }

  Ref<Cluster> cluster() const;
  ReschedulePolicy reschedule_policy() const;
  template <class T>
  Ref<T> find(const decltype(T::id)& id) const {
    const auto it = pending<T>().find(id);
    return it != pending<T>().end() ? it->second : find_row<T>(base_.rows<T>(), id);
  }
  Ref<Node> node(NodeId id) const { return find<Node>(id); }
  Ref<Service> service(ServiceId id) const { return find<Service>(id); }
  Ref<Task> task(TaskId id) const { return find<Task>(id); }

  Ref<Service> service_by_name(std::string_view name) const;
  Ref<Network> network_by_name(std::string_view name) const;
  std::vector<Ref<Node>> nodes() const { return all<Node>(); }  // by id
  // Nodes that are managers, are being promoted, or are being demoted; by id.
  std::vector<Ref<Node>> managers() const;
  std::vector<Ref<Service>> services() const { return all<Service>(); }  // by id
  std::vector<Ref<Task>> tasks() const { return all<Task>(); }           // by id
  template <class T>
  std::vector<Ref<T>> all() const;                                             // by id
  std::vector<Ref<Task>> tasks_of_service(ServiceId id) const;                 // by slot, then id
  std::vector<Ref<Task>> tasks_of_node(NodeId id) const;                       // by id
  std::vector<Ref<VolumeCopy>> copies_named(const std::string& volume) const;  // by id
  std::vector<Ref<VolumeCopy>> copies_with_prefix(const std::string& prefix) const;  // by id
  std::vector<Ref<VolumeCopy>> copies_on(NodeId id) const;                           // by id
  std::vector<Ref<Service>> guests_of(const std::string& owner) const;               // see Tables

  template <class T>
  size_t count() const {
    size_t total = base_.rows<T>().size();
    for (const auto& [id, object] : pending<T>()) {
      const bool was_there = base_.rows<T>().contains(id);
      if (object && !was_there) ++total;
      if (!object && was_there) --total;
    }
    return total;
  }

  // A new object has meta.version 0; a changed one keeps the version that it was read with.
  template <class T>
  void put(T object) {
    const auto id = object.id;
    std::get<Rows<T>>(pending_)[id] = std::make_shared<const T>(std::move(object));
  }
  // Writes the object and raises its version even if nothing else changes. Clients expect this
  // after an update, as with Swarm.
  template <class T>
  void put_update(T object) {
    updated_.insert(ObjectId{object.id.bits});
    put(std::move(object));
  }
  template <class T>
  void remove(const decltype(T::id)& id) {
    std::get<Rows<T>>(pending_)[id] = nullptr;
  }
  void remove(NodeId id) { remove<Node>(id); }
  void remove(ServiceId id) { remove<Service>(id); }
  void remove(TaskId id) { remove<Task>(id); }

  // Calls visit(Altered<T>) for each object that this draft writes, as if the draft had been
  // applied.
  template <class Visit>
  void each_change(Visit visit) const {
    const auto visit_rows = [&]<class T>(const Rows<T>& rows) {
      for (const auto& [id, after] : rows) {
        Altered<T> altered{find_row<T>(base_.rows<T>(), id), after};
        if (altered.before || altered.after) visit(altered);
      }
    };
    std::apply([&](const auto&... rows) { (visit_rows(rows), ...); }, pending_);
  }

  bool writes(TaskId id) const { return pending<Task>().contains(id); }

  // True if nothing was written.
  bool empty() const {
    return std::apply([](const auto&... rows) { return (rows.empty() && ...); }, pending_);
  }
  // Returns all pending writes, ordered so that each one finds the objects that it needs. The draft
  // is empty afterwards.
  std::vector<Action> take_actions();

 private:
  friend class Tables;

  template <class T>
  const Rows<T>& pending() const {
    return std::get<Rows<T>>(pending_);
  }
  template <class T>
  void take_puts(std::vector<Action>& actions) const;
  template <class T>
  void take_removals(std::vector<Action>& actions) const;

  const Tables& base_;
  AllRows pending_;             // an empty Ref: removed
  std::set<ObjectId> updated_;  // objects from put_update()
};

}  // namespace es::state
