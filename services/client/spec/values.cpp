#include "services/client/spec/values.h"

#include <algorithm>
#include <cstdlib>

#include "core/model/image_reference.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/text_file.h"
#include "services/shared/images/reference.h"
#include "services/shared/json/json.h"
#include "services/shared/json/lenient.h"
#include "services/shared/json/time_text.h"

namespace es::client {

namespace {

// Guards against reading the wrong file into memory.
constexpr size_t kMaxEnvFileBytes = 1 << 20;

bool is_space(char c) { return c == ' ' || c == '\t' || c == '\n' || c == '\r'; }

char unescaped(char c, bool is_compose) {
  if (!is_compose) return c;
  return c == 'n' ? '\n' : c == 't' ? '\t' : c;
}

}  // namespace

Result<bool> parse_bool(std::string_view text) {
  for (const std::string_view one : {"1", "t", "T", "true", "TRUE", "True"}) {
    if (text == one) return true;
  }
  for (const std::string_view one : {"0", "f", "F", "false", "FALSE", "False"}) {
    if (text == one) return false;
  }
  return invalid("must be true or false");
}

Result<std::vector<std::string>> split_words_as(std::string_view line, bool is_compose) {
  std::vector<std::string> words;
  bool in_word = false;
  char quote = 0;
  for (size_t i = 0; i < line.size(); ++i) {
    const char c = line[i];
    if (quote == 0 && is_space(c)) {
      in_word = false;
      continue;
    }
    if (!in_word) words.emplace_back();
    in_word = true;
    if (quote == 0 && (c == '\'' || c == '"'))
      quote = c;
    else if (c == quote)
      quote = 0;
    else if (c == '\\' && quote != '\'' && i + 1 < line.size())
      words.back().push_back(unescaped(line[++i], is_compose));
    else
      words.back().push_back(c);
  }
  if (quote != 0) return invalid("unclosed quote");
  return words;
}

Result<std::vector<std::string>> split_words(std::string_view line) {
  return split_words_as(line, false);
}

Result<std::vector<std::string>> split_csv(std::string_view line) {
  std::vector<std::string> fields(1);
  bool is_quoted = false;
  for (size_t i = 0; i < line.size(); ++i) {
    const char c = line[i];
    if (is_quoted && c == '"' && i + 1 < line.size() && line[i + 1] == '"')
      fields.back().push_back(line[++i]);
    else if (c == '"')
      is_quoted = !is_quoted;
    else if (c == ',' && !is_quoted)
      fields.emplace_back();
    else
      fields.back().push_back(c);
  }
  if (is_quoted) return invalid("unclosed quote");
  return fields;
}

std::map<std::string, std::string> key_values(const std::vector<std::string>& texts) {
  std::map<std::string, std::string> values;
  for (const std::string& text : texts) {
    const KeyValue pair = split_key_value(text);
    values[pair.key] = pair.value;
  }
  return values;
}

Result<uint32_t> parse_mode(const KeyValue& field) {
  if (const auto mode = whole_number<uint32_t>(field.value, 8); mode && *mode <= 07777)
    return *mode;
  return invalid(field.key + " must be an octal number, for example 0750");
}

std::string resolve_env(const std::string& text) {
  const char* const value =
      text.find('=') == std::string::npos ? std::getenv(text.c_str()) : nullptr;
  return value == nullptr ? text : text + "=" + value;
}

Result<std::vector<std::string>> read_env_file(const std::string& path) {
  ES_TRY(const std::string text, os::read_text_file(path, kMaxEnvFileBytes));
  std::vector<std::string> variables;
  size_t number = 0;
  for (const std::string_view whole : os::text_lines(text)) {
    ++number;
    std::string line(whole);
    line.erase(0, std::min(line.find_first_not_of(" \t"), line.size()));
    if (line.empty() || line.starts_with('#')) continue;
    const std::string where = path + ":" + std::to_string(number) + ": ";
    const std::string key = split_key_value(line).key;
    if (key.empty()) return invalid(where + "missing variable name before '='");
    if (std::ranges::any_of(key, is_space))
      return invalid(where + "must be NAME=VALUE, without white space in the name");
    variables.push_back(resolve_env(line));
  }
  return variables;
}

Result<std::string> read_input(const std::string& path, size_t max_bytes) {
  return path == "-" ? os::read_rest(STDIN_FILENO, "standard input", max_bytes)
                     : os::read_small_file(path, max_bytes);
}

Result<std::string> read_text_input(const std::string& path, size_t max_bytes) {
  const std::string name = path == "-" ? "standard input" : path;
  ES_TRY(const std::string bytes, read_input(path, max_bytes + 1));
  if (bytes.size() > max_bytes)
    return invalid(name + " has more than " + std::to_string(max_bytes) + " bytes");
  return os::plain_text(bytes, name);
}

void set_variables(json::Json& list, const std::vector<std::string>& variables) {
  std::map<std::string, size_t> positions;
  for (size_t i = 0; i < list.size(); ++i)
    positions.emplace(split_key_value(json::text_of(list[i])).key, i);
  for (const std::string& one : variables)
    list[positions.emplace(split_key_value(one).key, list.size()).first->second] = one;
}

Result<std::string> time_parameter(const std::string& text, WallTime now) {
  if (text.empty()) return text;
  if (const auto ago = parse_duration(text); ago.ok() && text != "0") {
    const int64_t ns = std::max<int64_t>((now.ns - ago->ns), 0);
    const std::string fraction = std::to_string(1'000'000'000 + ns % 1'000'000'000).substr(1);
    return std::to_string(ns / 1'000'000'000) + "." + fraction;
  }
  if (json::parse_timestamp(text).ok()) return text;
  return invalid("must be a time such as 2026-11-20T13:00:00Z, or a duration such as 42m");
}

ImageName split_image_name(const std::string& text) {
  const size_t slash = text.rfind('/');
  const size_t colon = text.find(':', slash == std::string::npos ? 0 : slash);
  if (colon == std::string::npos) return {text, ""};
  return {text.substr(0, colon), text.substr(colon + 1)};
}

Result<std::string> parse_image(const std::string& text) {
  if (!ImageReference::parse(text))
    return invalid(
        "invalid reference format: must be NAME, NAME:TAG or NAME@DIGEST, with NAME in lower case");
  return images::familiar_reference(text);
}

Result<int64_t> parse_nanoseconds(std::string_view text) {
  ES_TRY(const Duration duration, parse_duration(text));
  return duration.ns;
}

std::function<Result<std::string>(const std::string&)> one_of(std::vector<std::string> words) {
  return [words = std::move(words)](const std::string& text) -> Result<std::string> {
    if (std::ranges::count(words, text) > 0) return text;
    return invalid("must be " + joined_with({words.begin(), words.end() - 1}, ", ") + " or " +
                   words.back());
  };
}

}  // namespace es::client
