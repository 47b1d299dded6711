#include "core/volumes/in_place.h"

#include <algorithm>

#include "core/base/ascii.h"
#include "core/model/stack.h"
#include "core/model/stack_release.h"

namespace es::volumes {
namespace {

class PlaceChange {
 public:
  PlaceChange(NodeId from, NodeId to) : from_(from.to_string()), to_(to.to_string()) {}

  void apply(Shared<TaskSpec>& spec) const {
    const std::string old = "node.id==" + from_;
    if (std::ranges::count(spec->placement.constraints, old) > 0)
      std::ranges::replace(spec.own().placement.constraints, old, "node.id==" + to_);
  }
  // Returns false, and changes nothing, unless the service runs in place on the old node.
  bool apply(ServiceSpec& spec) const {
    const auto place = spec.labels.find(kInPlaceLabel);
    if (place == spec.labels.end() || !place->second.starts_with(from_ + ":")) return false;
    place->second.replace(0, from_.size(), to_);
    apply(spec.task);
    return true;
  }

 private:
  std::string from_;
  std::string to_;
};

}  // namespace

void move_in_place_stacks(state::Draft& draft, NodeId from, NodeId to) {
  if (from == to) return;
  const PlaceChange change(from, to);
  for (const state::Ref<Service>& known : draft.services()) {
    Service service = *known;
    if (!change.apply(service.spec)) continue;
    if (service.previous_spec) change.apply(*service.previous_spec);
    for (SlotVersion& version : service.slot_versions) change.apply(version.spec);
    for (const state::Ref<Task>& stored : draft.tasks_of_service(service.id)) {
      Task task = *stored;
      change.apply(task.spec);
      task.spec.share_with(service.spec.task);
      if (task != *stored) draft.put(std::move(task));
    }
    draft.put(std::move(service));
  }
  for (const state::Ref<StackRelease>& known : draft.all<StackRelease>()) {
    StackRelease release = *known;
    for (ServiceSpec& spec : release.services) change.apply(spec);
    if (release != *known) draft.put(std::move(release));
  }
}

void move_in_place_stacks_to_namesake(state::Draft& draft, const VolumeCopy& lost, const Node& to) {
  if (equal_ignoring_case(to.description.board_hostname(), lost.hostname))
    move_in_place_stacks(draft, lost.node_id, to.id);
}

}  // namespace es::volumes
