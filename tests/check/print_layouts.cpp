// A library that tests/check/fields.py preloads into a program, to print the codec's own tables
// (core/wire/layout.h). The program's main() never runs.
//
// Standard input has the addresses of layouts, as nm(1) prints them. Each gives one line of JSON,
// in which such addresses stand for other layouts.

#include <link.h>
#include <unistd.h>

#include <cstring>
#include <iostream>
#include <string>

#include "core/base/overloaded.h"
#include "core/wire/layout.h"

namespace es::wire {

namespace {

std::string address_of(const Layout* type) {
  return std::to_string(reinterpret_cast<uintptr_t>(type) - _r_debug.r_map->l_addr);
}

std::string number_text(const NumberLayout& form, const void* value) {
  uint64_t bits = 0;
  std::memcpy(&bits, value, form.bytes);
  const int unused_bits = 64 - 8 * form.bytes;
  return form.is_signed ? std::to_string(static_cast<int64_t>(bits << unused_bits) >> unused_bits)
                        : std::to_string(bits);
}

// The result needs no quoting in JSON.
std::string escaped(std::string_view bytes) {
  std::string text;
  for (const unsigned char c : bytes) {
    const bool is_plain = c > ' ' && c <= '~' && std::strchr("\"\\%", c) == nullptr;
    text += is_plain ? std::string(1, static_cast<char>(c)) : "%" + std::to_string(c) + ";";
  }
  return text;
}

// Returns nothing for zero, for what is empty, and for a struct with its own defaults.
std::string value_text(const Layout& type, const void* value) {
  std::string text;
  std::visit(
      Overloaded{
          [&](const NumberLayout& form) {
            if (number_text(form, value) != "0") text = number_text(form, value);
          },
          [&](const TextLayout&) { text = escaped(*static_cast<const std::string*>(value)); },
          [&](const IdLayout&) {
            if (*static_cast<const Uint128*>(value) != Uint128{})
              text = escaped({static_cast<const char*>(value), sizeof(Uint128)});
          },
          [&](const StructLayout& form) {
            for (size_t i = 0; i < form.field_count; ++i) {
              const FieldLayout& field = form.fields[i];
              const std::string one = value_text(*field.type, field.in(value));
              if (one != value_text(*field.type, field.in(form.defaults())))
                text += "{" + std::to_string(field.number) + ":" + one + "}";
            }
          },
          [&](const VariantLayout& form) {
            const size_t index = form.index(value);
            text = value_text(*form.alternatives[index], form.get(value));
            if (index != 0) text = "{" + std::to_string(index + 1) + ":" + text + "}";
          },
          [&](const SharedLayout& form) { text = value_text(*form.type, form.get(value)); },
          [&](const OptionalLayout& form) {
            if (form.get(value)) text = "[" + value_text(*form.type, form.get(value)) + "]";
          },
          [&](const ListLayout& form) {
            const auto [first, count] = form.elements(value);
            for (size_t i = 0; i < count; ++i) {
              const char* element = static_cast<const char*>(first) + i * form.type->bytes;
              text += "[" + value_text(*form.type, element) + "]";
            }
          },
          [&](const MapLayout& form) {
            if (form.size(value) != 0) text = std::to_string(form.size(value)) + " entries";
          },
      },
      type.form);
  return text;
}

// Prints [LEVEL, FORM, PART...]. A part is a type, or [NUMBER, LEVEL, TYPE, DEFAULT] in a struct.
void print_layout(const Layout& type, std::ostream& out) {
  out << "[" << type.since << ",";
  std::visit(
      Overloaded{
          [&](const NumberLayout& form) {
            out << (form.is_signed ? "\"int" : "\"uint") << 8 * form.bytes << '"';
          },
          [&](const TextLayout&) { out << "\"string\""; },
          [&](const IdLayout&) { out << "\"id\""; },
          [&](const StructLayout& form) {
            out << "\"struct\"";
            for (size_t i = 0; i < form.field_count; ++i) {
              const FieldLayout& field = form.fields[i];
              out << ",[" << field.number << "," << field.since << "," << address_of(field.type)
                  << ",\"" << value_text(*field.type, field.in(form.defaults())) << "\"]";
            }
          },
          [&](const VariantLayout& form) {
            out << "\"variant\"";
            for (size_t i = 0; i < form.alternative_count; ++i)
              out << "," << address_of(form.alternatives[i]);
          },
          [&](const SharedLayout& form) { out << "\"shared\"," << address_of(form.type); },
          [&](const OptionalLayout& form) { out << "\"optional\"," << address_of(form.type); },
          [&](const ListLayout& form) { out << "\"list\"," << address_of(form.type); },
          [&](const MapLayout& form) {
            out << "\"map\"," << address_of(form.key) << "," << address_of(form.value);
          },
      },
      type.form);
  out << "]\n";
}

[[gnu::constructor]] void print_layouts() {
  const std::ios_base::Init streams;
  for (uintptr_t address = 0; std::cin >> std::hex >> address;)
    print_layout(*reinterpret_cast<const Layout*>(_r_debug.r_map->l_addr + address), std::cout);
  std::cout.flush();
  _exit(0);
}

}  // namespace

}  // namespace es::wire
