#pragma once
// Layout: a type as the codec sees it. It is a constant table, made from the type's field list
// (core/base/fields.h). One function encodes every type by its table and one decodes it
// (codec.cpp), so a new struct adds data to the program, and hardly any code.
//
// The functions in these tables access an object without its type. Only pass them objects of the
// type that the layout belongs to.

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/base/result.h"
#include "core/base/shared.h"
#include "core/base/time.h"
#include "core/wire/bytes.h"

namespace es::wire {

struct Layout;

// An integer, an enumeration, a bool or a time.
struct NumberLayout {
  uint8_t bytes;
  bool is_signed;
  bool is_bool;
};

struct TextLayout {};  // std::string
struct IdLayout {};    // Id<Tag>, which begins with its bits

struct FieldLayout {
  uint32_t number;
  uint32_t since;  // the first feature level with this field
  const Layout* type;
  const void* (*in)(const void* object);
};

struct StructLayout {
  const FieldLayout* fields;
  size_t field_count;
  const void* (*defaults)();  // an object with all default values
};

struct VariantLayout {
  const Layout* const* alternatives;
  size_t alternative_count;
  size_t (*index)(const void* value);
  const void* (*get)(const void* value);
  void* (*emplace)(void* value, size_t index);
};

struct SharedLayout {
  const Layout* type;
  const void* (*get)(const void* shared);
  void* (*own)(void* shared);
};

struct OptionalLayout {
  const Layout* type;
  const void* (*get)(const void* optional);  // null: it is empty
  void* (*emplace)(void* optional);
};

struct ListLayout {
  const Layout* type;
  // Returns the first element, and the number of elements.
  std::pair<const void*, size_t> (*elements)(const void* list);
  void* (*add)(void* list);
};

struct MapLayout {
  using Visit = void (*)(void* context, const void* key, const void* value);
  const Layout* key;
  const Layout* value;
  size_t (*size)(const void* map);
  void (*each)(const void* map, Visit visit, void* context);
  bool (*equal)(const void* a, const void* b);
  // Decodes one entry and puts it into the map.
  Status (*take)(const MapLayout& layout, Reader entry, void* map, int depth);
  size_t entry_bytes;
};

struct Layout {
  std::variant<NumberLayout, TextLayout, IdLayout, StructLayout, VariantLayout, SharedLayout,
               OptionalLayout, ListLayout, MapLayout>
      form;
  size_t bytes;    // sizeof the type
  uint32_t since;  // the first feature level with this type
};

// The layout of any type that a field may have.
template <class T>
struct LayoutOf {
  static const Layout value;
};

// Decodes the key and the value of one map entry. Errors: kCorrupt, kLimit; kUnsupported from a
// strict reader.
Status decode_entry(const MapLayout& layout, Reader& entry, void* key, void* value, int depth);

namespace detail {

template <class T>
concept TimeValue =
    std::is_same_v<T, Duration> || std::is_same_v<T, Instant> || std::is_same_v<T, WallTime>;

template <class T>
concept Number = std::is_integral_v<T> || std::is_enum_v<T> || TimeValue<T>;

template <HasFields T, size_t I>
const void* member_in(const void* object) {
  constexpr auto member = field_at<I>(T::kFields).member;
  return &(static_cast<const T*>(object)->*member);
}

template <HasFields T, size_t I>
constexpr FieldLayout field_layout() {
  constexpr auto one = field_at<I>(T::kFields);
  using Member = std::remove_cvref_t<decltype(std::declval<T&>().*(one.member))>;
  return {static_cast<uint32_t>(one.number), one.since, &LayoutOf<Member>::value, member_in<T, I>};
}

template <HasFields T>
constexpr size_t kFieldCount = decltype(T::kFields)::kSize;

template <HasFields T, size_t... I>
constexpr std::array<FieldLayout, sizeof...(I)> field_layouts(std::index_sequence<I...>) {
  return {field_layout<T, I>()...};
}

template <HasFields T>
const void* defaults_of() {
  static const T defaults{};
  return &defaults;
}

template <class T>
struct Form;

template <Number T>
struct Form<T> {
  static constexpr NumberLayout make() {
    return {sizeof(T), TimeValue<T> || (std::is_signed_v<T> && !std::is_enum_v<T>),
            std::is_same_v<T, bool>};
  }
};

template <>
struct Form<std::string> {
  static constexpr TextLayout make() { return {}; }
};

template <class Tag>
struct Form<Id<Tag>> {
  static constexpr IdLayout make() { return {}; }
};

template <HasFields T>
struct Form<T> {
  static constexpr auto kFields = field_layouts<T>(std::make_index_sequence<kFieldCount<T>>());

