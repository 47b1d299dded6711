#include "core/text_template/value.h"

#include <algorithm>

#include "core/base/printable.h"
#include "core/base/text.h"

namespace es::text_template {

std::span<const Member> Value::members() const {
  return shared_members ? std::span<const Member>(*shared_members) : std::span<const Member>();
}

const Value* Value::find(std::string_view key) const {
  const auto found = std::ranges::find(members(), key, &Member::key);
  return kind == Kind::kMap && found != members().end() ? &found->value : nullptr;
}

bool Value::is_true() const {
  return kind == Kind::kString ? !text.empty() : integer != 0 || number != 0 || !members().empty();
}

Value bool_value(bool value) { return {Kind::kBool, value, 0, value ? "true" : "false"}; }

Value integer_value(int64_t value) {
  return {Kind::kInteger, value, static_cast<double>(value), std::to_string(value)};
}

Value string_value(std::string text, bool is_untrusted) {
  return {Kind::kString, 0, 0, std::move(text), is_untrusted};
}

Value collection(Kind kind, std::vector<Member> members) {
  return {.kind = kind,
          .shared_members = std::make_shared<std::vector<Member>>(std::move(members))};
}

std::vector<const Member*> sorted_members(const Value& value) {
  std::vector<const Member*> members;
  for (const Member& member : value.members()) members.push_back(&member);
  if (value.kind == Kind::kMap) std::ranges::sort(members, {}, &Member::key);
  return members;
}

std::string to_text(const Value& value) {
  if (value.kind == Kind::kNil) return "<nil>";
  if (!value.shared_members) return value.is_untrusted ? one_line(value.text) : value.text;
  const bool is_map = value.kind == Kind::kMap;
  std::vector<std::string> texts;
  for (const Member* member : sorted_members(value))
    texts.push_back((is_map ? one_line(member->key) + ":" : "") + to_text(member->value));
  return (is_map ? "map[" : "[") + joined_with(texts, " ") + "]";
}

}  // namespace es::text_template
