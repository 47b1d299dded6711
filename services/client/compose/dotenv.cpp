#include "services/client/compose/dotenv.h"

#include <algorithm>

#include "core/base/text.h"

namespace es::client::compose {

namespace {

// Takes a value from the front of `text`, up to the end of its last line, and writes it as
// interpolate() expects it. Returns false if a closing quote is missing.
bool take_dotenv_value(std::string_view& text, std::string& out) {
  const size_t begin = std::min(text.find_first_not_of(" \t"), text.size());
  const char quote = begin < text.size() ? text[begin] : '\n';
  size_t at = begin + 1;
  if (quote != '"' && quote != '\'') {
    const std::string_view line = trimmed(cut_at(text, '\n').first);
    out = trimmed(line.substr(0, line.find(" #")));
    at = 0;
  } else {
    for (; at < text.size() && text[at] != quote; ++at) {
      const char next = text[at] == '\\' && at + 1 < text.size() ? text[at + 1] : '\0';
      const size_t escape = quote == '"' ? std::string_view("nrt\\$").find(next) : text.npos;
      const bool is_escaped = next == quote || escape != text.npos;
      if (is_escaped) ++at;
      const char c = escape != text.npos ? "\n\r\t\\$"[escape] : text[at];
      out.append(c == '$' && (is_escaped || quote == '\'') ? 2 : 1, c);
    }
    if (at >= text.size()) return false;
  }
  text.remove_prefix(std::min(text.find('\n', at), text.size()));
  return true;
}

}  // namespace

Status parse_dotenv(std::string_view text, const std::string& file, const Variables& outer,
                    Variables& parsed, std::vector<std::string>& warnings) {
  Variables visible = outer;
  visible.insert(parsed.begin(), parsed.end());
  Value value;
  value.file = std::make_shared<const std::string>(file);
  value.line = 1;
  if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);  // a byte order mark
  // Bounds a file whose variables each repeat the one before.
  size_t bytes = 0;
  for (const char* counted = text.data(); !text.empty();) {
    value.line += static_cast<uint32_t>(std::count(counted, text.data(), '\n'));
    counted = text.data();
    const std::string_view line = text.substr(0, text.find('\n'));
    const size_t separator = line.find_first_of("=:");
    std::string_view name = trimmed(line.substr(0, separator));
    if (name.starts_with("export ")) name = trimmed(name.substr(7));
    if (separator == line.npos || name.starts_with('#')) {
      if (const auto own = outer.find(name); own != outer.end()) parsed[own->first] = own->second;
      text.remove_prefix(std::min(line.size() + 1, text.size()));
      continue;
    }
    if (name.empty() || name.find_first_of(" \t") != name.npos)
      return value.make_error("must be NAME=VALUE, without white space in the name");
    text.remove_prefix(separator + 1);
    value.text.clear();
    if (!take_dotenv_value(text, value.text)) return value.make_error("a closing quote is missing");
    ES_CHECK(interpolate(value, visible, warnings));
    bytes += value.text.size();
    if (bytes > kMaxFileBytes) return value.make_error("the values have more than 1 MiB");
    parsed[std::string(name)] = value.text;
    if (!outer.contains(name)) visible[std::string(name)] = value.text;
  }
  return {};
}

}  // namespace es::client::compose
