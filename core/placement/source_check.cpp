#include "core/placement/source_check.h"

#include <algorithm>

#include "core/model/task_settings.h"
#include "core/placement/data_group.h"
#include "core/state/constraint.h"
#include "core/state/reservations.h"
#include "core/state/volume_bindings.h"

namespace es::placement {

namespace {

// Returns true if a new directory would take the place of no disk, file or socket.
bool is_vacant(const HostPath& found) {
  return found.kind == HostPathKind::kMissing && !found.lacks_disk &&
         found.volatile_kind <= HostPathKind::kDirectory;
}

}  // namespace

SourceCheck::SourceCheck(const state::Draft& draft, const state::Liveness& liveness,
                         const Candidates& candidates, const Task& task)
    : draft_(draft), liveness_(liveness), candidates_(candidates), task_(task) {
  if (!task.spec->container.labels.contains(kCreateHostPathsLabel)) return;
  const std::vector<std::string> listed =
      task_settings_of(task.spec->container.labels).created_host_paths;
  for (BindSource& source : bind_sources(*task.spec)) {
    if (std::ranges::count(listed, source.path, normalized_path) > 0 &&
        draft.copies_named(source.path).empty())
      creatable_.push_back(std::move(source));
  }
}

bool SourceCheck::awaits_report() const {
  const bool has_choice =
      candidates_.all().size() > 1 && volume_constraint_of(draft_, task_).copies.empty();
  return std::ranges::any_of(
      has_choice ? sources_of_group(draft_, task_) : creatable_, [&](const BindSource& source) {
        return std::ranges::any_of(candidates_.all(), [&](const Candidate& one) {
          return (creatable_.empty() ? one.is_available() : one.state == NodeState::kReady) &&
                 find_path(liveness_.paths_of(one.node->id), source.path) == nullptr;
        });
      });
}

// A source that only lacks its disk counts half: it belongs on that node, and would be created on
// the card of another. A written source that the node has not reported counts a quarter: it ties the
// task only with the report, and the node may be lost before that. An empty directory counts an eighth: it
// may be the mere mount point of a disk that is on another node.
void SourceCheck::prefer(std::vector<size_t>& passing) const {
  if (passing.size() < 2) return;
  for (const auto& sources : {host_paths_of(*task_.spec), sources_of_group(draft_, task_)}) {
    if (sources.empty()) continue;
    const auto missing_on = [&](size_t i) {
      int eighths = 0;
      for (const BindSource& source : sources) {
        const HostPath* const found =
            find_path(liveness_.paths_of(candidates_.all()[i].node->id), source.path);
        if (found != nullptr && found->kind == HostPathKind::kMissing)
          eighths += found->lacks_disk ? 4 : 8;
        if (found == nullptr && source.is_written) eighths += 2;
        if (found != nullptr && found->is_empty) ++eighths;
      }
      return eighths;
    };
    const auto fewest = missing_on(*std::ranges::min_element(passing, {}, missing_on));
    std::erase_if(passing, [&](size_t i) { return missing_on(i) > fewest; });
  }
}

// Returns the rest of a sentence about the directory; empty if any node may create it. `holders` gets
// the nodes that have it, or are about to.
std::string SourceCheck::obstacle_to_create(const BindSource& source,
                                            std::set<NodeId>& holders) const {
  std::string obstacle;
  for (const Candidate& one : candidates_.all()) {
    if (!state::meets_constraints(task_.spec->placement.constraints, *one.node)) continue;
    const HostPath* const found = one.state == NodeState::kReady
                                      ? find_path(liveness_.paths_of(one.node->id), source.path)
                                      : nullptr;
    const std::string& hostname = one.node->description.hostname;
    if (found == nullptr && holders.empty()) {
      obstacle =
          "may be on " + hostname + ", which does not answer; bring that node back or remove it";
    } else if (found != nullptr && !is_vacant(*found)) {
      holders.insert(one.node->id);
      const Request request = request_for(draft_, task_);
      obstacle =
          "is on " + hostname + ", which " +
          why_ineligible(first_failure(request, one).value_or(Filter::kVolumes), request, one) +
          "; copy it";
    }
  }
  // A directory that a service writes to ties its task until a user releases it.
  if (!holders.empty() || (source.is_written && !task_.job_iteration)) return obstacle;
  for (const state::Ref<Task>& other : draft_.tasks()) {
    const bool has_run = !other->status.container.container_id.empty();
    if (!draft_.service(other->service_id) ||
        std::ranges::count(bind_sources(*other->spec), source.path, &BindSource::path) == 0 ||
        !(has_run || (state::holds_reservation(*other) && !other->created_paths->empty())))
      continue;
    if (is_created_again(*task_.spec, find_path(liveness_.paths_of(other->node_id), source.path)))
      continue;
    if (!has_run) holders.insert(other->node_id);
    obstacle = "was on " + state::hostname_of(draft_, other->node_id) +
               (liveness_.of(other->node_id) == NodeState::kReady
                    ? ", and is missing now; connect its disk"
                    : ", which does not answer; bring that node back");
  }
  return obstacle;
}

std::string SourceCheck::forbid_empty_copies(std::vector<size_t>& passing) const {
  for (const BindSource& source : creatable_) {
    std::set<NodeId> holders;
    const std::string obstacle =
        passing.empty() || has_shared_binds(*task_.spec) ? "" : obstacle_to_create(source, holders);
    if (obstacle.empty()) continue;
    std::erase_if(passing,
                  [&](size_t i) { return !holders.contains(candidates_.all()[i].node->id); });
    if (passing.empty())
      return "directory " + source.path + " " + obstacle +
             ", or create it with mkdir where the task is to run";
  }
  return {};
}

std::vector<std::string> SourceCheck::created_on(NodeId node) const {
  std::vector<std::string> paths;
  for (const BindSource& source : creatable_) {
    const HostPath* const found = find_path(liveness_.paths_of(node), source.path);
    if (found != nullptr && is_vacant(*found)) paths.push_back(source.path);
  }
  return paths;
}

}  // namespace es::placement
