#include "core/alerting/cluster_events.h"

#include "core/model/manager_policy.h"

namespace es::alerting {

std::optional<wire::ProblemRecord> event_of(const state::Event& change,
                                            const std::function<NodeState(NodeId)>& liveness,
                                            const std::function<bool(NodeId)>& has_disk_error) {
  using wire::ProblemRecord;
  constexpr auto kEvent = wire::RecordLevel::kEvent;
  if (const auto* copy = std::get_if<state::Altered<VolumeCopy>>(&change)) {
    if (copy->removed() || !copy->after->failed_over ||
        (copy->before && copy->before->failed_over == copy->after->failed_over))
      return std::nullopt;
    const PastFailover& past = *copy->after->failed_over;
    return ProblemRecord{0,
                         kEvent,
                         "failover",
                         "volume",
                         copy->after->name,
                         "it has failed over from " + past.hostname +
                             " to its mirror, and may lack the writes of up to " +
                             age_text(past.lost_span + seconds(1)),
                         "edgeswarm volume inspect " + copy->after->name};
  }
  if (const auto* node = std::get_if<state::Altered<Node>>(&change)) {
    if (node->before && node->after && node->after->is_succeeded && !node->before->is_succeeded)
      return ProblemRecord{
          0,
          kEvent,
          "node-succeeded",
          "node",
          node->before->description.hostname,
          "a spare has taken its place; the old card is now " + node->after->description.hostname,
          "edgeswarm node ls"};
    // Only ManagerReconciler gives the label together with the role.
    if (node->created() || node->removed() || node->before->spec.role != NodeRole::kManager ||
        node->after->spec.role == NodeRole::kManager ||
        !node->after->spec.labels.contains(kManagerCandidateLabel))
      return std::nullopt;
    const bool is_down = liveness(node->after->id) == NodeState::kDown;
    if (!is_down && !has_disk_error(node->after->id)) return std::nullopt;
    return ProblemRecord{0,
                         kEvent,
                         "manager-replaced",
                         "node",
                         node->after->description.hostname,
                         std::string(is_down ? "it was down" : "its disk accepted no writes") +
                             " for too long, so another node has replaced it as a manager",
                         "edgeswarm node ls"};
  }
  const auto* service = std::get_if<state::Altered<Service>>(&change);
  if (service == nullptr || service->created() || service->removed() ||
      !is_in_state(*service->before, UpdateState::kUpdating) ||
      !is_in_state(*service->after, UpdateState::kRollbackStarted))
    return std::nullopt;
  const std::string& name = service->after->spec.name;
  return ProblemRecord{0,
                       kEvent,
                       "update-rolled-back",
                       "service",
                       name,
                       service->after->update_status->message,
                       "edgeswarm service ps --no-trunc " + name};
}

}  // namespace es::alerting
