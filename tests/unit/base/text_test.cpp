// Encoding bytes as text: JSON and Base64.

#include <string>
#include <vector>

#include "core/base/base64.h"
#include "core/base/json_writer.h"
#include "doctest/doctest.h"

namespace es {

TEST_CASE("JSON: structure and escapes") {
  JsonWriter out;
  out.begin_object();
  out.member("a", int64_t{-1});
  out.member("b", true);
  out.member_texts(
      "c", std::vector<std::string>{"x", "quote \" slash \\ line \n tab \t bell \x07 ä 😀"});
  out.key("d");
  out.begin_array();
  out.end_array();
  out.key("e");
  out.begin_object();
  out.end_object();
  out.end_object();
  CHECK(out.bytes() ==
        "{\"a\":-1,\"b\":true,\"c\":[\"x\",\"quote \\\" slash \\\\ line \\u000a tab \\u0009 bell "
        "\\u0007 ä 😀\"],"
        "\"d\":[],\"e\":{}}");
  CHECK_FALSE(out.invalid_text());
}

TEST_CASE("JSON: invalid UTF-8 is detected") {
  struct Case {
    std::string bytes;
    bool good;
  };
  const Case cases[] = {
      {"", true},
      {"plain \x7f", true},
      {"\xc3\xa4", true},
      {"\xed\x9f\xbf", true},
      {"\xf4\x8f\xbf\xbf", true},
      {std::string("\0", 1), false},
      {"\x80", false},
      {"\xc3", false},
      {"\xc0\xaf", false},          // overlong
      {"\xe0\x80\xaf", false},      // overlong
      {"\xed\xa0\x80", false},      // surrogate
      {"\xf4\x90\x80\x80", false},  // above U+10FFFF
      {"\xff", false},
  };
  for (const Case& one : cases) {
    CAPTURE(one.bytes);
    CHECK(is_json_text(one.bytes) == one.good);
    JsonWriter out;
    out.text(one.bytes);
    CHECK(out.invalid_text().has_value() != one.good);
  }
}

TEST_CASE("base64 (RFC 4648 section 10)") {
  CHECK(base64("") == "");
  CHECK(base64("f") == "Zg==");
  CHECK(base64("fo") == "Zm8=");
  CHECK(base64("foo") == "Zm9v");
  CHECK(base64("foobar") == "Zm9vYmFy");
  CHECK(base64("\xff\xfe\xfd") == "//79");
  for (const char* bytes : {"", "f", "fo", "foo", "foobar", "\xff\xfe\xfd"})
    CHECK(from_base64(base64(bytes)) == bytes);
  CHECK(from_base64("Zm9v\r\nYg==\n") == "foob");
  for (const char* text : {"Z", "Zg", "Zg=", "Z===", "====", "Zg==Zg==", "Zm 9v", "Zm9-"})
    CHECK(!from_base64(text));
}

}  // namespace es
