#pragma once
// The state of a volume's mirror, from what the tables know and what its two nodes have answered.

#include <functional>
#include <optional>
#include <string>

#include "core/base/time.h"
#include "services/cli/client/document.h"

namespace es::cli {

struct MirrorState {
  std::string node;  // of the newest mirror; empty: no node has one
  bool is_complete = false;
  std::optional<Duration> age;  // not set if its node has not answered, or does not know
  std::string error;            // of the last pass

  // "pi-2, 42s old"
  std::string text() const;
};

// Returns the readings of the node with this ID; null if it has not answered.
using ReadingsOf = std::function<const Json&(const std::string& node)>;

// `copy`: see api::volume_copy_document().
MirrorState mirror_state(const Json& copy, const ReadingsOf& readings_of);

}  // namespace es::cli
