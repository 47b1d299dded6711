// The codec: the bytes of every kind of field, and how it handles data that this version does not
// know.

#include <doctest.h>

#include "core/wire/codec.h"

namespace es::wire {

namespace {

enum class Colour : uint8_t { kRed = 0, kGreen = 1 };

struct Inner {
  int32_t number = 7;

  static constexpr auto kFields = field_list(field(1, "Number", &Inner::number));
  bool operator==(const Inner&) const = default;
};

struct Newer {
  static constexpr uint32_t kSince = 2;
  bool set = false;

  static constexpr auto kFields = field_list(field(1, "Set", &Newer::set));
  bool operator==(const Newer&) const = default;
};

using Either = std::variant<Inner, Newer>;

struct Everything {
  uint64_t count = 0;
  int64_t offset = 0;
  bool flag = false;
  Colour colour = Colour::kRed;
  Duration wait;
  std::string text;
  NodeId id;
  Inner inner;
  Shared<Inner> shared;
  std::optional<uint32_t> maybe;
  std::vector<std::string> list;
  std::map<std::string, int64_t> map;
  std::optional<Either> either;
  std::string late;

  static constexpr auto kFields = field_list(
      field(1, "Count", &Everything::count), field(2, "Offset", &Everything::offset),
      field(3, "Flag", &Everything::flag), field(4, "Colour", &Everything::colour),
      field(5, "Wait", &Everything::wait), field(6, "Text", &Everything::text),
      field(7, "ID", &Everything::id), field(8, "Inner", &Everything::inner),
      field(9, "Shared", &Everything::shared), field(10, "Maybe", &Everything::maybe),
      field(11, "List", &Everything::list), field(12, "Map", &Everything::map),
      field(13, "Either", &Everything::either), field(20, "Late", &Everything::late, since(2)));
  bool operator==(const Everything&) const = default;
};

std::string bytes(std::initializer_list<int> all) {
  std::string out;
  for (const int one : all) out.push_back(static_cast<char>(one));
  return out;
}

// Returns a value with one field set.
template <class Set>
Everything with(Set set) {
  Everything value;
  set(value);
  return value;
}

}  // namespace

TEST_CASE("each kind of field has protobuf's encoding and round-trips") {
  struct Row {
    const char* name;
    Everything value;
    std::string encoded;
  };
  const Row rows[] = {
      {"nothing", {}, {}},
      {"unsigned", with([](auto& v) { v.count = 300; }), bytes({0x08, 0xac, 0x02})},
      {"signed", with([](auto& v) { v.offset = -1; }), bytes({0x10, 0x01})},
      {"bool", with([](auto& v) { v.flag = true; }), bytes({0x18, 0x01})},
      {"enumeration", with([](auto& v) { v.colour = Colour::kGreen; }), bytes({0x20, 0x01})},
      {"time", with([](auto& v) { v.wait = nanoseconds(2); }), bytes({0x28, 0x04})},
      {"text", with([](auto& v) { v.text = "ab"; }), bytes({0x32, 2, 'a', 'b'})},
      {"id", with([](auto& v) { v.id = {{1, 2}}; }),
       bytes({0x3a, 16, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 2})},
      {"struct", with([](auto& v) { v.inner.number = 0; }), bytes({0x42, 2, 0x08, 0})},
      {"shared", with([](auto& v) { v.shared.own().number = 1; }), bytes({0x4a, 2, 0x08, 2})},
      {"optional", with([](auto& v) { v.maybe = 0; }), bytes({0x50, 0})},
      {"list", with([](auto& v) { v.list = {"", "x"}; }), bytes({0x5a, 0, 0x5a, 1, 'x'})},
      {"map", with([](auto& v) { v.map = {{"k", 0}}; }), bytes({0x62, 5, 0x0a, 1, 'k', 0x10, 0})},
      {"variant", with([](auto& v) { v.either = Inner{3}; }), bytes({0x6a, 4, 0x0a, 2, 0x08, 6})},
  };
  for (const Row& row : rows) {
    CAPTURE(row.name);
    CHECK(encode(row.value) == row.encoded);
    const auto decoded = decode<Everything>(row.encoded);
    REQUIRE(decoded.ok());
    CHECK(*decoded == row.value);
    CHECK(decode_strict<Everything>(row.encoded, 1).ok());
    for (size_t size = 1; size < row.encoded.size(); ++size) {
      // A shortened message gives an error or fewer fields, but never reads past its end.
      static_cast<void>(decode<Everything>(std::string_view(row.encoded).substr(0, size)).ok());
    }
  }
}

TEST_CASE("data of a later feature level is left out for an older reader, and measured") {
  const Everything late = with([](auto& v) { v.count = 1, v.late = "new"; });
  CHECK(needed_level(Everything{}) <= 1);
  CHECK(needed_level(late) == 2);
  CHECK(*encode_for(1, late) == bytes({0x08, 1}));
  CHECK(*encode_for(2, late) == encode(late));
  const Everything newer = with([](auto& v) { v.either = Newer{true}; });
  CHECK(needed_level(newer) == 2);
  CHECK(encode_for(1, newer).error().code == Errc::kUnsupported);
}

TEST_CASE("unknown data is skipped, or refused where all nodes must read the same") {
  const std::string late = encode(with([](auto& v) { v.late = "new"; }));
  const std::string newer = encode(with([](auto& v) { v.either = Newer{true}; }));
  const std::string unknown = bytes({0xf8, 0x01, 5, 0x08, 9});  // field 31, and then Count
  CHECK(decode<Everything>(unknown).value().count == 9);
  CHECK(decode_strict<Everything>(unknown, 1).error().code == Errc::kUnsupported);
  const std::string in_an_entry = bytes({0x62, 7, 0x0a, 1, 'k', 0x10, 0, 0x18, 1});
  CHECK(decode<Everything>(in_an_entry).value().map.size() == 1);
  CHECK(decode_strict<Everything>(in_an_entry, 1).error().code == Errc::kUnsupported);
  for (const std::string& of_level_2 : {late, newer}) {
    CHECK(decode_strict<Everything>(of_level_2, 2).ok());
    CHECK(decode_strict<Everything>(of_level_2, 1).error().code == Errc::kUnsupported);
  }
  // the third alternative does not exist
  CHECK(decode<Either>(bytes({0x1a, 0})).error().code == Errc::kCorrupt);
}

TEST_CASE("an alternative of a variant must have its own wire type") {
  CHECK(decode<Either>(bytes({0x0a, 0})).ok());
  CHECK(decode<Either>(bytes({0x08, 0})).error().code == Errc::kCorrupt);  // varint
  CHECK(decode<Either>(bytes({0x09, 0})).error().code == Errc::kCorrupt);  // 64 bits
  CHECK(decode<Either>(bytes({0x0d, 0})).error().code == Errc::kCorrupt);  // 32 bits
}

TEST_CASE("sizes are right where a length needs another byte") {
  for (const size_t boundary : {1 << 7, 1 << 14, 1 << 21}) {
    for (size_t size = boundary - 20; size <= boundary; ++size) {
      Everything value;
      value.map[std::string(size, 'x')] = -1;
      value.late = "after it";
      const std::string bytes = encode(value);
      CHECK(encoded_size(value) == bytes.size());
      CHECK(decode<Everything>(bytes).value() == value);
    }
  }
}

}  // namespace es::wire
