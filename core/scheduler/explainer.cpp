#include "core/scheduler/explainer.h"

#include <algorithm>

#include "core/state/volume_bindings.h"

namespace es::scheduler {

using placement::Candidate, placement::DeviceConstraint, placement::FilterPipeline;
using placement::PendingReason, placement::Request;

std::string Explainer::fault_of(const Request& request, NodeId node) const {
  const auto index = candidates_.index_of(node);
  if (!index) return draft_.node(node) ? "runs no tasks" : "was removed";
  const Candidate& owner = candidates_.all()[*index];
  if (!owner.is_available()) return placement::why_unavailable(owner);
  const DeviceConstraint& wanted = request.devices;
  if (const DeviceMapping* absent = unreported_device(owner.node->devices, wanted.devices))
    return "does not have device " + absent->host;
  if (wanted.in_use.contains(node)) return wanted.in_use.at(node);
  FilterPipeline pipeline;
  pipeline.passes(request, owner);
  return "cannot run the task (" + pipeline.explanation() + ")";
}

// Returns the nodes that have the devices. One that is not ready may have lost them since its
// report, so it counts only if no other has them.
std::vector<NodeId> Explainer::nodes_with(const DeviceConstraint& wanted) const {
  if (wanted.binding) return {wanted.binding->node_id};
  std::vector<NodeId> ready;
  std::vector<NodeId> others;
  for (const Candidate& one : candidates_.all()) {
    if (wanted.is_present_on(*one.node))
      (one.state == NodeState::kReady ? ready : others).push_back(one.node->id);
  }
  return ready.empty() ? others : ready;
}

PendingReason Explainer::volume_reason(const Request& request) const {
  const VolumeCopy& copy = *request.volumes.copies.front();
  const auto index = candidates_.index_of(copy.node_id);
  const Candidate* const owner = index ? &candidates_.all()[*index] : nullptr;
  if (owner != nullptr && owner->state == NodeState::kReady) {
    if (!copy.replacement.empty())
      return {"volume " + copy.name +
              " is being restored; to cancel that, run `edgeswarm volume rm " + copy.replacement +
              "`"};
    if (copy.move)
      return {"volume " + copy.name + " is moving to " + state::hostname_of(draft_, copy.move->to)};
    if (!copy.promoted_from.empty())
      return {"the mirror of volume " + copy.name + " on " + copy.hostname + " is being promoted"};
  }
  // The remedy for a lack of room depends on all other tasks, so `status` finds it when it is asked.
  using placement::Filter;
  const bool lacks_room = owner != nullptr && first_failure(request, *owner) == Filter::kResources;
  const auto other =
      lacks_room ? first_failure(request, *owner, {Filter::kResources}) : std::nullopt;
  std::string fault =
      other ? why_ineligible(*other, request, *owner) : fault_of(request, copy.node_id);
  if (lacks_room && !other)
    return {copy.title() + " is on " + state::hostname_of(draft_, copy) + ", which " + fault};
  const DeviceConstraint& wanted = request.devices;
  const std::vector<NodeId> nodes =
      wanted.devices.empty() ? std::vector<NodeId>() : nodes_with(wanted);
  if (!nodes.empty() && std::ranges::count(nodes, copy.node_id) == 0)
    fault +=
        "; the task has its " + wanted.text() + " on " + state::hostname_of(draft_, nodes.front());
  return placement::stranded_reason(draft_, copy, owner, fault);
}

std::string Explainer::device_reason(const Request& request, const std::string& filtered) const {
  const DeviceConstraint& wanted = request.devices;
  const std::vector<NodeId> nodes = nodes_with(wanted);
  if (nodes.empty()) return "no suitable node (no node has " + wanted.text() + ")";
  if (nodes.size() > 1) return "no suitable node (" + filtered + ") for " + wanted.text();
  const std::string where =
      state::hostname_of(draft_, nodes.front()) + ", which " + fault_of(request, nodes.front());
  if (!wanted.binding) return "no suitable node (" + wanted.text() + " only on " + where + ")";
  return "device " + wanted.binding->device + " binds the task to " + where +
         "; to use that of another node, change the service's placement constraints";
}

}  // namespace es::scheduler
