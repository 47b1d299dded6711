#pragma once
// Which addresses are in use. An address belongs to one object at a time. A task holds its
// addresses as long as its reservation: until its container has ended.

#include <cstdint>
#include <map>
#include <set>

#include "core/base/id.h"
#include "core/model/network.h"
#include "core/model/node.h"
#include "core/model/service.h"
#include "core/model/task.h"
#include "core/state/reservations.h"

namespace es::state {

// By network and address: how many objects have it. While a change is being applied, an address
// that moves has two owners for a moment. No count is 0, and no map is empty.
using Addresses = std::map<NetworkId, std::map<uint32_t, uint32_t>>;

// The tasks that hold an address in a shared network, by node. Nothing in it is empty.
using NetworkMembers = std::map<NetworkId, std::map<NodeId, std::set<TaskId>>>;

template <class Visit>
void each_address(const Node& node, Visit visit) {
  if (!node.network_address.network.empty()) visit(node.network_address);
}

template <class Visit>
void each_address(const Service& service, Visit visit) {
  for (const NetworkAddress& one : service.endpoint.vips) visit(one);
}

template <class Visit>
void each_address(const Task& task, Visit visit) {
  if (!holds_reservation(task)) return;
  for (const NetworkAddress& one : task.addresses) visit(one);
}

}  // namespace es::state
