#include "services/client/compose/dotenv.h"

#include <algorithm>

#include "core/base/ascii.h"
#include "core/base/text.h"
#include "core/base/utf8.h"

namespace es::client::compose {

namespace {

// Takes a value from the front of `text`, up to the end of its last line, and writes it as
// interpolate() expects it.
Status take_dotenv_value(std::string_view& text, std::string& out) {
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
    if (at >= text.size()) return invalid("a closing quote is missing");
    const std::string_view rest = trimmed(cut_at(text.substr(at + 1), '\n').first);
    if (!rest.empty() && !rest.starts_with('#'))
      return invalid(
          "text follows the closing quote; close each quote, and put \\ before one in a value");
  }
  text.remove_prefix(std::min(text.find('\n', at), text.size()));
  return {};
}

// Letters of other alphabets count, but not the spaces and quotes that come with pasted text.
bool is_variable_name(std::string_view name) {
  for (std::string_view rest = name; !rest.empty();) {
    const CodePoint one = first_code_point(rest);
    const bool is_letter =
        (one.value >= 0xc0 && one.value < 0x2000) || (one.value >= 0x3040 && one.value < 0xd800);
    if (!is_letter && !is_alphanumeric(rest[0]) &&
        std::string_view("_.-[]/").find(rest[0]) == rest.npos)
      return false;
    rest.remove_prefix(one.size);
  }
  return !name.empty();
}

}  // namespace

Status parse_dotenv(std::string_view text, const std::string& file, const Variables& outer,
                    Variables& parsed, std::vector<std::string>& warnings) {
  Variables visible = outer;
  visible.insert(parsed.begin(), parsed.end());
  Value value;
  value.file = std::make_shared<const std::string>(file);
  value.line = 1;
  // Bounds a file whose variables each repeat the one before.
  size_t bytes = 0;
  for (const char* counted = text.data(); !text.empty();) {
    value.line += static_cast<uint32_t>(std::count(counted, text.data(), '\n'));
    counted = text.data();
    const std::string_view line = text.substr(0, text.find('\n'));
    const bool is_blank = trimmed(line).empty() || trimmed(line).starts_with('#');
    const size_t separator = line.find_first_of("=:#");
    std::string_view name = trimmed(line.substr(0, separator));
    if (name.starts_with("export ")) name = trimmed(name.substr(7));
    const bool has_value = separator != line.npos && line[separator] != '#';
    const bool is_cut = !has_value && separator != line.npos && separator > 0 &&
                        !trimmed(line.substr(separator - 1, 1)).empty();
    if (!is_blank && (is_cut || !is_variable_name(name)))
      return value.make_error("must be NAME=VALUE, without white space or quotes in the name");
    if (!has_value) {
      if (const auto own = outer.find(name); own != outer.end()) parsed[own->first] = own->second;
      text.remove_prefix(std::min(line.size() + 1, text.size()));
      continue;
    }
    text.remove_prefix(separator + 1);
    value.text.clear();
    if (const Status taken = take_dotenv_value(text, value.text); !taken.ok())
      return value.make_error(taken.error().message);
    ES_CHECK(interpolate(value, visible, warnings));
    bytes += value.text.size();
    if (bytes > kMaxFileBytes) return value.make_error("the values have more than 1 MiB");
    parsed[std::string(name)] = value.text;
    if (!outer.contains(name)) visible[std::string(name)] = value.text;
  }
  return {};
}

}  // namespace es::client::compose
