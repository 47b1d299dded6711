#pragma once
// read(json, value): converts untrusted JSON to a value. It never silently ignores anything that a
// user wrote: wrong types and numbers out of range are errors that name the position, and unknown
// members are either errors or reported (path.h). As in Go, null means "not set", and names match
// regardless of case.

#include <concepts>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "core/base/ascii.h"
#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/base/result.h"
#include "core/base/shared.h"
#include "core/base/time.h"
#include "services/shared/json/json.h"
#include "services/shared/json/path.h"
#include "services/shared/json/shape.h"
#include "services/shared/json/time_text.h"

namespace es::json {

// Members that are missing in the document keep their value in `value`, or the default of its form.
// After an error, `value` is unspecified. Errors: kInvalid, kUnsupported; both name the member.
template <class T>
Status read(const Json& in, T& value, const Path& at = {});

namespace detail {

Status read_value(const Json& in, bool& value, const Path& at);
Status read_value(const Json& in, int64_t& value, const Path& at);
Status read_value(const Json& in, uint64_t& value, const Path& at);
Status read_value(const Json& in, double& value, const Path& at);
Status read_value(const Json& in, std::string& value, const Path& at);
Status read_value(const Json& in, WallTime& value, const Path& at);
Error unknown_name(std::string_view given, const std::vector<std::string_view>& names,
                   const Path& at);

template <std::integral T>
Status read_value(const Json& in, T& value, const Path& at) {
  using Wide = std::conditional_t<std::is_signed_v<T>, int64_t, uint64_t>;
  Wide wide = 0;
  ES_CHECK(read_value(in, wide, at));
  if (wide > std::numeric_limits<T>::max() || wide < std::numeric_limits<T>::min()) {
    return at.error(Errc::kInvalid, "the number is out of range");
  }
  value = static_cast<T>(wide);
  return {};
}

// As in Docker, an empty name means the default.
template <NamedEnum T>
Status read_value(const Json& in, T& value, const Path& at) {
  std::string name;
  ES_CHECK(read_value(in, name, at));
  if (name.empty() || from_string(name, value) || at.is_lenient()) return {};
  std::vector<std::string_view> names;
  for (const auto& one : enum_names(T{})) names.push_back(one.name);
  return unknown_name(name, names, at);
}

inline Status read_value(const Json& in, Json& value, const Path&) {
  value = in;
  return {};
}

inline Status read_value(const Json& in, Duration& value, const Path& at) {
  return read_value(in, value.ns, at);
}

template <class Tag>
Status read_value(const Json& in, Id<Tag>& value, const Path& at) {
  std::string text;
  ES_CHECK(read_value(in, text, at));
  const auto id = text.empty() ? Id<Tag>{} : Id<Tag>::parse(text);
  if (!id) return at.error(Errc::kInvalid, "expected an ID of 25 characters");
  value = *id;
  return {};
}

template <class T>
Status read_value(const Json& in, std::vector<T>& list, const Path& at) {
  if (!in.is_array()) return at.error(Errc::kInvalid, "expected an array");
  list.clear();
  for (const Json& element : in) {
    T value{};
    ES_CHECK(json::read(element, value, at.element(list.size())));
    list.push_back(std::move(value));
  }
  return {};
}

template <class T>
Status read_value(const Json& in, std::map<std::string, T>& map, const Path& at) {
  if (!in.is_object()) return at.error(Errc::kInvalid, "expected an object");
  map.clear();
  for (const auto& [key, element] : in.items()) {
    T value{};
    ES_CHECK(json::read(element, value, at.member(key)));
    map.insert_or_assign(key, std::move(value));
  }
  return {};
}

template <class T>
Status read_value(const Json& in, std::optional<T>& value, const Path& at) {
  T inner{};
  ES_CHECK(json::read(in, inner, at));
  value = std::move(inner);
  return {};
}

template <class T>
Status read_value(const Json& in, Shared<T>& value, const Path& at) {
  return json::read(in, value.own(), at);
}

// Returns the number of the field with this name, or 0. An exact match has priority over a match in
// another case.
template <class T>
int field_number(std::string_view name) {
  int exact = 0;
  int similar = 0;
  [[maybe_unused]] const auto compare = [&](const auto& one) {
    if (is_hidden<T>(one.name)) return;
    if (one.name == name)
      exact = one.number;
    else if (similar == 0 && equal_ignoring_case(one.name, name))
      similar = one.number;
  };
  T::kFields.for_each(compare);
  return exact != 0 ? exact : similar;
}

// Handles a member that is not in the field list of T.
template <class T>
Status read_unlisted(std::string_view name, const Json& in, const Path& at) {
  for (const char* ignored : kIgnored<T>) {
    if (equal_ignoring_case(ignored, name)) return {};
  }
  for (const Refused& refused : kRefused<T>) {
    if (equal_ignoring_case(refused.name, name))
      return refused.is_harmless(in) ? Status() : at.error(Errc::kUnsupported, refused.reason);
  }
  return at.unknown();
}

template <HasFields T>
Status read_value(const Json& in, T& object, const Path& at) {
  if (!in.is_object()) return at.error(Errc::kInvalid, "expected an object");
  for (const auto& item : in.items()) {
    const std::string& name = item.key();
    const Json& element = item.value();
    const Path here = at.member(name);
    const int number = field_number<T>(name);
    Status status;
    for_each_field(object, [&](const auto& one, auto& value) {
      if (one.number == number) status = json::read(element, value, here);
    });
    if (number == 0) status = read_unlisted<T>(name, element, here);
    ES_CHECK(std::move(status));
  }
  return {};
}

}  // namespace detail

template <class T>
Status read(const Json& in, T& value, const Path& at) {
  if (in.is_null()) return {};
  if constexpr (HasForm<T>) {
    using Form = typename Shape<T>::Form;
    Form form{};
    ES_CHECK(detail::read_value(in, form, at));
    auto converted = Shape<T>::from_form(std::move(form));
    if (!converted.ok()) return at.error(converted.error().code, converted.error().message);
    value = std::move(converted).value();
    return {};
  } else {
    return detail::read_value(in, value, at);
  }
}

// Reads a T as Docker's daemon does, which ignores unknown members. Errors: those of read().
template <class T>
Result<T> read_known(const Json& in) {
  T value{};
  UnknownNames unknown;
  ES_CHECK(json::read(in, value, Path(unknown)));
  return value;
}

}  // namespace es::json
