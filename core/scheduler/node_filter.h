#pragma once
// NodeFilter: finds the nodes on which a task may run. It applies the filters of core/placement, and
// then keeps the task with the data and the devices that its slot has used.

#include "core/scheduler/explainer.h"

namespace es::scheduler {

struct FilterResult {
  std::vector<size_t> passing;              // indexes of candidates
  placement::PendingReason pending_reason;  // only if none passes
};

class NodeFilter {
 public:
  // The references outlive this object. With `awaits_reports`, no node passes until all have looked
  // for the task's devices and bind sources.
  NodeFilter(const state::Draft& draft, const state::Liveness& liveness,
             const placement::Candidates& candidates, bool awaits_reports)
      : draft_(draft),
        liveness_(liveness),
        candidates_(candidates),
        awaits_reports_(awaits_reports) {}

  FilterResult filter_nodes(const Task& task) const;
  // Records in the status of a task with a node whether it finds the anonymous volumes of its slot.
  void note_kept_volumes(Task& assigned) const;

 private:
  state::Ref<Task> last_with_kept_volumes(const Task& task) const;
  void stay_with_kept_volumes(const placement::Request& request, FilterResult& found) const;
  void follow_data(const placement::Request& request, FilterResult& found) const;
  std::optional<size_t> holder_of_devices(const placement::Request& request) const;
  void stay_without_data_path(const placement::Request& request, FilterResult& found) const;

  const state::Draft& draft_;
  const state::Liveness& liveness_;
  const placement::Candidates& candidates_;
  const Explainer explainer_{draft_, candidates_};
  bool awaits_reports_;
};

}  // namespace es::scheduler
