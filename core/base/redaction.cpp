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

std::string without_url_secrets(std::string_view text) {
  std::string out;
  for (size_t at = 0; (at = text.find("://")) != text.npos;) {
    out += text.substr(0, at + 3);
    text.remove_prefix(at + 3);
    std::string_view url = text.substr(0, text.find_first_of(" \n"));
    url = url.substr(0, url.find_last_not_of(".,:;)\"'`") + 1);
    text.remove_prefix(url.size());
    // If '@' comes after '/', the secret may be on either side.
    const size_t start = url.rfind('@') + 1;
    const size_t end = url.find_first_of("/?#");
    if (start <= end) out += url.substr(start, end - start);
  }
  return out.append(text);
}

}  // namespace es
