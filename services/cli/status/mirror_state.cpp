#include "services/cli/status/mirror_state.h"

#include "core/model/volume_mirror.h"

namespace es::cli {

std::string MirrorState::text() const {
  if (node.empty()) return "none";
  return node + ", " +
         (!is_complete ? "incomplete"
          : age        ? age_text(*age) + " old"
                       : "age unknown");
}

MirrorState mirror_state(const Json& copy, const ReadingsOf& readings_of) {
  MirrorState newest;
  std::string error;
  for (const Json& mirror : value_at(copy, "/Mirrors")) {
    MirrorState state{text_at(mirror, "/Node"), flag_at(mirror, "/Complete"), {}, {}};
    for (const Json& one : value_at(readings_of(text_at(mirror, "/NodeID")), "/Mirrors")) {
      if (text_at(one, "/ID") == text_at(mirror, "/ID") &&
          !value_at(one, "/AgeNanoseconds").is_null())
        state.age = Duration{number_at(one, "/AgeNanoseconds")};
    }
    for (const Json& one : value_at(readings_of(text_at(copy, "/NodeID")), "/Mirrors")) {
      if (text_at(one, "/ID") == text_at(mirror, "/ID")) error = text_at(one, "/Error");
    }
    if (!newest.is_complete || (state.age && (!newest.age || *state.age < *newest.age)))
      newest = std::move(state);
  }
  newest.error = std::move(error);
  return newest;
}

}  // namespace es::cli
