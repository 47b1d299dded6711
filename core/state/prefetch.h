#pragma once
// Prefetch: in a stop-first update to another pinned image, the old task of a slot keeps running
// until the new one has its image. So a transfer that is slow or fails does not stop the service.
// The tables alone show a prefetch, so a new leader continues it. In the update of a release,
// each new task is a prefetch, so that the old one does not stop for one that finds no node.

#include <vector>

#include "core/state/draft.h"

namespace es::state {

struct Prefetch {
  Ref<Task> old;        // should run
  Ref<Task> successor;  // should be ready, and must not start before `old` is shut down
};

// True if the order of the service's current update or rollback is start-first. Services that share a
// network stop first: a guest has one owner, and two of its tasks would need the same ports.
bool starts_first(const Draft& draft, const Service& service);

// True if the two tasks are a prefetch. Pre: they have one slot, and not starts_first().
bool is_prefetch(const Service& service, const Task& old, const Task& successor);

std::vector<Prefetch> prefetches_of(const Draft& draft, const Service& service);

}  // namespace es::state
