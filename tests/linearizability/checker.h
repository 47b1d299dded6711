#pragma once
// The linearizability checker: searches for an order of all operations in which every response is
// right, and in which each operation takes effect at one instant between its invocation and its
// completion (Herlihy and Wing, "Linearizability", TOPLAS 1990).
//
// Objects are independent, so each one is checked alone. The search is Wing and Gong's with the
// memoisation of Lowe ("Testing for linearizability", CCPE 2017): it does not try again a set of
// operations that led to the same state before.
//
// An operation with an unknown outcome may take effect at any time after its invocation, or never.

#include <cstdint>
#include <string>
#include <vector>

#include "tests/linearizability/history.h"

namespace es::linearizability {

enum class Finding : uint8_t {
  kLinearizable,
  kViolated,
  kUndecided,  // the search reached max_states; do not count this as a success
};

struct Options {
  uint64_t max_states = 2'000'000;  // for each object; bounds time and memory
};

struct Verdict {
  Finding finding = Finding::kLinearizable;
  Token object = 0;  // the first object that has no valid order
  std::string text;  // a counter-example; empty if the history is linearizable
  uint64_t objects = 0;
  uint64_t operations = 0;
  uint64_t states = 0;  // that the search visited

  bool is_linearizable() const { return finding == Finding::kLinearizable; }
};

// Decides whether the history is linearizable. Reports a violation before an undecided object.
Verdict check(const History& history, const Options& options = {});

}  // namespace es::linearizability
