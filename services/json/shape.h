#pragma once
// Shape<T>: defines how the JSON of a struct differs from its field list. Most structs need no
// specialisation. A specialisation must be visible before the struct is read or written for the
// first time. It can contain
//
//   static constexpr std::array kAlways{"Labels"};       fields to write even if they are empty
//   static constexpr std::array kHidden{"SpecVersion"};  fields that are neither written nor read
//   static constexpr std::array kIgnored{"Consistency"}; members to accept and ignore
//   static constexpr std::array kRefused{Refused{"PluginSpec", "plugins are not supported"}};
//                                                        Docker's members that are not supported:
//                                                        refused unless they are harmless
//   static constexpr bool kFlat = true;                  write the members into the surrounding
//                                                        object; never read
//
// If the structure differs, use another struct with its own field list:
//
//   using Form = MountForm;
//   static MountForm to_form(const Mount&);
//   static Result<Mount> from_form(MountForm);           its errors get the path of the struct

#include <algorithm>
#include <string_view>

#include "core/base/ascii.h"
#include "services/json/json.h"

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

template <class T>
struct Shape {};

template <class T>
concept HasForm = requires { typename Shape<T>::Form; };

template <class T>
constexpr bool is_flat() {
  if constexpr (requires { Shape<T>::kFlat; })
    return Shape<T>::kFlat;
  else
    return false;
}

template <class T>
constexpr bool is_always_written(std::string_view name) {
  if constexpr (requires { Shape<T>::kAlways; })
    return std::ranges::count(Shape<T>::kAlways, name) > 0;
  else
    return false;
}

template <class T>
constexpr bool is_hidden(std::string_view name) {
  if constexpr (requires { Shape<T>::kHidden; })
    return std::ranges::count(Shape<T>::kHidden, name) > 0;
  else
    return false;
}

template <class T>
constexpr bool is_ignored(std::string_view name) {
  if constexpr (requires { Shape<T>::kIgnored; }) {
    return std::ranges::any_of(
        Shape<T>::kIgnored, [&](std::string_view one) { return equal_ignoring_case(one, name); });
  } else {
    return false;
  }
}

// Returns null if the member is not in the list.
template <class T>
constexpr const Refused* find_refused(std::string_view name) {
  if constexpr (requires { Shape<T>::kRefused; }) {
    for (const Refused& one : Shape<T>::kRefused) {
      if (equal_ignoring_case(one.name, name)) return &one;
    }
  }
  return nullptr;
}

}  // namespace es::json
