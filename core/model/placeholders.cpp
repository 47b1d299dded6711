#include "core/model/placeholders.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "core/base/utf8.h"

namespace es {

namespace {

constexpr std::string_view kOpen = "{{";
constexpr std::string_view kClose = "}}";
constexpr std::string_view kBlanks = " \t\r\n";
constexpr std::string_view kLabels = ".Service.Labels";

struct Value {
  std::string_view name;
  std::string PlaceholderValues::* member;
};
constexpr std::array kValues{
    Value{".Service.ID", &PlaceholderValues::service_id},
    Value{".Service.Name", &PlaceholderValues::service_name},
    Value{".Node.ID", &PlaceholderValues::node_id},
    Value{".Node.Hostname", &PlaceholderValues::node_hostname},
    Value{".Node.Platform.Architecture", &PlaceholderValues::node_architecture},
    Value{".Node.Platform.OS", &PlaceholderValues::node_os},
    Value{".Task.ID", &PlaceholderValues::task_id},
    Value{".Task.Name", &PlaceholderValues::task_name},
    Value{".Task.Slot", &PlaceholderValues::task_slot},
};

bool is_name(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
         c == '.';
}

// As Go prints a map.
std::string text_of(const Labels& labels) {
  std::string text;
  for (const auto& [key, value] : labels) text += (text.empty() ? "" : " ") + key + ":" + value;
  return "map[" + text + "]";
}

// Replaces the placeholders in one setting, or with `call`, in one file. Errors: kInvalid.
class Replacement {
 public:
  Replacement(std::string_view text, const PlaceholderValues& values, size_t room_bytes,
              const TemplateFunction* call = nullptr)
      : rest_(text), values_(values), room_bytes_(room_bytes), call_(call) {}

  Result<std::string> run();

 private:
  Status begin(std::string_view& before);
  Result<bool> end();
  Result<std::string> expression(int depth);
  Result<std::string> operand(int depth);
  Result<std::string> quoted();
  Result<std::string> field();
  Result<std::string> label(int depth);
  Result<std::string> joined(int depth);
  Status append(std::string& out, std::string_view text) const;

  std::string_view take_name();
  void skip_blanks() {
    rest_.remove_prefix(std::min(rest_.find_first_not_of(kBlanks), rest_.size()));
  }
  bool take(std::string_view word) {
    if (!rest_.starts_with(word)) return false;
    rest_.remove_prefix(word.size());
    return true;
  }
  std::string shown() const;
  Error unknown() const;

