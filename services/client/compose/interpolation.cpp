#include "services/client/compose/interpolation.h"

#include <algorithm>
#include <set>

#include "core/base/ascii.h"
#include "core/base/utf8.h"

namespace es::client::compose {

namespace {

// Bounds the recursion for nested defaults, ${A:-${B:-…}}.
constexpr int kMaxDefaultsDepth = 8;
// Bounds the memory for a file that repeats a large variable: eight times kMaxFileBytes. The error
// message names this limit.
constexpr size_t kMaxInsertedBytes = 8 << 20;

std::string_view take_name(std::string_view& text) {
  const auto end =
      std::ranges::find_if(text, [](char c) { return !is_alphanumeric(c) && c != '_'; });
  const std::string_view name(text.begin(), text.empty() || text[0] <= '9' ? text.begin() : end);
  text.remove_prefix(name.size());
  return name;
}

// Pre: the text begins with a brace.
size_t closing_brace(std::string_view text) {
  for (size_t at = 0, open = 0; at < text.size(); ++at) {
    if (text[at] == '{') ++open;
    if (text[at] == '}' && --open == 0) return at;
  }
  return text.npos;
}

struct Interpolator {
  const Variables& variables;
  std::vector<std::string>& warnings;
  std::set<std::string> unset = {};
  size_t inserted_bytes = 0;

  Status walk(Value& value) {
    for (Value& child : value.children) ES_CHECK(walk(child));
    // The result is a string, which differs from a number only for the mode of a file.
    if (value.key == "mode" && value.text.find('$') != value.text.npos) value.is_quoted = true;
    return expand(std::exchange(value.text, {}), value, 0);
  }

  // Appends to the text of `value`.
  Status expand(std::string_view text, Value& value, int depth) {
    for (size_t at = text.find('$'); at != text.npos; at = text.find('$')) {
      value.text += text.substr(0, at);
      text.remove_prefix(at + 1);
      const size_t end = text.starts_with('{') ? closing_brace(text) : text.npos;
      if (text.starts_with('$')) {
        value.text += '$';
        text.remove_prefix(1);
      } else if (end != text.npos) {
        ES_CHECK(insert(text.substr(1, end - 1), value, depth));
        text.remove_prefix(end + 1);
      } else if (const std::string_view name = take_name(text);
                 !name.empty() || text.starts_with('{')) {
        ES_CHECK(insert(name, value, depth));
      } else {
        value.text += '$';  // as in "$(date)" and "^a$"
      }
    }
    value.text += text;
    return {};
  }

  Status insert(std::string_view rest, Value& value, int depth) {
    const std::string name(take_name(rest));
    const bool has_colon = rest.starts_with(':') && rest.size() > 1;
    if (has_colon) rest.remove_prefix(1);
    const char operation = rest.empty() ? '=' : rest[0];
    if (name.empty() || depth == kMaxDefaultsDepth ||
        (!rest.empty() && operation != '-' && operation != '?' && operation != '+'))
      return value.make_error(
          "invalid use of $; "
          "write ${NAME} or ${NAME:-default} for a variable, and $$ for a dollar sign");
    const auto found = variables.find(name);
    const bool is_set = found != variables.end() && !(has_colon && found->second.empty());
    if (operation == (is_set ? '+' : '-')) {
      std::string_view inner = rest.substr(1).starts_with('$') ? rest.substr(2) : "";
      if (rest.find("${") != rest.npos || variables.contains(take_name(inner)))  // "$HOME/data"
        return expand(rest.substr(1), value, depth + 1);
      // Docker's client keeps such a default literally. It is often a password hash: "$2y$05$…".
      value.text += rest.substr(1);
      return {};
    }
    if (is_set) {
      value.text += found->second;
      if (!found->second.empty() && name != "COMPOSE_PROJECT_NAME") value.has_variable = true;
      inserted_bytes += found->second.size();
      return inserted_bytes <= kMaxInsertedBytes
                 ? Status()
                 : value.make_error("variables add more than 8 MiB to the file");
    }
    if (operation == '?')
      return value.make_error("the variable " + shortened(name) + " must be set" +
                              (rest.size() > 1 ? ": " : "") + shortened(rest.substr(1)));
    if (operation == '=' && unset.insert(name).second)
      warnings.push_back(
          value.diagnostic("the variable " + shortened(name) + " is not set, so it is empty"));
    return {};
  }
};

}  // namespace

Status interpolate(Value& document, const Variables& variables,
                   std::vector<std::string>& warnings) {
  return Interpolator{variables, warnings}.walk(document);
}

}  // namespace es::client::compose
