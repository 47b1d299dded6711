#include "services/shared/json/format_template.h"

#include <algorithm>

#include "core/base/ascii.h"
#include "core/base/printable.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/text_template/builtins.h"
#include "core/text_template/evaluator.h"
#include "core/text_template/execute.h"
#include "services/shared/json/json.h"
#include "services/shared/json/response.h"

namespace es::json::format_template {
namespace {

using text_template::Call;
using text_template::Kind;
using text_template::Member;
using text_template::string_value;
using text_template::Value;

// The output must hold `{{json .}}` of the largest response. The loops suffice for a body of 100
// bytes over 40,000 elements.
constexpr text_template::Options kOptions{.expands_escapes = true,
                                          .max_depth = 32,
                                          .max_bytes = 2 * json::kMaxResponseBytes,
                                          .max_loop_bytes = 4 << 20};
// A daemon renders messages, so their limits are small.
constexpr text_template::Options kMessageOptions{
    .max_depth = 8, .max_bytes = 128 << 10, .max_loop_bytes = 256 << 10};
constexpr size_t kMaxSplitParts = 1 << 16;  // each needs about 100 bytes
constexpr int64_t kMaxPadding = 1000;       // wider than any terminal

// The parser's limit, json::kMaxDepth, bounds the recursion.
Value from_json(const Json& in, bool is_untrusted) {
  if (in.is_string()) return string_value(in.get<std::string>(), is_untrusted);
  if (in.is_boolean()) return text_template::bool_value(in.get<bool>());
  if (in.is_number_integer() && (!in.is_number_unsigned() || in.get<uint64_t>() <= INT64_MAX))
    return text_template::integer_value(in.get<int64_t>());
  if (in.is_number()) {
    std::string text = json::print(in);
    if (text.ends_with(".0")) text.resize(text.size() - 2);  // as Go prints it
    return {Kind::kFloat, 0, in.get<double>(), std::move(text)};
  }
  if (in.is_null()) return {};
  std::vector<Member> members;
  for (const auto& [key, element] : in.items())
    members.push_back({in.is_object() ? key : "", from_json(element, is_untrusted)});
  return collection(in.is_object() ? Kind::kMap : Kind::kList, std::move(members));
}

std::string to_json(const Value& value) {
  if (value.kind == Kind::kString) return json::print(value.text);
  if (!value.shared_members) return value.kind == Kind::kNil ? "null" : value.text;
  const bool is_map = value.kind == Kind::kMap;
  std::vector<std::string> texts;
  for (const Member& member : value.members())
    texts.push_back((is_map ? json::print(member.key) + ":" : "") + to_json(member.value));
  return (is_map ? "{" : "[") + joined_with(texts, ",") + (is_map ? "}" : "]");
}

Result<Value> encode_json(Call& call) {
  ES_TRY(const Value value, call.next());
  std::string out;
  ES_CHECK(call.evaluator().append(out, printable_json(to_json(value))));
  return string_value(std::move(out));
}

// join LIST SEPARATOR
Result<Value> join_list(Call& call) {
  ES_TRY(const Value list, call.next());
  if (list.kind != Kind::kNil && !list.shared_members)
    return call.evaluator().error("expected a list");
  ES_TRY(const Value separator, call.next_string());
  std::string out;
  std::string before;
  for (const Member* member : sorted_members(list)) {
    ES_CHECK(call.evaluator().append(out, before + to_text(member->value)));
    before = to_text(separator);
  }
  return string_value(std::move(out));
}

// split STRING SEPARATOR; an empty separator splits into code points.
Result<Value> split_string(Call& call) {
  ES_TRY(const Value whole, call.next_string());
  ES_TRY(const Value separator, call.next_string());
  std::vector<Member> parts;
  std::string_view rest = whole.text;
  for (bool is_last = rest.empty() && separator.text.empty(); !is_last;) {
    if (parts.size() == kMaxSplitParts) return call.evaluator().error("too many parts");
    const size_t end =
        separator.text.empty() ? first_code_point(rest).size : rest.find(separator.text);
    parts.push_back({"", string_value(std::string(rest.substr(0, end)), whole.is_untrusted)});
    is_last = end >= rest.size();
    if (!is_last) rest.remove_prefix(end + separator.text.size());
  }
  return collection(Kind::kList, std::move(parts));
}

enum class Case { kLower, kUpper, kTitle };

// Changes only ASCII letters.
template <Case kCase>
Result<Value> change_case(Call& call) {
  ES_TRY(Value value, call.next_string());
  bool is_in_word = false;
  for (char& c : value.text) {
    if (kCase == Case::kLower) c = lower(c);
    const bool raises = kCase == Case::kUpper || (kCase == Case::kTitle && !is_in_word);
    if (raises && c >= 'a' && c <= 'z') c = static_cast<char>(c - 'a' + 'A');
    is_in_word = is_alphanumeric(c) || c == '_' || static_cast<unsigned char>(c) >= 0x80;
  }
  return value;
}

// pad STRING LEFT RIGHT; an empty string stays empty.
Result<Value> pad_string(Call& call) {
  ES_TRY(const Value value, call.next_string());
  ES_TRY(const int64_t left, call.next_integer());
  ES_TRY(const int64_t right, call.next_integer());
  if (std::min(left, right) < 0 || std::max(left, right) > kMaxPadding)
    return call.evaluator().error("padding out of range");
  if (value.text.empty()) return value;
  std::string out(static_cast<size_t>(left), ' ');
  ES_CHECK(call.evaluator().append(out, value.text + std::string(static_cast<size_t>(right), ' ')));
  return string_value(std::move(out), value.is_untrusted);
}

// truncate STRING BYTES
Result<Value> truncate_string(Call& call) {
  ES_TRY(Value value, call.next_string());
  ES_TRY(const int64_t size, call.next_integer());
  if (size < 0) return call.evaluator().error("length out of range");
  if (size < std::ssize(value.text)) value.text.resize(static_cast<size_t>(size));
  return value;
}

Result<Value> first_argument(Call& call) {
  ES_TRY(Value value, call.next());
  ES_CHECK(call.skip_rest());
  return value;
}

class DockerDialect final : public text_template::Dialect {
 public:
  explicit DockerDialect(FormatInput input)
      : Dialect(input == FormatInput::kMessage ? kMessageOptions : kOptions), input_(input) {}

