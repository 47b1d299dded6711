#pragma once
// write(value): converts a value of any field type to JSON, according to Docker's conventions.
// Durations are in nanoseconds, times are in RFC 3339 format, and IDs and enumerations are strings.
// Zero values are omitted (Go's omitempty), unless reading would then return a different value.
// A struct whose namespace declares writes_defaults() is not Docker's, and omits only its empty
// optional members.

#include <concepts>
#include <map>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/base/shared.h"
#include "core/base/time.h"
#include "services/shared/json/shape.h"
#include "services/shared/json/time_text.h"

namespace es::json {

template <class T>
Json write(const T& value);

namespace detail {

// No type is written by way of an implicit conversion.
template <class T>
Json write_value(const T& value) = delete;

template <std::integral T>
Json write_value(const T& value) {
  return value;
}

template <NamedEnum T>
Json write_value(const T& value) {
  return std::string(to_string(value));
}

inline Json write_value(const std::string& value) { return value; }

// A whole number is written as one: "0", not "0.0".
inline Json write_value(double value) {
  const auto whole = static_cast<int64_t>(value);
  return static_cast<double>(whole) == value ? Json(whole) : Json(value);
}

inline Json write_value(const Json& value) { return value; }

inline Json write_value(Duration value) { return value.ns; }

inline Json write_value(WallTime value) { return rfc3339(value); }

template <class Tag>
Json write_value(const Id<Tag>& value) {
  return value.to_string();
}

template <class T>
Json write_value(const std::vector<T>& list) {
  Json out = Json::array();
  for (const T& element : list) out.push_back(json::write(element));
  return out;
}

template <class T>
Json write_value(const std::map<std::string, T>& map) {
  Json out = Json::object();
  // The keys are sorted and unique, so append without ordered_json's search for duplicates.
  for (const auto& [key, value] : map)
    out.get_ref<Json::object_t&>().emplace_back(key, json::write(value));
  return out;
}

template <class T>
Json write_value(const std::optional<T>& value) {
  return value ? json::write(*value) : Json();
}

template <class T>
Json write_value(const Shared<T>& value) {
  return json::write(*value);
}

template <HasFields T>
Json write_value(const T& object) {
  [[maybe_unused]] static const T defaults{};
  Json out = Json::object();
  for_each_field(object, [&](const auto& one, const auto& value) {
    using Member = std::remove_cvref_t<decltype(value)>;
    if (is_hidden<T>(one.name)) return;
    if constexpr (kFlat<Member>) {
      out.update(json::write(value));
    } else if constexpr (requires(const T& one_of_them) { writes_defaults(one_of_them); }) {
      Json written = json::write(value);
      if (!written.is_null() || is_always_written<T>(one.name))
        out[std::string(one.name)] = std::move(written);
    } else {
      const bool is_zero = value == Member{} && defaults.*(one.member) == Member{};
      if (is_zero && !is_always_written<T>(one.name)) return;
      Json written = json::write(value);
      // All its fields are hidden.
      if (HasFields<Member> && written.empty() && !is_always_written<T>(one.name)) return;
      out[std::string(one.name)] = std::move(written);
    }
  });
  return out;
}

}  // namespace detail

template <class T>
Json write(const T& value) {
  if constexpr (HasForm<T>)
    return detail::write_value(Shape<T>::to_form(value));
  else
    return detail::write_value(value);
}

}  // namespace es::json
