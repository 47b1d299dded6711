#pragma once
// Trace: one readable line for each event. Only made on request.

#include <cstddef>
#include <deque>
#include <string>
#include <string_view>

#include "core/base/time.h"
#include "core/node/effect.h"
#include "core/node/event.h"

namespace es::sim {

class Trace {
 public:
  // Keeps only the last `keep` lines.
  explicit Trace(size_t keep) : keep_(keep) {}

  void add(Instant at, std::string_view who, std::string_view what);
  const std::deque<std::string>& lines() const { return lines_; }

 private:
  size_t keep_;
  std::deque<std::string> lines_;
};

// Each returns the type of the event or effect, and its most important details.
std::string describe(const node::EventBody& event);
std::string describe(const node::Effect& effect);

}  // namespace es::sim
