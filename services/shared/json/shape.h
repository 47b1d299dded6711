#pragma once
// Defines how the JSON of a struct differs from its field list, by specialisations of the templates
// below. Most structs need none. A specialisation must be visible before the struct is read or
// written for the first time:
//
//   template <>
//   inline constexpr auto kAlways<NodeSpec> = std::array{"Labels", "Role"};

#include <algorithm>
#include <array>
#include <string_view>

#include "services/shared/json/json.h"

namespace es::json {

// True for null, false, 0, "", [], {} and objects that contain only these. Clients send them for
// features that they do not use.
bool is_empty(const Json& value);

// A member that is not supported. If is_harmless() is false for its value, read() fails with
// kUnsupported and `reason`.
struct Refused {
  std::string_view name;
  std::string_view reason;
  bool (*is_harmless)(const Json& value) = is_empty;
};

// Fields to write even if they are empty.
template <class T>
inline constexpr auto kAlways = std::array<const char*, 0>{};
// Fields that are neither written nor read.
template <class T>
inline constexpr auto kHidden = std::array<const char*, 0>{};
// Members to accept and ignore.
template <class T>
inline constexpr auto kIgnored = std::array<const char*, 0>{};
// Docker's members that are not supported: refused unless they are harmless.
template <class T>
inline constexpr auto kRefused = std::array<Refused, 0>{};
// Write the members into the surrounding object; never read.
template <class T>
inline constexpr bool kFlat = false;

// If the structure differs, names another struct with its own field list:
//
//   using Form = MountForm;
//   static MountForm to_form(const Mount&);
//   static Result<Mount> from_form(MountForm);           its errors get the path of the struct
template <class T>
struct Shape {};

template <class T>
concept HasForm = requires { typename Shape<T>::Form; };

template <class T>
constexpr bool is_always_written(std::string_view name) {
  return std::ranges::count(kAlways<T>, name) > 0;
}

template <class T>
constexpr bool is_hidden(std::string_view name) {
  return std::ranges::count(kHidden<T>, name) > 0;
}

}  // namespace es::json
