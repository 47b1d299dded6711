#pragma once
// The resources that a node offers, and how much of them is reserved. The reservations on a node
// never exceed what it offers (CONTRIBUTING.md#principles).

#include "core/model/cluster.h"
#include "core/model/node.h"
#include "core/model/task.h"

namespace es::state {

// True if the task holds its reservation: a node was chosen or confirmed for it, and the task is
// not known to have ended. A task that must stop holds its reservation until it has stopped.
bool holds_reservation(const Task& task);

// The resources that tasks may reserve on the node. Without the memory controller, a node cannot
// guarantee memory, so it offers none.
Resources allocatable(const Node& node);

// False for a node that offers no CPU at all: a manager that runs no tasks. The scheduler never
// chooses it, and never counts it among the nodes that did not fit.
bool runs_tasks(const Node& node);

// Returns the memory that a task counts as when nodes are ranked: its reservation; without one, its
// limit, but at most 512 MiB; without either, 128 MiB. It never keeps a task from a node.
int64_t expected_memory_bytes(const TaskSpec& spec);
// The same, but without a reservation, the recorded peak of the task's service comes first.
// `cluster` may be null.
int64_t expected_memory_bytes(const Task& task, const Cluster* cluster);
// Returns `bytes` in millionths of the memory that the node offers. It may be more than the whole.
int64_t memory_share(const Node& node, int64_t bytes);

// Returns true if the task reserves any processor time, memory or generic resource.
inline bool reserves_resources(const TaskSpec& spec) {
  return spec.resources.reservations != Resources();
}

void add(Resources& sum, const Resources& part);
void subtract(Resources& sum, const Resources& part);
// True if `wanted` fits into offer - taken, in every part.
bool fits(const Resources& offer, const Resources& taken, const Resources& wanted);

}  // namespace es::state
