#pragma once
// Value: the data that a template reads and computes. It has the types of JSON.

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace es::text_template {

enum class Kind { kNil, kBool, kInteger, kFloat, kString, kList, kMap };

struct Member;

struct Value {
  Kind kind = Kind::kNil;
  int64_t integer = 0;    // of kInteger; 0 or 1 for kBool
  double number = 0;      // of kInteger and kFloat
  std::string text = {};  // of kString; the notation of kBool, kInteger and kFloat
  // The string does not come from the template, so to_text() passes it through one_line().
  bool is_untrusted = false;
  std::shared_ptr<const std::vector<Member>> shared_members = {};

  // The elements of a list or map, in the order of their creation. Empty for the other kinds.
  std::span<const Member> members() const;
  // Returns null if this is not a map, or has no such key.
  const Value* find(std::string_view key) const;
  // As in Go, nil, false, 0, and an empty string, list or map are false.
  bool is_true() const;
};

struct Member {
  std::string key;  // empty in a list
  Value value;
};

Value bool_value(bool value);
Value integer_value(int64_t value);
Value string_value(std::string text, bool is_untrusted = false);
// Pre: `kind` is kList or kMap.
Value collection(Kind kind, std::vector<Member> members);

// Returns the elements in the order in which Go visits them: a map is sorted by key. They point
// into `value`.
std::vector<const Member*> sorted_members(const Value& value);

// Formats a value as Go's %v does: "[a b]", "map[a:1 b:2]", "<nil>".
std::string to_text(const Value& value);

}  // namespace es::text_template