  Result<Value> field(const Value& object, std::string_view path,
                      const text_template::Scanner&) const override {
    const Value* value = &object;
    for (const std::string_view name : split_nonempty(path, '.')) {
      value = value->find(name);
      if (value != nullptr) continue;
      if (input_ == FormatInput::kDocument) return Value();
      return not_found("unknown template field ." + shortened(name));
    }
    return *value;
  }

  text_template::Function function(std::string_view name) const override {
    const bool is_header = input_ == FormatInput::kHeader;
    if (name == "pad") return pad_string;
    if (is_header && (name == "index" || name == "slice")) return first_argument;
    for (const auto& [known, implementation] : kFunctions) {
      if (name == known) return is_header ? first_argument : implementation;
    }
    return text_template::builtin_function(name);
  }

 private:
  static constexpr std::pair<std::string_view, Result<Value> (*)(Call&)> kFunctions[] = {
      {"json", encode_json},
      {"join", join_list},
      {"split", split_string},
      {"lower", change_case<Case::kLower>},
      {"upper", change_case<Case::kUpper>},
      {"title", change_case<Case::kTitle>},
      {"truncate", truncate_string},
  };

  FormatInput input_;
};

}  // namespace
}  // namespace es::json::format_template

namespace es::json {

Result<std::string> render_format(std::string_view format, const json::Json& document,
                                  FormatInput input) {
  return text_template::execute(
      format_template::DockerDialect(input), format,
      format_template::from_json(document, input != FormatInput::kMessage));
}

Status check_format(std::string_view format) {
  return text_template::check_syntax(format_template::DockerDialect(FormatInput::kRow), format);
}

}  // namespace es::json
