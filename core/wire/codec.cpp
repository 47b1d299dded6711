#include "core/wire/codec.h"

#include <cstring>

#include "core/base/overloaded.h"

namespace es::wire {

namespace {

const void* at(const void* first, size_t index, const Layout& type) {
  return static_cast<const char*>(first) + index * type.bytes;
}

template <class Integer>
uint64_t load(const void* value) {
  Integer number;
  std::memcpy(&number, value, sizeof number);
  if constexpr (std::is_signed_v<Integer>)
    return zigzag(number);
  else
    return number;
}

inline uint64_t load(const NumberLayout& form, const void* value) {
  switch (form.bytes) {
    case 1:
      return form.is_signed ? load<int8_t>(value) : load<uint8_t>(value);
    case 2:
      return form.is_signed ? load<int16_t>(value) : load<uint16_t>(value);
    case 4:
      return form.is_signed ? load<int32_t>(value) : load<uint32_t>(value);
    default:
      return form.is_signed ? load<int64_t>(value) : load<uint64_t>(value);
  }
}

template <class Integer>
void store(uint64_t raw, void* value) {
  const auto number = static_cast<Integer>(raw);
  std::memcpy(value, &number, sizeof number);
}

void store(const NumberLayout& form, uint64_t raw, void* value) {
  if (form.is_bool) raw = raw != 0;
  if (form.is_signed) raw = static_cast<uint64_t>(unzigzag(raw));
  switch (form.bytes) {
    case 1:
      return store<uint8_t>(raw, value);
    case 2:
      return store<uint16_t>(raw, value);
    case 4:
      return store<uint32_t>(raw, value);
    default:
      return store<uint64_t>(raw, value);
  }
}

WireType wire_type(const Layout& type) {
  if (const auto* list = std::get_if<ListLayout>(&type.form)) return wire_type(*list->type);
  if (const auto* optional = std::get_if<OptionalLayout>(&type.form))
    return wire_type(*optional->type);
  return std::holds_alternative<NumberLayout>(type.form) ? WireType::kVarint : WireType::kBytes;
}

bool is_equal(const Layout& type, const void* a, const void* b) {
  const auto all_equal = [&](const StructLayout& form) {
    for (size_t i = 0; i < form.field_count; ++i) {
      const FieldLayout& field = form.fields[i];
      if (!is_equal(*field.type, field.in(a), field.in(b))) return false;
    }
    return true;
  };
  const auto same_alternative = [&](const VariantLayout& form) {
    return form.index(a) == form.index(b) &&
           is_equal(*form.alternatives[form.index(a)], form.get(a), form.get(b));
  };
  const auto same_elements = [&](const ListLayout& form) {
    const auto [of_a, count] = form.elements(a);
    const auto [of_b, count_b] = form.elements(b);
    if (count != count_b) return false;
    for (size_t i = 0; i < count; ++i) {
      if (!is_equal(*form.type, at(of_a, i, *form.type), at(of_b, i, *form.type))) return false;
    }
    return true;
  };
  return std::visit(
      Overloaded{
          [&](const NumberLayout& form) { return load(form, a) == load(form, b); },
          [&](const TextLayout&) {
            return *static_cast<const std::string*>(a) == *static_cast<const std::string*>(b);
          },
          [&](const IdLayout&) {
            return *static_cast<const Uint128*>(a) == *static_cast<const Uint128*>(b);
          },
          all_equal,
          same_alternative,
          [&](const SharedLayout& form) {
            return form.get(a) == form.get(b) || is_equal(*form.type, form.get(a), form.get(b));
          },
          [&](const OptionalLayout& form) {
            const void* in_a = form.get(a);
            const void* in_b = form.get(b);
            return in_a == nullptr || in_b == nullptr ? in_a == in_b
                                                      : is_equal(*form.type, in_a, in_b);
          },
          same_elements,
          [&](const MapLayout& form) { return form.equal(a, b); },
      },
      type.form);
}

void encode_value(const Layout& type, const void* value, Writer& out) {
  if (const auto* number = std::get_if<NumberLayout>(&type.form))
    return out.varint(load(*number, value));
  const size_t begin = out.begin_run();
  detail::encode(type, value, out);
  out.end_run(begin);
}

void encode_one(uint32_t number, const Layout& type, const void* value, Writer& out) {
  out.tag(number, wire_type(type));
  encode_value(type, value, out);
}

void encode_struct(const StructLayout& form, const void* object, Writer& out) {
  const void* defaults = form.defaults();
  for (size_t i = 0; i < form.field_count; ++i) {
    const FieldLayout& field = form.fields[i];
    if (field.since > out.level()) continue;
    // A field with its default value needs no bytes. Most fields are numbers, and take a shortcut.
    const void* value = field.in(object);
    if (const auto* number = std::get_if<NumberLayout>(&field.type->form)) {
      const uint64_t raw = load(*number, value);
      if (raw == load(*number, field.in(defaults))) continue;
      out.needs(field.since);
      out.tag(field.number, WireType::kVarint);
      out.varint(raw);
      continue;
    }
    if (is_equal(*field.type, value, field.in(defaults))) continue;
    out.needs(field.since);
    detail::encode_field(field.number, *field.type, value, out);
  }
}

void encode_variant(const VariantLayout& form, const void* value, Writer& out) {
  const size_t index = form.index(value);
  const Layout& type = *form.alternatives[index];
  out.needs(type.since);  // it cannot be omitted
  encode_one(static_cast<uint32_t>(index) + 1, type, form.get(value), out);
}

void encode_map(uint32_t number, const MapLayout& form, const void* map, Writer& out) {
  struct Context {
    uint32_t number;
    const MapLayout& form;
    Writer& out;
  } context{number, form, out};
  form.each(
      map,
      [](void* of, const void* key, const void* value) {
        const Context& in = *static_cast<const Context*>(of);
        in.out.tag(in.number, WireType::kBytes);
        const size_t begin = in.out.begin_run();
        detail::encode_field(1, *in.form.key, key, in.out);
        detail::encode_field(2, *in.form.value, value, in.out);
        in.out.end_run(begin);
      },
      &context);
}

// libstdc++'s std::string stores up to this size without an allocation.
constexpr size_t kMaxShortStringBytes = 15;
constexpr size_t text_cost(size_t size) { return size > kMaxShortStringBytes ? size + 1 : 0; }

// In addition to the key and the value: three pointers, a colour, and the allocator's data.
constexpr size_t kMapNodeBytes = 48;

Status unknown(const Reader& in, const char* what) {
  const std::string message = std::string(what) + " that this version does not know";
  return Error{in.is_strict() ? Errc::kUnsupported : Errc::kCorrupt, message};
}

Status decode_payload(const Layout& type, Reader& in, void* value, int depth);

Status decode_value(const Layout& type, Reader& in, void* value, int depth) {
  if (const auto* number = std::get_if<NumberLayout>(&type.form)) {
    ES_TRY(const uint64_t raw, in.varint());
    store(*number, raw, value);
    return {};
  }
  ES_TRY(Reader payload, in.sub());
  return decode_payload(type, payload, value, depth + 1);
}

Status decode_field(const Layout& type, Reader& in, void* value, int depth) {
  if (const auto* list = std::get_if<ListLayout>(&type.form)) {
    if (list->elements(value).second == kMaxElements) return corrupt("list with too many elements");
    ES_CHECK(in.take(list->type->bytes));
    return decode_value(*list->type, in, list->add(value), depth);
  }
  if (const auto* map = std::get_if<MapLayout>(&type.form)) {
    if (map->size(value) == kMaxElements) return corrupt("map with too many elements");
    ES_CHECK(in.take(map->entry_bytes + kMapNodeBytes));
    ES_TRY(const Reader entry, in.sub());
    return map->take(*map, entry, value, depth);
  }
  if (const auto* optional = std::get_if<OptionalLayout>(&type.form)) {
    return decode_value(*optional->type, in, optional->emplace(value), depth);
  }
  return decode_value(type, in, value, depth);
}

const FieldLayout* find_field(const StructLayout& form, const Tag& tag, uint32_t level) {
  for (size_t i = 0; i < form.field_count; ++i) {
    const FieldLayout& field = form.fields[i];
    if (field.number != tag.number) continue;
    return field.since <= level && wire_type(*field.type) == tag.type ? &field : nullptr;
  }
  return nullptr;
}

Status decode_struct(const StructLayout& form, Reader& in, void* object, int depth) {
  while (!in.done()) {
    ES_TRY(const Tag tag, in.tag());
    if (const FieldLayout* field = find_field(form, tag, in.level())) {
      ES_CHECK(decode_field(*field->type, in, const_cast<void*>(field->in(object)), depth));
    } else if (in.is_strict()) {
      return unknown(in, "data with a field");
    } else {
      ES_CHECK(in.skip(tag.type));
    }
  }
  return {};
}

Status decode_variant(const VariantLayout& form, Reader& in, void* value, int depth) {
  ES_TRY(const Tag tag, in.tag());
  const size_t index = tag.number - 1;
  if (index >= form.alternative_count || form.alternatives[index]->since > in.level())
    return unknown(in, "a kind of data");
  const Layout& type = *form.alternatives[index];
  if (tag.type != wire_type(type)) return corrupt("variant with a wrong wire type");
  ES_CHECK(decode_value(type, in, form.emplace(value, index), depth));
  return in.done() ? Status() : corrupt("variant with two alternatives");
}

Status decode_text(Reader& in, std::string& text) {
  ES_CHECK(in.take(text_cost(in.rest_view().size())));
  text = std::string(in.rest());
  return {};
}

Status decode_id(Reader& in, Uint128& id) {
  ES_TRY(id.high, in.big_endian());
  ES_TRY(id.low, in.big_endian());
  return in.done() ? Status() : corrupt("ID with an invalid length");
}

Status decode_payload(const Layout& type, Reader& in, void* value, int depth) {
  if (depth > kMaxDepth) return corrupt("message nested too deeply");
  return std::visit(
      Overloaded{
          [&](const TextLayout&) { return decode_text(in, *static_cast<std::string*>(value)); },
          [&](const IdLayout&) { return decode_id(in, *static_cast<Uint128*>(value)); },
          [&](const StructLayout& form) { return decode_struct(form, in, value, depth); },
          [&](const VariantLayout& form) { return decode_variant(form, in, value, depth); },
          [&](const SharedLayout& form) -> Status {
            ES_CHECK(in.take(form.type->bytes));
            return decode_payload(*form.type, in, form.own(value), depth);
          },
          [&](const auto&) -> Status { ES_ASSERT(false); },  // these have no payload of their own
      },
      type.form);
}

}  // namespace

Status decode_entry(const MapLayout& layout, Reader& entry, void* key, void* value, int depth) {
  while (!entry.done()) {
    ES_TRY(const Tag tag, entry.tag());
    if (tag.number == 1 && tag.type == wire_type(*layout.key)) {
      ES_CHECK(decode_field(*layout.key, entry, key, depth + 1));
    } else if (tag.number == 2 && tag.type == wire_type(*layout.value)) {
      ES_CHECK(decode_field(*layout.value, entry, value, depth + 1));
    } else if (entry.is_strict()) {
      return unknown(entry, "data with a map's entry");
    } else {
      ES_CHECK(entry.skip(tag.type));
    }
  }
  return {};
}

namespace detail {

// The payload of one length-delimited value, without its length.
void encode(const Layout& type, const void* value, Writer& out) {
  std::visit(Overloaded{
                 [&](const TextLayout&) { out.raw(*static_cast<const std::string*>(value)); },
                 [&](const IdLayout&) {
                   const auto& id = *static_cast<const Uint128*>(value);
                   out.big_endian(id.high);
                   out.big_endian(id.low);
                 },
                 [&](const StructLayout& form) { encode_struct(form, value, out); },
                 [&](const VariantLayout& form) { encode_variant(form, value, out); },
                 [&](const SharedLayout& form) { encode(*form.type, form.get(value), out); },
                 [&](const auto&) { ES_ASSERT(false); },  // these have no payload of their own
             },
             type.form);
}

void encode_field(uint32_t number, const Layout& type, const void* value, Writer& out) {
  if (const auto* list = std::get_if<ListLayout>(&type.form)) {
    const auto [first, count] = list->elements(value);
    for (size_t i = 0; i < count; ++i)
      encode_one(number, *list->type, at(first, i, *list->type), out);
  } else if (const auto* map = std::get_if<MapLayout>(&type.form)) {
    encode_map(number, *map, value, out);
  } else if (const auto* optional = std::get_if<OptionalLayout>(&type.form)) {
    if (const void* inside = optional->get(value)) encode_one(number, *optional->type, inside, out);
  } else {
    encode_one(number, type, value, out);
  }
}

Status decode(const Layout& type, Reader& in, void* value) {
  return decode_payload(type, in, value, 0);
}

}  // namespace detail

}  // namespace es::wire
