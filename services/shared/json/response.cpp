#include "services/shared/json/response.h"

namespace es::json {

namespace {

constexpr std::string_view kWhiteSpace = " \t\r\n";

}  // namespace

// Returns how many bytes of `text` belong to the element; all if it does not end in `text`.
size_t ListReader::element_length(std::string_view text) {
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (in_string_) {
      if (is_escaped_)
        is_escaped_ = false;
      else if (c == '\\')
        is_escaped_ = true;
      else if (c == '"')
        in_string_ = false;
    } else if (c == '"') {
      in_string_ = true;
    } else if (c == '[' || c == '{') {
      ++depth_;
    } else if (depth_ > 0) {
      if (c == ']' || c == '}') --depth_;
    } else if (c == ',' || c == ']') {
      return i;
    }
  }
  return text.size();
}

Status ListReader::end_element(bool is_last) {
  const bool is_empty = element_.find_first_not_of(kWhiteSpace) == std::string::npos;
  if (is_last && is_empty && count_ == 0) return {};  // an array without elements
  ES_TRY(Json element, parse_response(element_));
  element_.clear();
  ++count_;
  return on_element_(element);
}

Status ListReader::feed(std::string_view bytes) {
  while (!bytes.empty()) {
    if (position_ == Position::kInside) {
      const size_t length = element_length(bytes);
      element_.append(bytes.substr(0, length));
      if (element_.size() > kMaxResponseBytes) return parse_response(element_).error();
      if (length == bytes.size()) return {};
      const bool is_last = bytes[length] == ']';
      if (is_last) position_ = Position::kAfter;
      ES_CHECK(end_element(is_last));
      bytes.remove_prefix(length + 1);
      continue;
    }
    const size_t next = bytes.find_first_not_of(kWhiteSpace);
    if (next == std::string_view::npos) return {};
    if (position_ == Position::kAfter || bytes[next] != '[')
      return corrupt("the daemon's response is not a list");
    position_ = Position::kInside;
    bytes.remove_prefix(next + 1);
  }
  return {};
}

Status ListReader::end() const {
  return position_ == Position::kAfter
             ? Status()
             : corrupt("the daemon's response ends in the middle of a list");
}

}  // namespace es::json
