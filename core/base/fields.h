#pragma once
// One field list per struct. Each struct lists its members once:
//
//     struct Platform {
//       std::string architecture;
//       std::string os;
//       static constexpr auto kFields = field_list(
//           field(1, "Architecture", &Platform::architecture), field(2, "OS", &Platform::os));
//       bool operator==(const Platform&) const = default;
//     };
//
// This list determines the encoding on the wire and on disk (core/wire/codec.h) and the JSON of the
// API (services/shared/json). The number of a field is permanent and must never be reused for another
// field. The name is Docker's.
//
// A field from a later feature level (core/model/feature_level.h) has this level in its
// declaration: field(…, since(12)). A struct that is a new kind of message or object has a `static
// constexpr uint32_t kSince = 12`.

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <type_traits>
#include <utility>

namespace es {

template <class Struct, class Member>
struct Field {
  int number;             // 1..2^29-1, unique in its struct
  std::string_view name;  // Docker's name in JSON
  Member Struct::* member;
  uint32_t since;  // feature level
};

struct Since {
  uint32_t level = 0;  // 0: every supported version knows the field
};
constexpr Since since(uint32_t level) { return {level}; }

template <class Struct, class Member>
constexpr Field<Struct, Member> field(int number, std::string_view name, Member Struct::* member,
                                      Since since = {}) {
  return {number, name, member, since.level};
}

// The value of `kFields`. A std::tuple would do the same, but its constructors took most of the
// time to compile a header of the model.
template <size_t Index, class Field>
struct ListedField {
  Field field;
};

template <class Indexes, class... Fields>
struct FieldList;

template <size_t... Index, class... Fields>
struct FieldList<std::index_sequence<Index...>, Fields...> : ListedField<Index, Fields>... {
  static constexpr size_t kSize = sizeof...(Fields);

  // Calls visit(field) for each field, in the order of the list.
  template <class Visit>
  constexpr void for_each(Visit&& visit) const {
    (visit(static_cast<const ListedField<Index, Fields>&>(*this).field), ...);
  }
};

template <class... Fields>
constexpr FieldList<std::index_sequence_for<Fields...>, Fields...> field_list(Fields... fields) {
  return {{fields}...};
}

template <size_t Index, class Field>
constexpr const Field& field_at(const ListedField<Index, Field>& listed) {
  return listed.field;
}

// Returns the first feature level that knows the type; 0 if every supported version does.
template <class T>
constexpr uint32_t since_of() {
  if constexpr (requires { T::kSince; })
    return T::kSince;
  else
    return Since{}.level;
}

template <class T>
concept HasFields = requires { T::kFields; };

// Calls visit(field, member reference) for each field of the struct, in the order of the list.
template <HasFields T, class Visit>
constexpr void for_each_field(T& object, Visit&& visit) {
  std::remove_const_t<T>::kFields.for_each(
      [&](const auto& one) { visit(one, object.*(one.member)); });
}

// An enumeration lists its values with their names once, in a function found by argument-dependent
// lookup:
//     constexpr auto enum_names(NodeRole) {
//       return std::array{EnumName{NodeRole::kWorker, "worker"}, …};
//     }
template <class E>
struct EnumName {
  E value;
  std::string_view name;
};
template <class E>
EnumName(E, const char*) -> EnumName<E>;

template <class E>
concept NamedEnum = std::is_enum_v<E> && requires(E e) { enum_names(e); };

template <NamedEnum E>
constexpr std::string_view to_string(E value) {
  for (const auto& one : enum_names(value)) {
    if (one.value == value) return one.name;
  }
  return "unknown";
}

// Returns false, and does not change `out`, if the name is not in the list.
template <NamedEnum E>
constexpr bool from_string(std::string_view name, E& out) {
  for (const auto& one : enum_names(E{})) {
    if (one.name == name) {
      out = one.value;
      return true;
    }
  }
  return false;
}

}  // namespace es
