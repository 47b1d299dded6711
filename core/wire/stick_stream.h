#pragma once
// The messages on the stream of a StickOffer (docs/internals/formats/bundle.md#from-a-worker).

#include <cstdint>
#include <optional>
#include <string>

#include "core/base/fields.h"

namespace es::wire {

// From the manager. It either asks for a part, or is the last message.
struct StickRequest {
  std::optional<uint32_t> part = {};  // its index in the manifest
  std::string error = {};             // why the run has failed
  bool should_retry = false;          // the manager is busy, or has been restarted meanwhile
  // These are set only for a bundle that is validly signed, for this site, and not outdated.
  std::string report = {};
  std::string text = {};
  std::string digest = {};  // changes only if the two have news

  static constexpr auto kFields = field_list(
      field(1, "Part", &StickRequest::part), field(2, "Error", &StickRequest::error),
      field(3, "Retry", &StickRequest::should_retry), field(4, "Report", &StickRequest::report),
      field(5, "Text", &StickRequest::text), field(6, "Digest", &StickRequest::digest));
};

}  // namespace es::wire
