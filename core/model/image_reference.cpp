#include "core/model/image_reference.h"

#include <algorithm>

#include "core/model/address.h"

namespace es {

namespace {

constexpr std::string_view kAlgorithm = "sha256:";
constexpr size_t kHexDigits = 64;
// The limits of Docker's grammar.
constexpr size_t kMaxNameBytes = 255;
constexpr size_t kMaxTagBytes = 128;

bool is_lower_or_digit(char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9'); }
bool is_word(char c) { return is_lower_or_digit(c) || (c >= 'A' && c <= 'Z') || c == '_'; }

// Lower-case letters and digits, with one '.', one or two '_', or any number of '-' between them.
bool is_path_component(std::string_view text) {
  if (text.empty() || !is_lower_or_digit(text.front()) || !is_lower_or_digit(text.back()))
    return false;
  const bool characters = std::all_of(text.begin(), text.end(), [](char c) {
    return is_lower_or_digit(c) || c == '.' || c == '_' || c == '-';
  });
  return characters && text.find("..") == text.npos && text.find("___") == text.npos &&
         text.find("._") == text.npos && text.find("_.") == text.npos &&
         text.find("-.") == text.npos && text.find(".-") == text.npos;
}

// A part of a host name: letters and digits, with '-' between them.
bool is_host_label(std::string_view text) {
  const auto is_alphanumeric = [](char c) { return is_word(c) && c != '_'; };
  return !text.empty() && is_alphanumeric(text.front()) && is_alphanumeric(text.back()) &&
         std::ranges::all_of(text, [&](char c) { return is_alphanumeric(c) || c == '-'; });
}

// Empty parts count, too.
bool all_parts(std::string_view text, char separator, bool (*is_valid)(std::string_view)) {
  for (size_t at; (at = text.find(separator)) != text.npos; text.remove_prefix(at + 1)) {
    if (!is_valid(text.substr(0, at))) return false;
  }
  return is_valid(text);
}

bool is_host(std::string_view text) {
  if (text.starts_with('[') && text.ends_with(']'))
    return is_numeric_ip(text.substr(1, text.size() - 2));
  return all_parts(text, '.', is_host_label);
}

// A host with or without a port.
bool is_domain(std::string_view text) {
  const size_t colon = text.ends_with(']') ? text.npos : text.rfind(':');
  if (colon == text.npos) return is_host(text);
  const std::string_view port = text.substr(colon + 1);
  return !port.empty() && port.find_first_not_of("0123456789") == port.npos &&
         is_host(text.substr(0, colon));
}

bool is_tag(std::string_view text) {
  if (text.empty() || text.size() > kMaxTagBytes || !is_word(text.front())) return false;
  return std::all_of(text.begin(), text.end(),
                     [](char c) { return is_word(c) || c == '.' || c == '-'; });
}

// True if the first component looks like a host. If it does not, the whole name is a path on Docker
// Hub.
bool names_host(std::string_view first) {
  return first.find('.') != first.npos || first.find(':') != first.npos || first == "localhost" ||
         std::any_of(first.begin(), first.end(), [](char c) { return c >= 'A' && c <= 'Z'; });
}

}  // namespace

bool is_digest(std::string_view text) {
  if (!text.starts_with(kAlgorithm) || text.size() != kAlgorithm.size() + kHexDigits) return false;
  return text.find_first_not_of("0123456789abcdef", kAlgorithm.size()) == text.npos;
}

std::optional<ImageReference> ImageReference::parse(std::string_view text) {
  ImageReference parts;
  std::string_view rest = text;
  if (const size_t at = rest.find('@'); at != rest.npos) {
    parts.digest = rest.substr(at + 1);
    if (!is_digest(parts.digest)) return std::nullopt;
    rest = rest.substr(0, at);
  }
  if (const size_t colon = rest.rfind(':');
      colon != rest.npos && rest.find('/', colon) == rest.npos) {
    parts.tag = rest.substr(colon + 1);
    if (!is_tag(parts.tag)) return std::nullopt;
    rest = rest.substr(0, colon);
  }
  parts.path = rest;
  if (const size_t slash = rest.find('/');
      slash != rest.npos && names_host(rest.substr(0, slash))) {
    parts.domain = rest.substr(0, slash);
    parts.path = rest.substr(slash + 1);
  }
  const bool is_valid = rest.size() <= kMaxNameBytes &&
                        all_parts(parts.path, '/', is_path_component) &&
                        (parts.domain.empty() || is_domain(parts.domain));
  return is_valid ? std::optional(parts) : std::nullopt;
}

}  // namespace es