  static constexpr StructLayout make() { return {kFields.data(), kFieldCount<T>, defaults_of<T>}; }
};

template <class... T>
struct Form<std::variant<T...>> {
  using V = std::variant<T...>;
  static constexpr std::array<const Layout*, sizeof...(T)> kAlternatives{&LayoutOf<T>::value...};

  static size_t index(const void* value) { return static_cast<const V*>(value)->index(); }
  static const void* get(const void* value) {
    const auto& variant = *static_cast<const V*>(value);
    const void* found = nullptr;
    const auto find = [&]<size_t... I>(std::index_sequence<I...>) {
      ((I == variant.index() ? static_cast<void>(found = std::get_if<I>(&variant)) : void()), ...);
    };
    find(std::index_sequence_for<T...>());
    return found;
  }
  template <size_t I>
  static void* emplace_one(void* value) {
    return &static_cast<V*>(value)->template emplace<I>();
  }
  static void* emplace(void* value, size_t index) {
    constexpr auto functions = []<size_t... I>(std::index_sequence<I...>) {
      return std::array<void* (*)(void*), sizeof...(T)>{emplace_one<I>...};
    }(std::index_sequence_for<T...>());
    return functions[index](value);
  }
  static constexpr VariantLayout make() {
    return {kAlternatives.data(), sizeof...(T), index, get, emplace};
  }
};

template <class T>
struct Form<Shared<T>> {
  static const void* get(const void* shared) { return &**static_cast<const Shared<T>*>(shared); }
  static void* own(void* shared) { return &static_cast<Shared<T>*>(shared)->own(); }
  static constexpr SharedLayout make() { return {&LayoutOf<T>::value, get, own}; }
};

template <class T>
struct Form<std::optional<T>> {
  static const void* get(const void* optional) {
    const auto& value = *static_cast<const std::optional<T>*>(optional);
    return value ? &*value : nullptr;
  }
  static void* emplace(void* optional) {
    return &static_cast<std::optional<T>*>(optional)->emplace();
  }
  static constexpr OptionalLayout make() { return {&LayoutOf<T>::value, get, emplace}; }
};

template <class T>
struct Form<std::vector<T>> {
  static_assert(!std::is_same_v<T, bool>, "its elements have no address");
  static std::pair<const void*, size_t> elements(const void* list) {
    const auto& vector = *static_cast<const std::vector<T>*>(list);
    return {vector.data(), vector.size()};
  }
  static void* add(void* list) { return &static_cast<std::vector<T>*>(list)->emplace_back(); }
  static constexpr ListLayout make() { return {&LayoutOf<T>::value, elements, add}; }
};

template <class K, class V>
struct Form<std::map<K, V>> {
  using Map = std::map<K, V>;
  static size_t size(const void* map) { return static_cast<const Map*>(map)->size(); }
  static void each(const void* map, MapLayout::Visit visit, void* context) {
    for (const auto& [key, value] : *static_cast<const Map*>(map)) visit(context, &key, &value);
  }
  static bool equal(const void* a, const void* b) {
    return *static_cast<const Map*>(a) == *static_cast<const Map*>(b);
  }
  static Status take(const MapLayout& layout, Reader entry, void* map, int depth) {
    K key{};
    V value{};
    ES_CHECK(decode_entry(layout, entry, &key, &value, depth));
    static_cast<Map*>(map)->insert_or_assign(std::move(key), std::move(value));
    return {};
  }
  static constexpr MapLayout make() {
    return {&LayoutOf<K>::value,
            &LayoutOf<V>::value,
            size,
            each,
            equal,
            take,
            sizeof(typename Map::value_type)};
  }
};

}  // namespace detail

template <class T>
constinit const Layout LayoutOf<T>::value{detail::Form<T>::make(), sizeof(T), since_of<T>()};

}  // namespace es::wire
