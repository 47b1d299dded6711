#pragma once
// Maximum sizes of objects and tables. Check them when you write an object, so that every action
// fits into a change, and every snapshot can be restored.

#include <cstddef>

#include "core/state/draft.h"

namespace es::state {

// For one encoded object. Below kMaxChangeBytes, to leave room for the rest of a change.
constexpr size_t kMaxObjectBytes = 1'400'000;

// For a snapshot of the tables. Data from users, such as services and labels, must not exceed it.
// Every manager holds the tables and their snapshot in memory, so it must be a small part of a
// board's memory.
constexpr size_t kMaxStateBytes = 32u << 20;
// Additional room for commands that help a full cluster: scaling and rollbacks, which keep the
// previous specification. Data that results from commands, such as tasks and their history, may
// grow up to node::kMaxSnapshotBytes, so the sum of both limits must stay well below that.
constexpr size_t kReservedStateBytes = 16u << 20;

// For the number of objects of one kind. Not above wire::kMaxElements, so that a list of all of
// them can be decoded.
constexpr size_t kMaxRows = 65'536;

// True if one more object of this kind would exceed kMaxRows.
template <class T>
bool is_full(const Draft& draft) {
  return draft.count<T>() >= kMaxRows;
}

}  // namespace es::state