  std::string_view rest_;         // the text that is not read yet
  std::string_view placeholder_;  // the text from the start of the current placeholder
  const PlaceholderValues& values_;
  size_t room_bytes_;
  const TemplateFunction* call_;
};

Result<std::string> Replacement::run() {
  std::string out;
  bool trims = false;  // the last placeholder removes the white space after it
  while (true) {
    std::string_view before = rest_.substr(0, rest_.find(kOpen));
    rest_.remove_prefix(before.size());
    if (trims) before.remove_prefix(std::min(before.find_first_not_of(kBlanks), before.size()));
    const bool is_last = rest_.empty();
    if (!is_last) ES_CHECK(begin(before));
    ES_CHECK(append(out, before));
    if (is_last) return out;
    ES_TRY(const std::string value, expression(0));
    ES_TRY(trims, end());
    ES_CHECK(append(out, value));
  }
}

// Reads "{{" or "{{- ", which removes the white space at the end of `before`.
Status Replacement::begin(std::string_view& before) {
  placeholder_ = rest_;
  if (rest_.find(kClose) == std::string_view::npos) return invalid(shown() + " has no }}");
  rest_.remove_prefix(kOpen.size());
  const bool trims = rest_[0] == '-' && kBlanks.find(rest_[1]) != std::string_view::npos;
  if (!trims) return {};
  rest_.remove_prefix(1);
  before = before.substr(0, before.find_last_not_of(kBlanks) + 1);
  return {};
}

// Reads "}}" or " -}}". Returns true for " -}}", which removes the white space after it.
Result<bool> Replacement::end() {
  const size_t size = rest_.size();
  skip_blanks();
  const bool trims = rest_.size() < size && take("-");
  if (!take(kClose)) return unknown();
  return trims;
}

Result<std::string> Replacement::expression(int depth) {
  skip_blanks();
  const std::string_view from = rest_;
  const std::string_view name = take_name();
  if (name == "index") return label(depth);
  if (name == "join") return joined(depth);
  if (call_ != nullptr && (name == "secret" || name == "config" || name == "env")) {
    ES_TRY(const std::string argument, operand(depth));
    return (*call_)(name, argument);
  }
  rest_ = from;
  return operand(depth);
}

Result<std::string> Replacement::operand(int depth) {
  skip_blanks();
  if (rest_.starts_with('"') || rest_.starts_with('`')) return quoted();
  if (!take("(")) return field();
  if (depth == kMaxPlaceholderDepth) {
    return invalid(shown() + " has more than " + std::to_string(kMaxPlaceholderDepth) +
                   " parentheses inside each other");
  }
  ES_TRY(std::string value, expression(depth + 1));
  skip_blanks();
  if (!take(")")) return unknown();
  return value;
}

Result<std::string> Replacement::quoted() {
  const char quote = rest_[0];
  std::string text;
  for (size_t i = 1; i < rest_.size(); ++i) {
    if (rest_[i] == quote) {
      rest_.remove_prefix(i + 1);
      return text;
    }
    const bool is_escape = quote == '"' && rest_[i] == '\\' && i + 1 < rest_.size();
    if (is_escape && rest_[i + 1] != '"' && rest_[i + 1] != '\\') return unknown();
    text.push_back(rest_[is_escape ? ++i : i]);
  }
  return invalid(shown() + " has a quote that is not closed");
}

Result<std::string> Replacement::field() {
  const std::string_view name = take_name();
  const auto* const value = std::ranges::find(kValues, name, &Value::name);
  if (value != kValues.end()) return values_.*(value->member);
  if (name == ".Node.Platform")
    return "{" + values_.node_architecture + " " + values_.node_os + "}";
  if (name == kLabels) return text_of(values_.service_labels);
  if (!name.starts_with(kLabels) || name[kLabels.size()] != '.') return unknown();
  const std::string key(name.substr(kLabels.size() + 1));
  // Go would look for a field in the label's text.
  if (key.empty() || key.find('.') != std::string::npos) return unknown();
  if (values_.allows_any_label) return std::string();
  const auto found = values_.service_labels.find(key);
  if (found == values_.service_labels.end())
    return invalid(shown() + ": the service does not have this label");
  return found->second;
}

// index .Service.Labels "key"
Result<std::string> Replacement::label(int depth) {
  skip_blanks();
  if (take_name() != kLabels) return unknown();
  ES_TRY(const std::string key, operand(depth));
  const auto found = values_.service_labels.find(key);
  return found == values_.service_labels.end() ? std::string() : found->second;
}

// join "-" .Service.Name .Task.Slot
Result<std::string> Replacement::joined(int depth) {
  ES_TRY(const std::string separator, operand(depth));
  std::string out;
  for (bool is_first = true;; is_first = false) {
    skip_blanks();
    if (rest_.empty() || std::string_view(".\"`(").find(rest_[0]) == std::string_view::npos)
      return out;
    ES_TRY(const std::string word, operand(depth));
    if (!is_first) ES_CHECK(append(out, separator));
    ES_CHECK(append(out, word));
  }
}

Status Replacement::append(std::string& out, std::string_view text) const {
  if (out.size() + text.size() > room_bytes_) {
    if (call_ != nullptr)
      return invalid("the result would have more than " + std::to_string(room_bytes_) + " bytes");
    return invalid("the settings of the container that have placeholders would have more than " +
                   std::to_string(kMaxExpandedBytes) + " bytes in total");
  }
  out += text;
  return {};
}

std::string_view Replacement::take_name() {
  const auto* const end = std::ranges::find_if_not(rest_, is_name);
  const std::string_view name = rest_.substr(0, static_cast<size_t>(end - rest_.begin()));
  rest_.remove_prefix(name.size());
  return name;
}

// Pre: a placeholder has begun.
std::string Replacement::shown() const {
  constexpr size_t kShownBytes = 80;
  const size_t close = placeholder_.find(kClose);
  const std::string_view whole =
      placeholder_.substr(0, close == std::string_view::npos ? close : close + kClose.size());
  return shortened(whole, kShownBytes);
}

Error Replacement::unknown() const {
  return invalid("unknown placeholder " + shown() +
                 "; use a field such as {{.Service.Name}}, {{.Task.Slot}} or {{.Node.Hostname}}, "
                 "or {{index .Service.Labels \"key\"}}");
}

// Replaces the placeholders in `text` from `begin` on.
Status replace_in(std::string& text, size_t begin, const char* setting,
                  const PlaceholderValues& values, size_t& room_bytes) {
  if (text.find(kOpen, begin) == std::string::npos) return {};
  const auto replaced = Replacement(std::string_view(text).substr(begin), values, room_bytes).run();
  if (!replaced.ok())
    return invalid("TaskTemplate.ContainerSpec." + std::string(setting) + ": " +
                   replaced.error().message);
  room_bytes -= replaced->size();
  text.replace(begin, std::string::npos, *replaced);
  return {};
}

}  // namespace

Status replace_placeholders(ContainerSpec& container, const PlaceholderValues& values) {
  size_t room_bytes = kMaxExpandedBytes;
  ES_CHECK(replace_in(container.hostname, 0, "Hostname", values, room_bytes));
  for (std::string& variable : container.env) {
    const size_t equals = variable.find('=');
    if (equals != std::string::npos)
      ES_CHECK(replace_in(variable, equals + 1, "Env", values, room_bytes));
  }
  for (Mount& mount : container.mounts) {
    ES_CHECK(replace_in(mount.source, 0, "Mounts", values, room_bytes));
    ES_CHECK(replace_in(mount.target, 0, "Mounts", values, room_bytes));
    for (Labels* settings : {&mount.volume.labels, &mount.volume.driver.options}) {
      for (auto& [key, value] : *settings)
        ES_CHECK(replace_in(value, 0, "Mounts", values, room_bytes));
    }
  }
  return {};
}

Result<std::string> expand_template(std::string_view text, const PlaceholderValues& values,
                                    const TemplateFunction& call) {
  return Replacement(text, values, kMaxExpandedFileBytes, &call).run();
}

Status check_template(std::string_view text) {
  PlaceholderValues values;
  values.allows_any_label = true;
  const auto expanded = expand_template(
      text, values, [](std::string_view, const std::string&) { return std::string(); });
  return expanded.ok() ? Status() : expanded.error();
}

bool reads_service_labels(const FileSpec& file) {
  return file.is_template && file.data.find(kLabels) != std::string::npos;
}

bool reads_service_labels(const ContainerSpec& container) {
  const auto reads = [](const std::string& text) {
    return text.find(kLabels) != std::string::npos;
  };
  const auto any_reads = [&](const Labels& settings) {
    return std::ranges::any_of(settings, reads, &Labels::value_type::second);
  };
  return reads(container.hostname) || std::ranges::any_of(container.env, reads) ||
         std::ranges::any_of(container.mounts, [&](const Mount& mount) {
           return reads(mount.source) || reads(mount.target) || any_reads(mount.volume.labels) ||
                  any_reads(mount.volume.driver.options);
         });
}

}  // namespace es
