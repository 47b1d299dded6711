#include "core/base/redaction.h"

namespace es {

namespace {

constexpr std::string_view kOpeningMark = "«";
constexpr std::string_view kClosingMark = "»";

}  // namespace

std::string redactable(std::string_view text) {
  std::string marked(text);
  for (const std::string_view mark : {kOpeningMark, kClosingMark}) {
    for (size_t at = 0; (at = marked.find(mark, at)) != marked.npos;)
      marked.replace(at, mark.size(), 1, '"');
  }
  return std::string(kOpeningMark).append(marked).append(kClosingMark);
}

std::string redacted(std::string_view message) {
  std::string out;
  for (size_t start = 0; (start = message.find(kOpeningMark)) != message.npos;) {
    out.append(message.substr(0, start)).append(redactable("redacted"));
    const size_t end = message.find(kClosingMark, start);
    if (end == message.npos) return out;
    message.remove_prefix(end + kClosingMark.size());
  }
  return out.append(message);
}

}  // namespace es
