#pragma once
// Parses responses of the edgeswarm daemon: one object, or a list of any length. Only one element
// of a list is in memory at a time.

#include <functional>

#include "services/shared/json/json.h"

namespace es::json {

// Limit for one object. Must exceed kMaxTextBytes, the limit for requests: a service has two
// specifications of up to 512 KiB, and JSON may need six bytes to write one.
constexpr size_t kMaxResponseBytes = 8 << 20;

// Parses exactly one JSON value of up to kMaxResponseBytes. Errors: kInvalid, kLimit.
Result<Json> parse_response(std::string_view text);

class ListReader {
 public:
  using OnElement = std::function<Status(Json& element)>;
  explicit ListReader(OnElement on_element) : on_element_(std::move(on_element)) {}

  // Parses the next bytes of a JSON array, in chunks of any size, and passes each complete element
  // to Take. Errors: those of parse_response() for an element; kCorrupt if the text is not an
  // array; those of Take.
  Status feed(std::string_view bytes);
  // Errors: kCorrupt if the array has not ended.
  Status end() const;

 private:
  enum class Position { kBefore, kInside, kAfter };

  size_t element_length(std::string_view text);
  Status end_element(bool is_last);

  OnElement on_element_;
  Position position_ = Position::kBefore;
  std::string element_;  // the part received so far
  size_t count_ = 0;     // elements before it
  size_t depth_ = 0;     // open brackets inside it
  bool in_string_ = false;
  bool is_escaped_ = false;  // the next character
};

}  // namespace es::json
