#pragma once
// Which sources a run asks, and which of their bundles are acceptable.

#include <vector>

#include "core/updater/situation.h"

namespace es::updater {

// What the sources have. Each error is the first of its kind.
struct Survey {
  std::vector<const Source*> offers;  // those with an acceptable bundle, the newest first
  Status outage;                      // set only if no server that is in use has answered
  Status refusal;
  Status lost_update;  // a refusal that another source with the last bundle must not hide
  bool has_all_servers =
      true;  // each that matters was asked, and has sent the header of some bundle
};

// Returns null if the run has asked all that it should.
const Source* next_source_to_ask(const Situation& now);

// Leaves out the sources that the run has abandoned.
Survey survey(const Situation& now);

// Returns true if the run has something to do with this bundle.
bool is_due(const Situation& now, const Bundle& bundle);

}  // namespace es::updater
