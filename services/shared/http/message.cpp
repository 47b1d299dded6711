#include "services/shared/http/message.h"

#include <algorithm>
#include <array>

#include "core/base/ascii.h"
#include "core/base/json_writer.h"
#include "core/base/text.h"

namespace es::http {

namespace {

// "http://host/path" becomes "/path": the form that proxies use, which every server must accept
// (RFC 9112 §3.2.2).
std::string_view without_authority(std::string_view text) {
  constexpr std::string_view kScheme = "http://";
  if (!text.starts_with(kScheme)) return text;
  const size_t slash = text.find('/', kScheme.size());
  return slash == std::string_view::npos ? std::string_view("/") : text.substr(slash);
}

struct StatusLine {
  int status;
  std::string_view phrase;
};

constexpr std::array kStatusLines{StatusLine{101, "UPGRADED"},
                                  StatusLine{200, "OK"},
                                  StatusLine{401, "Unauthorized"},
                                  StatusLine{201, "Created"},
                                  StatusLine{202, "Accepted"},
                                  StatusLine{204, "No Content"},
                                  StatusLine{304, "Not Modified"},
                                  StatusLine{400, "Bad Request"},
                                  StatusLine{403, "Forbidden"},
                                  StatusLine{404, "Not Found"},
                                  StatusLine{405, "Method Not Allowed"},
                                  StatusLine{406, "Not Acceptable"},
                                  StatusLine{408, "Request Timeout"},
                                  StatusLine{409, "Conflict"},
                                  StatusLine{413, "Content Too Large"},
                                  StatusLine{417, "Expectation Failed"},
                                  StatusLine{429, "Too Many Requests"},
                                  StatusLine{431, "Request Header Fields Too Large"},
                                  StatusLine{500, "Internal Server Error"},
                                  StatusLine{501, "Not Implemented"},
                                  StatusLine{503, "Service Unavailable"},
                                  StatusLine{504, "Gateway Timeout"},
                                  StatusLine{505, "HTTP Version Not Supported"}};

}  // namespace

std::optional<std::string_view> find_header(const Headers& headers, std::string_view name) {
  for (const Header& header : headers) {
    if (equal_ignoring_case(header.name, name)) return header.value;
  }
  return std::nullopt;
}

size_t count_headers(const Headers& headers, std::string_view name) {
  return static_cast<size_t>(std::ranges::count_if(
      headers, [&](const Header& header) { return equal_ignoring_case(header.name, name); }));
}

std::string_view Target::parameter(std::string_view name) const {
  for (const auto& [key, value] : query) {
    if (key == name) return value;
  }
  return {};
}

bool Target::has(std::string_view name) const {
  return std::ranges::any_of(query, [&](const auto& one) { return one.first == name; });
}

bool Target::flag(std::string_view name) const {
  const std::string_view value = parameter(name);
  constexpr std::array<std::string_view, 5> kFalse{"", "0", "no", "false", "none"};
  return std::ranges::none_of(
      kFalse, [&](std::string_view one) { return equal_ignoring_case(one, value); });
}

Result<Target> parse_target(std::string_view text) {
  text = without_authority(text);
  if (!text.starts_with('/')) return invalid("the request target is not a path");
  text = text.substr(0, text.find('#'));
  const auto [path, query] = cut_at(text, '?');
  Target target;
  ES_TRY(target.path, percent_decode(path, false));
  for (const std::string_view pair : split_nonempty(query, '&')) {
    ES_TRY(std::string name, percent_decode(cut_at(pair, '=').first, true));
    ES_TRY(std::string value, percent_decode(cut_at(pair, '=').second, true));
    target.query.emplace_back(std::move(name), std::move(value));
  }
  return target;
}

std::string percent_encode(std::string_view text, bool keep_slash) {
  constexpr std::string_view kHex = "0123456789ABCDEF";
  constexpr std::string_view kUnreserved = "-._~";
  std::string out;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (is_alphanumeric(c) || kUnreserved.find(c) != std::string_view::npos ||
        (c == '/' && keep_slash))
      out.push_back(c);
    else
      out += {'%', kHex[byte >> 4], kHex[byte & 15]};
  }
  return out;
}

std::string_view reason_phrase(int status) {
  for (const StatusLine& one : kStatusLines) {
    if (one.status == status) return one.phrase;
  }
  return "Unknown";
}

Response error_response(int status, std::string_view message, Reason reason) {
  JsonWriter body;
  body.begin_object();
  body.member("message", message);
  if (reason != Reason::kNone) body.member("reason", to_string(reason));
  body.end_object();
  return {status, {{"Content-Type", "application/json"}}, body.bytes() + "\n"};
}

Result<std::string> percent_decode(std::string_view text, bool in_query) {
  std::string out;
  out.reserve(text.size());
  for (size_t i = 0; i < text.size(); ++i) {
    char c = text[i];
    if (c == '%') {
      const auto code = whole_number<uint8_t>(text.substr(i + 1, 2), 16);
      if (!code || i + 2 >= text.size())
        return invalid("the request's URL has an invalid %-escape");
      c = static_cast<char>(*code);
      i += 2;
    } else if (c == '+' && in_query) {
      c = ' ';
    }
    // Parameters may contain line breaks. Control characters in a path, and NUL bytes, are errors.
    const auto byte = static_cast<unsigned char>(c);
    if (c == '\0' || (!in_query && (byte < 0x20 || byte == 0x7f)))
      return invalid("the request's URL has a control character");
    out.push_back(c);
  }
  return out;
}

}  // namespace es::http
