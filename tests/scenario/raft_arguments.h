#pragma once
// Parses arguments that several raft commands share.

#include <limits>
#include <string>
#include <string_view>

#include "tests/scenario/line.h"
#include "tests/scenario/raft_world.h"

namespace es::scenario {

inline Error not_yet_supported(const std::string& what) {
  return {Errc::kUnsupported, "not yet supported: " + what};
}

inline Result<PeerId> take_node(Line& line) {
  ES_TRY(const std::string word, line.word("a node"));
  return parse_number(word);
}

// Reads an option that is a number into `out`. A missing option changes nothing.
template <class T>
Status take_number(Line& line, std::string_view key, T& out) {
  ES_TRY(const auto value, line.option(key));
  if (!value) return {};
  ES_TRY(const uint64_t number, parse_number(*value));
  if (number > static_cast<uint64_t>(std::numeric_limits<T>::max()))
    return invalid("'" + *value + "' is too large");
  out = static_cast<T>(number);
  return {};
}

// The content of a snapshot up to `index`.
inline std::string state_text(Index index) { return "state up to " + std::to_string(index); }

}  // namespace es::scenario
