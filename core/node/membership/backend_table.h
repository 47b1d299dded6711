#pragma once
// BackendTable: the tasks that this node's balancers and names may send traffic to, and the services
// that have published ports. It tells PathMonitor which paths matter.

#include <algorithm>
#include <map>
#include <set>

#include "core/wire/network.h"

namespace es::node {

class BackendTable {
 public:
  struct Backend {
    NodeId node;
    ServiceId service;
    bool is_fallback = false;
  };

  void put(const wire::Endpoint& task) {
    if (task.may_get_traffic())
      backends_[task.id] = {task.node, task.service, task.is_fallback};
    else
      backends_.erase(task.id);
  }
  void put(const wire::ServiceEntry& service) {
    if (service.ports.empty())
      publishing_.erase(service.id);
    else
      publishing_.insert(service.id);
  }
  void remove(wire::NetworkStateId id) {
    publishing_.erase(ServiceId{id.bits});
    backends_.erase(TaskId{id.bits});
  }

  const std::map<TaskId, Backend>& all() const { return backends_; }
  bool is_published(ServiceId service) const { return publishing_.contains(service); }
  bool has_published_ports() const { return !publishing_.empty(); }
  bool has_fallback(NodeId node) const {
    return std::ranges::any_of(backends_, [&](const auto& one) {
      return one.second.is_fallback && one.second.node == node;
    });
  }

 private:
  std::map<TaskId, Backend> backends_;
  std::set<ServiceId> publishing_;  // they have ports on all nodes
};

}  // namespace es::node
