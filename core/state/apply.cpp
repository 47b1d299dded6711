// Tables::apply: stages a change in a draft, action by action, and writes it to the tables only if
// no action is refused.

#include <algorithm>

#include "core/base/hash.h"
#include "core/state/bounds.h"
#include "core/state/draft.h"
#include "core/state/tables.h"

namespace es::state {

namespace {

using Refusal = std::optional<Error>;

Refusal out_of_sequence() { return Error{Errc::kOutOfSequence, "update out of sequence"}; }

Refusal name_conflict() { return conflict("name conflicts with an existing object"); }

template <class T>
Refusal check_name(const Draft&, const T&) {
  return std::nullopt;
}

Refusal check_name(const Draft& staged, const Cluster& cluster) {
  const Ref<Cluster> other = staged.cluster();
  if (other && other->id != cluster.id) return conflict("the cluster already exists");
  return std::nullopt;
}

Refusal check_name(const Draft& staged, const Node& node) {
  if (node.spec.name.empty()) return std::nullopt;
  for (const Ref<Node>& other : staged.nodes()) {
    if (other->id != node.id && other->spec.name == node.spec.name) return name_conflict();
  }
  return std::nullopt;
}

Refusal check_name(const Draft& staged, const Service& service) {
  const Ref<Service> other = staged.service_by_name(service.spec.name);
  if (other && other->id != service.id) return name_conflict();
  return std::nullopt;
}

Refusal check_name(const Draft& staged, const Network& network) {
  const Ref<Network> other = staged.network_by_name(network.spec.name);
  if (other && other->id != network.id) return name_conflict();
  return std::nullopt;
}

// The observed and the desired state of a task never move back, unless it resumes. Its node and
// its addresses never change.
void enforce_monotonic(const Task& before, Task& after) {
  if (after.status.state < before.status.state) {
    after.status = before.status;
  }
  const bool resumes = before.may_resume() && after.connectivity == Connectivity::kConnected;
  if (after.desired_state < before.desired_state && !resumes)
    after.desired_state = before.desired_state;
  if (!before.node_id.empty()) after.node_id = before.node_id;
  if (!before.addresses.empty()) after.addresses = before.addresses;
}

// Each decoded change contains its own copies of specs. If the tables already hold an equal spec,
// use that one: a service that is scaled a hundred times has one spec in memory.
void share_specs(Service& service, const Ref<Service>& before) {
  if (before) service.spec.task.share_with(before->spec.task);
  if (!service.previous_spec) return;
  service.previous_spec->task.share_with(service.spec.task);
  if (!before) return;
  service.previous_spec->task.share_with(before->spec.task);
  if (before->previous_spec) service.previous_spec->task.share_with(before->previous_spec->task);
  for (SlotVersion& version : service.slot_versions)
    version.spec.share_with(service.previous_spec->task);
}

template <class T>
Refusal stage(Draft& staged, const T& object) {
  const Ref<T> before = staged.find<T>(object.id);
  if (object.meta.version.index == 0) {
    if (before) return conflict("an object with this ID already exists");
    if (is_full<T>(staged))
      return over_limit("the cluster has reached its maximum number of objects of this kind");
  } else if (!before || before->meta.version != object.meta.version) {
    return out_of_sequence();
  }
  // apply() checks the names of nodes after all actions: a name may move from one node to another
  // in one change.
  if constexpr (!std::is_same_v<T, Node>) {
    if (Refusal refused = check_name(staged, object)) return refused;
  }
  if constexpr (std::is_same_v<T, Task>) {
    Task forward = object;
    if (before) enforce_monotonic(*before, forward);
    staged.put(std::move(forward));
  } else if constexpr (std::is_same_v<T, Service>) {
    Service sharing = object;
    share_specs(sharing, before);
    staged.put(std::move(sharing));
  } else {
    staged.put(object);
  }
  return std::nullopt;
}

Refusal stage(Draft& staged, const TaskOfService& made) {
  const Ref<Service> service = staged.service(made.task.service_id);
  if (!service || service->spec_version != made.task.spec_version) return out_of_sequence();
  Task task = made.task;
  task.spec = service->spec.task;
  return stage(staged, task);
}

Refusal stage(Draft& staged, const TaskUpdate& update) {
  const Ref<Task> before = staged.task(update.id);
  if (!before) return std::nullopt;
  Task after = *before;
  if (update.node_id) after.node_id = *update.node_id;
  if (update.status) after.status = *update.status;
  if (update.desired_state) after.desired_state = *update.desired_state;
  if (!update.addresses.empty()) after.addresses = update.addresses;
  if (update.connectivity) after.connectivity = *update.connectivity;
  enforce_monotonic(*before, after);
  if (!(after == *before)) staged.put(std::move(after));
  return std::nullopt;
}

template <class T>
Refusal stage_removal(Draft& staged, const Removal& removal) {
  const decltype(T::id) id{removal.id.bits};
  const Ref<T> before = staged.find<T>(id);
  if (!before) return std::nullopt;
  if (removal.based_on.index != 0 && removal.based_on != before->meta.version)
    return out_of_sequence();
  staged.remove<T>(id);
  return std::nullopt;
}

// read_change() has refused unknown kinds.
Refusal stage(Draft& staged, const Removal& removal) {
  Refusal refused = unsupported("an object of this kind cannot be removed");
  const auto stage_one = [&]<class T>(Kinds<T>) {
    if (removal.kind == kKind<T>) refused = stage_removal<T>(staged, removal);
  };
  stage_one(Kinds<Node>());
  stage_one(Kinds<Service>());
  stage_one(Kinds<Task>());
  [&]<class... Later>(Kinds<Later...>) { (stage_one(Kinds<Later>()), ...); }(LaterObjects());
  return refused;
}

}  // namespace

template <class T>
void Tables::commit(const Draft& staged, uint64_t index, WallTime at, std::vector<Event>& events) {
  std::vector<Altered<T>> altered;
  for (const auto& [id, pending] : staged.pending<T>()) {
    const Ref<T> before = find_row<T>(rows<T>(), id);
    if (!before && !pending) continue;
    if (!pending) {
      altered.push_back({before, nullptr});
      continue;
    }
    T after = *pending;
    after.meta =
        before ? before->meta
               : Meta{.version = {}, .created_at = at, .updated_at = {}, .created_index = index};
    after.meta.version.index = index;
    after.meta.updated_at = at;
    altered.push_back({before, std::make_shared<const T>(std::move(after))});
  }
  // Remove all old index entries before you add new ones: a name may move from one object to
  // another in one change.
  for (const Altered<T>& one : altered) {
    if (one.before) erase_row(*one.before);
  }
  for (Altered<T>& one : altered) {
    if (one.after) put_row(one.after);
    one.at = at;
    events.push_back(std::move(one));
  }
}

// Stores the highest time that a leader has stamped. The version stays the same and there is no
// event, so writes that are based on the cluster object stay valid.
void Tables::raise_time_floor(WallTime at) {
  const Ref<Cluster> before = cluster();
  if (!before || at <= before->time_floor) return;
  Cluster after = *before;
  after.time_floor = at;
  put_row(std::make_shared<const Cluster>(std::move(after)));
}

void Tables::extend_state_hash(uint64_t index, const Change& change) {
  Hash64 hash;
  for (const uint64_t part :
       {state_hash_, index, change.id.origin.bits.high, change.id.origin.bits.low,
        change.id.sequence, static_cast<uint64_t>(change.stamped_at.ns)}) {
    hash.add(part);
  }
  state_hash_ = std::max<uint64_t>(hash.value(), 1);
}

Applied Tables::apply(uint64_t index, const Change& change) {
  ES_ASSERT(index > index_);
  extend_state_hash(index, change);
  index_ = index;
  if (change.actions.size() > kMaxChangeActions) {
    return {over_limit("a change with too many actions"), {}};
  }
  Draft staged(*this);
  for (const Action& action : change.actions) {
    Refusal refused = std::visit([&](const auto& one) { return stage(staged, one); }, action);
    if (refused) return {std::move(refused), {}};
  }
  for (const Action& action : change.actions) {
    const Node* node = std::get_if<Node>(&action);
    if (Refusal refused = node ? check_name(staged, *node) : std::nullopt)
      return {std::move(refused), {}};
  }
  Applied applied;
  commit<Cluster>(staged, index, change.stamped_at, applied.events);
  commit<Node>(staged, index, change.stamped_at, applied.events);
  [&]<class... Later>(Kinds<Later...>) {
    (commit<Later>(staged, index, change.stamped_at, applied.events), ...);
  }(LaterObjects());
  commit<Service>(staged, index, change.stamped_at, applied.events);
  commit<Task>(staged, index, change.stamped_at, applied.events);
  raise_time_floor(change.stamped_at);
  return applied;
}

}  // namespace es::state
