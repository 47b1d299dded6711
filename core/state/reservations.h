#pragma once
// The resources that a node offers, and how much of them is reserved. The reservations on a node
// never exceed what it offers (docs/principles.md).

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

void add(Resources& sum, const Resources& part);
void subtract(Resources& sum, const Resources& part);
// True if `wanted` fits into offer - taken, in every part.
bool fits(const Resources& offer, const Resources& taken, const Resources& wanted);

}  // namespace es::state
