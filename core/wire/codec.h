#pragma once
// The binary codec, derived from the field lists (core/base/fields.h). It uses protobuf's encoding
// (developers.google.com/protocol-buffers, "Encoding"): tag = number << 3 | wire type; signed
// numbers are zigzag-encoded; strings, IDs and structs are length-delimited; lists are unpacked;
// maps are lists of {1: key, 2: value}; a variant is a struct with one field, whose number is that
// of the alternative, starting at 1. Fields with default values are omitted. The same value has the
// same encoding on every machine.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/result.h"
#include "core/wire/bytes.h"
#include "core/wire/layout.h"

namespace es::wire {

// Limits nested structs, because a hostile message must not exhaust the stack. Must be above the
// deepest nesting of any message or stored type.
constexpr int kMaxDepth = 32;

// Limits the elements of one list or map. An empty struct in a list needs only two bytes on the
// wire, but much more in memory. Must be above the longest list that a node writes.
constexpr size_t kMaxElements = 65'536;

namespace detail {

void encode(const Layout& layout, const void* value, Writer& out);
void encode_field(uint32_t number, const Layout& layout, const void* value, Writer& out);
Status decode(const Layout& layout, Reader& in, void* value);

template <class T>
Result<T> decode_from(Reader in) {
  T value{};
  ES_CHECK(decode(LayoutOf<T>::value, in, &value));
  return value;
}

}  // namespace detail

// Encodes `value`, which can have any type that a field can have.
template <class T>
std::string encode(const T& value) {
  Writer out;
  detail::encode(LayoutOf<T>::value, &value, out);
  return std::move(out).take();
}

// The size of encode(value), without the memory for it.
template <class T>
size_t encoded_size(const T& value) {
  Writer out = Writer::counter();
  detail::encode(LayoutOf<T>::value, &value, out);
  return out.size();
}

// Writes one field, for a struct that is written field by field.
template <class T>
void encode_field(uint32_t number, const T& value, Writer& out) {
  detail::encode_field(number, LayoutOf<T>::value, &value, out);
}

// Encodes for a reader with the feature level `level`, and omits newer fields. Errors: kUnsupported
// if a variant holds a newer alternative, which cannot be omitted.
template <class T>
Result<std::string> encode_for(uint32_t level, const T& value) {
  Writer out(level);
  detail::encode(LayoutOf<T>::value, &value, out);
  if (out.needed_level() > level)
    return Error{Errc::kUnsupported, "not every manager knows this kind of data yet"};
  return std::move(out).take();
}

// The lowest feature level that knows everything in `value`.
template <class T>
uint32_t needed_level(const T& value) {
  Writer out = Writer::counter();
  detail::encode(LayoutOf<T>::value, &value, out);
  return out.needed_level();
}

// Decodes trusted or small data. Missing fields keep their defaults. Skips unknown fields.
// Errors: kCorrupt.
template <class T>
Result<T> decode(std::string_view bytes) {
  return detail::decode_from<T>(Reader(bytes));
}

// Decodes data from another node within a memory budget. Skips unknown fields. Errors: kCorrupt;
// kLimit if the value needs more memory than the budget has left.
template <class T>
Result<T> decode(std::string_view bytes, Budget& budget) {
  return detail::decode_from<T>(Reader(bytes, &budget));
}

// Decodes data that all managers must understand in the same way, and skips nothing. `level`: the
// highest feature level that this reader knows. Errors: kCorrupt; kUnsupported for an unknown field
// or alternative.
template <class T>
Result<T> decode_strict(std::string_view bytes, uint32_t level) {
  return detail::decode_from<T>(Reader(bytes, nullptr, level));
}

}  // namespace es::wire
